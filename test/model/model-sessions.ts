/** One node's smbd: its listener, and its sessions as one. With a `cache` they have acknowledged writes in memory. */
import { Grace } from '../../src/fence/stop/grace.ts';

// A library writes back so long after the last write. libgfapi begins after 1 s.
const WRITE_BACK_MS = { libcephfs: 6_000, libgfapi: 2_000 };

// docs/limits.md#write-in-flight: a session that is told to exit may finish a write for 3 s, and for as long again if its fence
// is started anew.
const LATE_WRITE_MS = 3_500;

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
  /**
   * Those of them that use libgfapi, as `{ pid, ranMs, lateMs, writeWaits }`. A write waits while the storage is out of reach.
   * GlusterFS does not fence, so it takes that write also when another node has the file.
   */
  #unfenced = new Set();
  #grace = new Grace();
  #lastPid = 0;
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

  get areDraining() {
    return this.#drain !== undefined;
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
    return world.cache !== undefined && (this.#suspension.hasSessions || this.#drain !== undefined);
  }

  /** By the fence. */
  end(isForced) {
    const [world, node] = [this.#world, this.#node];
    const hasClients = this.areOpen || this.#suspension?.hasSessions;
    if (hasClients && node.hasAddresses && world.nowMs - this.suspendedAtMs < RELEASE_MS && this.isSuspended)
      world.fail(
        `node ${node.pnn} ends its sessions before their addresses are gone, so their clients come back`,
      );
    if (isForced && world.nowMs - this.#drain?.atMs < WRITE_BACK_MS[world.cache])
      world.fail(`node ${node.pnn} has killed a session with cached writes`);
    if (
      world.cache !== undefined &&
      hasClients &&
      this.#suspension?.wasLeftOut &&
      node.generation !== undefined &&
      !node.isInactive
    )
      world.fail(`a session of node ${node.pnn} goes on with a request from before the node was left out`);
    this.#resume();
    if (isForced) this.#endDrain();
    return this.#drain === undefined ? 'none' : 'caching';
  }

  /** The fence dies, with all that it knows. Its guard ends a suspension. */
  loseFence() {
    [this.isListenerKnown, this.#grace] = [false, new Grace()];
    for (const session of this.#unfenced) session.lateMs = -LATE_WRITE_MS / 2;
    if (this.isSuspended) this.#resume();
  }

  #resume() {
    const world = this.#world;
    if (world.cache !== undefined && (this.areOpen || this.#suspension?.hasSessions)) {
      this.#drain = { atMs: world.nowMs, isWaiting: this.#drain?.isWaiting || this.#suspension?.wasLeftOut };
      const writeWaits = !this.#node.reachesEtcd;
      if (world.cache === 'libgfapi')
        this.#unfenced.add({ pid: (this.#lastPid += 1), ranMs: 0, lateMs: 0, writeWaits });
    }
    for (const session of this.#unfenced) this.#grace.begin(session, world.cache, world.nowMs);
    this.sinceMs = this.#suspension = this.#foundAtMs = undefined;
    world.onStop(this.#node);
  }

  die() {
    this.sinceMs = this.#suspension = this.#foundAtMs = undefined;
    this.isListenerKnown = false;
    this.#endDrain();
  }

  #endDrain() {
    this.#drain = undefined;
    this.#unfenced.clear();
  }

  #tickUnfenced(ms) {
    const [world, node] = [this.#world, this.#node];
    const isLeftOut = world.nodes.some((one) => one.sessions.areOpen && !one.members.includes(node.pnn));
    for (const session of this.isSuspended ? [] : this.#unfenced) {
      session.ranMs += ms;
      if (isLeftOut || session.lateMs > 0) session.lateMs += ms;
      if (!session.writeWaits || !node.reachesEtcd) continue;
      session.writeWaits = false;
      if (session.lateMs > LATE_WRITE_MS)
        world.fail(`a write of node ${node.pnn} that has waited lands on the next owner's data`);
    }
    const stateOf = (session) =>
      !this.#unfenced.has(session) ? 'gone' : this.isSuspended ? 'suspended' : 'running';
    for (const session of this.#grace.takeOverdue(world.nowMs, stateOf)) {
      if (session.ranMs < WRITE_BACK_MS.libgfapi)
        world.fail(`node ${node.pnn} has killed a session before it could write back`);
      this.#unfenced.delete(session);
      if (this.#unfenced.size === 0) this.#endDrain();
    }
  }

  tick(ms) {
    if (this.#unfenced.size > 0) this.#tickUnfenced(ms);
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
    else if (![...this.#unfenced].some(({ writeWaits }) => writeWaits)) this.#endDrain();
  }
}
