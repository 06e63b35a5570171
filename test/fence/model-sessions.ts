/** The sessions of one node's smbd, as one. With `cachesWrites` they have acknowledged writes in memory, as on libcephfs. */

// libcephfs writes back so long after the last write.
const WRITE_BACK_MS = 6_000;

export class ModelSessions {
  /** Since when clients have had files open here, and write to them. */
  sinceMs = -Infinity;
  /** `{ atMs, isWaiting }`: they were told to exit then, and wait for a frozen database. */
  #drain;
  #isSuspended = false;
  #world;
  #node;

  constructor(world, node) {
    this.#world = world;
    this.#node = node;
  }

  get areOpen() {
    return this.sinceMs !== undefined;
  }

  open() {
    this.sinceMs ??= this.#world.nowMs;
  }

  suspend() {
    this.#isSuspended ||= this.areOpen;
    this.sinceMs = undefined;
    this.#world.onStop(this.#node);
  }

  /** True while they drain. */
  end(isForced) {
    const world = this.#world;
    const { nowMs } = world;
    if (world.cachesWrites && (this.areOpen || this.#isSuspended))
      this.#drain = { atMs: nowMs, isWaiting: this.#drain?.isWaiting };
    if (isForced && nowMs - this.#drain?.atMs < WRITE_BACK_MS)
      world.fail(`node ${this.#node.pnn} has killed a session with cached writes`);
    if (isForced) this.#drain = undefined;
    [this.sinceMs, this.#isSuspended] = [undefined, false];
    world.onStop(this.#node);
    return this.#drain !== undefined;
  }

  die() {
    [this.sinceMs, this.#isSuspended, this.#drain] = [undefined, false, undefined];
  }

  /** A session that exits has to close its files, for which it needs the databases. */
  tick() {
    const [node, drain] = [this.#node, this.#drain];
    if (drain === undefined) return;
    if (node.generation === undefined || !node.isWorking) drain.isWaiting ||= node.generation === undefined;
    else if (drain.isWaiting && !node.isInactive)
      this.#world.fail(`a session of node ${node.pnn} finishes a request after the node was left out`);
    else this.#drain = undefined;
  }
}
