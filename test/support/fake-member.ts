import { EtcdError } from '../../src/base/errors.ts';

export function headerOf(overrides = {}) {
  return { clusterId: '7', memberId: '1', revision: 10n, raftTerm: 2n, ...overrides };
}

/** One question that has reached a member; the test answers it, refuses it, or stays silent. */
export class FakeCall {
  /** Why it was given up; undefined as long as it was not. */
  abortedBecause;
  #isOpen = true;
  #resolve;
  #reject;

  constructor(member, name, { signal }, about) {
    this.member = member;
    this.name = name;
    this.leaseId = about.leaseId;
    this.key = about.key ?? '';
    this.value = about.value ?? '';
    this.createRevision = about.createRevision;
    const { promise, resolve, reject } = Promise.withResolvers();
    this.promise = promise;
    this.#resolve = resolve;
    this.#reject = reject;
    signal.addEventListener('abort', () => {
      this.abortedBecause = signal.reason;
      if (!member.obeysAborts || !this.#isOpen) return;
      if (signal.reason === 'timeout' || signal.reason === 'outrun') member.connection += 1;
      this.refuse('timeout', 'no answer in time');
    });
  }

  answer(name, answer) {
    if (name !== this.name) throw new Error(`The call is ${this.name}, not ${name}`);
    const isTold = name === 'grant' || name === 'keepAlive' || name === 'lock' || name === 'confirmKey';
    const connection = isTold ? { connection: this.member.connection } : {};
    this.#isOpen = false;
    this.#resolve({ header: headerOf(), ...connection, ...answer });
  }

  refuse(kind, message = kind) {
    this.explode(new EtcdError(kind, this.member.endpoint, message));
  }

  /** Rejects with any error. One that is no `EtcdError` stands for a bug below the port. */
  explode(error) {
    this.#isOpen = false;
    this.#reject(error);
  }
}

/** A member that answers what a test makes it answer, and is silent otherwise. */
export class FakeMember {
  calls = [];
  watches = [];
  /** What comes to answer each call; none at first. */
  onCall = () => undefined;
  /** False: an aborted call stays open, so that its answer can come late. */
  obeysAborts = true;
  /** What answers say that they came over, where the test says nothing else. */
  connection = 1;
  connects = 0;
  closes = 0;

  constructor(endpoint) {
    this.endpoint = endpoint;
  }

  /** The calls of one kind, oldest first. */
  callsOf(name) {
    return this.calls.filter((call) => call.name === name);
  }

  get last() {
    const call = this.calls[this.calls.length - 1];
    if (call === undefined) throw new Error(`Nobody has asked ${this.endpoint} anything`);
    return call;
  }

  grant(leaseId, _ttlMs, call) {
    return this.#take('grant', call, { leaseId });
  }

  revoke(leaseId, call) {
    return this.#take('revoke', call, { leaseId });
  }

  keepAlive(leaseId, call) {
    return this.#take('keepAlive', call, { leaseId });
  }

  timeToLive(leaseId, call) {
    return this.#take('timeToLive', call, { leaseId });
  }

  confirmKey(key, _createRevision, call) {
    return this.#take('confirmKey', call, { key });
  }

  readKey(key, call) {
    return this.#take('readKey', call, { key });
  }

  readOldest(directory, call) {
    return this.#take('readOldest', call, { key: directory });
  }

  putIfEmpty(_directory, key, value, leaseId, call) {
    return this.#take('lock', call, { leaseId, key, value });
  }

  deleteKey(key, createRevision, call) {
    return this.#take('deleteKey', call, { key, createRevision });
  }

  watch(key, fromRevision, handlers) {
    const watch = { ...handlers, key, fromRevision, isStopped: false };
    this.watches.push(watch);
    return () => (watch.isStopped = true);
  }

  listMembers(call) {
    return this.#take('listMembers', call, {});
  }

  connect() {
    this.connects += 1;
  }

  close() {
    this.closes += 1;
  }

  #take(name, options, about) {
    if (options.signal.aborted) return Promise.reject(new EtcdError('timeout', this.endpoint, 'not sent'));
    const call = new FakeCall(this, name, options, about);
    this.calls.push(call);
    this.onCall(call);
    return call.promise;
  }
}

/** An etcd that answers at once. It has room for one key, grants every lease for `ttlMs`, and lets none expire. */
export class KindEtcd {
  key = null;
  leases = new Set();
  revision = 10n;
  raftTerm = 2n;
  ttlMs = 9_000;
  /** A keepalive of a revoked lease succeeds until the revoke is applied (FastLeaseKeepAlive, on by default in 3.7; etcd #20590). */
  renewsRevoked = false;
  /** Three members without addresses. */
  members = ['1', '2', '3'].map((id) => ({ id, clientUrls: [`http://member${id}:2379`] }));

  /** The youngest lease; undefined when there is none. */
  get leaseId() {
    return [...this.leases].at(-1);
  }

  /** Answers one call; to be used as a member's `onCall`. */
  serve = (call) => {
    const header = headerOf({ revision: this.revision, raftTerm: this.raftTerm });
    const isKnown = this.leases.has(call.leaseId);
    switch (call.name) {
      case 'grant':
        if (isKnown) call.refuse('leaseExists');
        this.leases.add(call.leaseId);
        call.answer('grant', { header, ttlMs: this.ttlMs });
        break;
      case 'revoke':
        if (this.leases.delete(call.leaseId)) this.#deleteIf(this.key?.leaseId === call.leaseId, call);
        else call.refuse('leaseNotFound');
        break;
      case 'keepAlive':
        call.answer('keepAlive', {
          header,
          ttlMs: this.renewsRevoked || isKnown ? this.ttlMs : 0,
        });
        break;
      case 'timeToLive':
        call.answer('timeToLive', {
          header,
          remainingMs: isKnown ? this.ttlMs - 1_000 : -1_000,
          grantedTtlMs: isKnown ? this.ttlMs : 0,
        });
        break;
      case 'confirmKey':
        call.answer('confirmKey', { header, found: this.key?.key === call.key ? this.key : null });
        break;
      case 'readKey':
        call.answer('readKey', { header, oldest: this.key?.key === call.key ? this.key : null });
        break;
      case 'readOldest':
        call.answer('readOldest', { header, oldest: this.key?.key.startsWith(call.key) ? this.key : null });
        break;
      case 'lock':
        this.#lock(call);
        break;
      case 'listMembers':
        call.answer('listMembers', { header, members: this.members });
        break;
      case 'deleteKey':
        this.#deleteIf(this.key?.key === call.key && this.key.createRevision === call.createRevision, call);
        break;
    }
  };

  #deleteIf(isMeant, call) {
    if (isMeant) {
      this.key = null;
      this.revision += 1n;
    }
    call.answer(call.name, { header: headerOf({ revision: this.revision, raftTerm: this.raftTerm }) });
  }

  #lock(call) {
    if (this.key !== null) {
      const header = headerOf({ revision: this.revision, raftTerm: this.raftTerm });
      call.answer('lock', { header, succeeded: false, oldest: this.key });
      return;
    }
    if (!this.leases.has(call.leaseId)) {
      call.refuse('leaseNotFound');
      return;
    }
    this.revision += 1n;
    const { revision, raftTerm } = this;
    const { key, value, leaseId } = call;
    this.key = { key, value, leaseId, createRevision: revision, modRevision: revision };
    call.answer('lock', { header: headerOf({ revision, raftTerm }), succeeded: true, oldest: null });
  }
}
