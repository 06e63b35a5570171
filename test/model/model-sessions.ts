/**
 * One node's smbd: its listener, and its sessions as one. With `cachesWrites` they have acknowledged writes in memory, as on
 * libcephfs.
 */

// libcephfs writes back so long after the last write.
const WRITE_BACK_MS = 6_000;

// A client that loses its session while its address stays is accepted only after this long.
const RELEASE_MS = 3_000;

// For how long smbd may be suspended: when a session has locked a record, and otherwise.
const LONGEST_MS = { locking: 4_500, other: 10_500 };

export class ModelSessions {
  /** Since when clients have had files open here, and write to them. */
  sinceMs = -Infinity;
  suspendedAtMs = -Infinity;
  isListenerKnown = false;
  /** `{ atMs, isWaiting }`: they were told to exit then, and wait for a frozen database. */
  #drain;
  /** `{ hasSessions, wasLeftOut, lastedMs }`; a pause of the machine does not count for the last. */
  #suspension;
  /** The fence searches for the listener until then. */
  #foundAtMs;
  #world;
  #node;

  constructor(world, node) {
    this.#world = world;
    this.#node = node;
  }

  get areOpen() {
    return this.sinceMs !== undefined;
  }

  get isSuspended() {
    return this.#suspension !== undefined;
  }

  /** A suspended session keeps its database from freezing. */
  get locksRecord() {
    return this.#world.locksRecords && this.#suspension?.hasSessions === true;
  }

  open() {
    if (!this.isSuspended || this.#world.listenerRunsOn) this.sinceMs ??= this.#world.nowMs;
  }

  /** Whether they cache writes. */
  suspend() {
    const world = this.#world;
    if (!this.isSuspended) this.suspendedAtMs = world.nowMs;
    this.#suspension ??= { hasSessions: false, lastedMs: 0 };
    this.#suspension.hasSessions ||= this.areOpen;
    if (this.isListenerKnown || world.searchMs === 0) this.sinceMs = undefined;
    else this.#foundAtMs ??= world.nowMs + world.searchMs;
    world.onStop(this.#node);
    return world.cachesWrites && (this.#suspension.hasSessions || this.#drain !== undefined);
  }

  /** By the fence. */
  end(isForced) {
    const [world, node] = [this.#world, this.#node];
    const hasClients = this.areOpen || this.#suspension?.hasSessions;
    if (hasClients && node.hasAddresses && world.nowMs - this.suspendedAtMs < RELEASE_MS && this.isSuspended)
      world.fail(
        `node ${node.pnn} ends its sessions before their addresses are gone, so their clients come back`,
      );
    if (isForced && world.nowMs - this.#drain?.atMs < WRITE_BACK_MS)
      world.fail(`node ${node.pnn} has killed a session with cached writes`);
    if (
      world.cachesWrites &&
      hasClients &&
      this.#suspension?.wasLeftOut &&
      node.generation !== undefined &&
      !node.isInactive
    )
      world.fail(`a session of node ${node.pnn} goes on with a request from before the node was left out`);
    this.resume();
    if (isForced) this.#drain = undefined;
    return this.#drain === undefined ? 'none' : 'caching';
  }

  /** Also by the guard of a fence that has died. */
  resume() {
    const world = this.#world;
    if (world.cachesWrites && (this.areOpen || this.#suspension?.hasSessions))
      this.#drain = { atMs: world.nowMs, isWaiting: this.#drain?.isWaiting || this.#suspension?.wasLeftOut };
    this.sinceMs = this.#suspension = this.#foundAtMs = undefined;
    world.onStop(this.#node);
  }

  die() {
    this.sinceMs = this.#suspension = this.#foundAtMs = this.#drain = undefined;
    this.isListenerKnown = false;
  }

  tick(ms) {
    const [world, node, drain] = [this.#world, this.#node, this.#drain];
    if (world.nowMs >= this.#foundAtMs) [this.sinceMs, this.isListenerKnown] = [undefined, true];
    if (
      this.isSuspended &&
      (this.#suspension.lastedMs += ms) > LONGEST_MS[this.locksRecord ? 'locking' : 'other']
    )
      world.fail(`smbd of node ${node.pnn} stays suspended`);
    // A session that was suspended in a request finishes it when it goes on.
    if (this.isSuspended) this.#suspension.wasLeftOut ||= node.generation === undefined;
    // A session that exits has to close its files, for which it needs the databases.
    if (drain === undefined || this.isSuspended) return;
    if (node.generation === undefined || !node.isWorking) drain.isWaiting ||= node.generation === undefined;
    else if (drain.isWaiting && !node.isInactive)
      world.fail(`a session of node ${node.pnn} finishes a request after the node was left out`);
    else this.#drain = undefined;
  }
}
