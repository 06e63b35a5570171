const NO_LEASE = '0';

/**
 * What the cluster has agreed upon: the log, and the state that it makes. Members follow it, some later than others, so
 * the contents of the lock's directory are kept for each index.
 */
export class Store {
  log = [];
  events = [];
  leases = new Map();
  compactedRevision = 0;
  #revision = 1;
  /** Sorted by create revision; one element after each index in which something changed. */
  #versions = [{ index: 0, keys: [] }];
  /** The first entry of the log that has not been compacted away. */
  firstIndex = 1;
  /** Nothing from before this entry can be seen any more: that of the last restore. */
  restoredIndex = 1;
  #termsBefore = 0;
  #keptEntries;
  #agreement;

  /** @param keptEntries so many are kept when the log is compacted, which is when it has twice as many. */
  constructor(keptEntries, agreement) {
    this.#keptEntries = keptEntries;
    this.#agreement = agreement;
    this.commit({ kind: 'empty' }, 1);
  }

  get lastIndex() {
    return this.log.length;
  }

  get revision() {
    return this.#revision;
  }

  get keys() {
    return this.#versions[this.#versions.length - 1]?.keys ?? [];
  }

  entry(index) {
    const entry = this.log[index - 1];
    if (entry === undefined) throw new Error(`No entry ${index} in the log`);
    return entry;
  }

  /** The keys as a member that has applied the log up to `index` sees them. */
  keysAt(index) {
    for (let version = this.#versions.length - 1; version > 0; version -= 1) {
      const found = this.#versions[version];
      if (found !== undefined && found.index <= index) return found.keys;
    }
    return [];
  }

  /** Goes back to a backup of the log up to `index`, from which a cluster begins in `term`. */
  restore(index, term) {
    this.#termsBefore = term - 1;
    this.restoredIndex = this.lastIndex + 1;
    this.commit({ kind: 'restore', fromIndex: index, leases: this.#leasesAt(index) }, term);
    this.firstIndex = this.restoredIndex;
  }

  commit(command, term) {
    const index = this.log.length + 1;
    const outcome = this.#apply(command, index);
    const headerTerm = term - this.#termsBefore;
    const entry = { index, term, headerTerm, command, outcome, revision: this.#revision };
    this.log.push(entry);
    if (index - this.firstIndex >= 2 * this.#keptEntries) this.firstIndex = index - this.#keptEntries;
    this.#agreement.onCommit(entry);
    return entry;
  }

  #apply(command, index) {
    switch (command.kind) {
      case 'empty':
      case 'checkpoint':
        return { kind: 'done' };
      case 'noise':
        this.#revision += 1;
        return { kind: 'done' };
      case 'grant': {
        if (this.leases.has(command.leaseId)) return { kind: 'leaseExists' };
        this.leases.set(command.leaseId, { author: command.author, ttlS: command.ttlS });
        return { kind: 'done' };
      }
      case 'revoke': {
        if (!this.leases.delete(command.leaseId)) return { kind: 'leaseNotFound' };
        this.#remove((key) => key.leaseId === command.leaseId, index, command.author);
        return { kind: 'done' };
      }
      case 'restore':
        this.#goBack(command, index);
        return { kind: 'done' };
      case 'delete':
        this.#remove((key) => key.key === command.key, index, command.author);
        return { kind: 'done' };
      case 'lock': {
        const [oldest] = this.keys;
        if (oldest !== undefined) return { kind: 'notLocked', oldest };
        if (!this.leases.has(command.leaseId)) return { kind: 'leaseNotFound' };
        this.#put(command.key, command.value, command.leaseId, index, command.author);
        return { kind: 'locked' };
      }
      case 'deleteOwn':
        this.#remove(
          ({ key, createRevision }) => key === command.key && createRevision === command.createRevision,
          index,
          command.author,
        );
        return { kind: 'done' };
      case 'confirm':
        return { kind: 'confirmed', found: this.keys.find((key) => key.key === command.key) ?? null };
      case 'put': {
        const present = this.keys.find((key) => key.key === command.key);
        const leaseId = command.lease === 'keep' && present !== undefined ? present.leaseId : NO_LEASE;
        this.#put(command.key, command.value, leaseId, index, command.author);
        return { kind: 'done' };
      }
    }
  }

  #put(key, value, leaseId, index, author) {
    this.#revision += 1;
    const revision = BigInt(this.#revision);
    const present = this.keys.find((each) => each.key === key);
    const put = {
      key,
      value,
      leaseId,
      createRevision: present?.createRevision ?? revision,
      modRevision: revision,
    };
    const others = this.keys.filter((each) => each.key !== key);
    const keys = [...others, put].sort((one, other) => Number(one.createRevision - other.createRevision));
    this.#versions.push({ index, keys });
    this.events.push({ index, revision: this.#revision, kind: 'put', key, value: put.value });
    this.#agreement.onPut(put, author);
  }

  #leasesAt(index) {
    const leases = new Map();
    for (const { command, outcome } of this.log.slice(0, index)) {
      if (outcome.kind !== 'done') continue;
      if (command.kind === 'grant') leases.set(command.leaseId, command);
      else if (command.kind === 'revoke') leases.delete(command.leaseId);
    }
    return leases;
  }

  #goBack({ fromIndex, leases }, index) {
    const before = this.keys;
    const keys = this.keysAt(fromIndex);
    this.#revision = this.entry(fromIndex).revision;
    this.compactedRevision = Math.min(this.compactedRevision, this.#revision);
    this.events = this.events.filter((event) => event.index <= fromIndex);
    this.leases.clear();
    for (const [leaseId, lease] of leases) this.leases.set(leaseId, lease);
    this.#versions.push({ index, keys });
    const isIn = (among, { key, createRevision }) =>
      among.some((each) => each.key === key && each.createRevision === createRevision);
    for (const key of before) if (!isIn(keys, key)) this.#agreement.onDelete(key, { kind: 'restore' });
    for (const key of keys) if (!isIn(before, key)) this.#agreement.onPut(key, { kind: 'restore' });
  }

  #remove(isRemoved, index, author) {
    const removed = this.keys.filter(isRemoved);
    if (removed.length === 0) return;
    this.#revision += 1;
    this.#versions.push({ index, keys: this.keys.filter((key) => !isRemoved(key)) });
    for (const key of removed) {
      this.events.push({ index, revision: this.#revision, kind: 'delete', key: key.key });
      this.#agreement.onDelete(key, author);
    }
  }
}
