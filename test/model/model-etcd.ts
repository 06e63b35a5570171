import { formatHolder } from '../../src/lock/holder-record.ts';

// etcd's default. A new raft leader adds it to each lease.
const ELECTION_TIMEOUT_MS = 1_000;

/** etcd as one store with the lock in it. The lock's own simulation (test/sim) shows that there is one holder. */
export class ModelEtcd {
  /** `{ key, value, expiresAtMs }` */
  lock;
  #profile;
  #raftTerm = 1n;
  #backAtMs;
  #keys = 0;

  constructor(profile) {
    this.#profile = profile;
  }

  get hasQuorum() {
    return this.#backAtMs === undefined;
  }

  /** An outage, or the election of a raft leader. */
  failUntil(atMs) {
    this.#backAtMs = Math.max(atMs, this.#backAtMs ?? 0);
  }

  heal(nowMs) {
    if (!this.hasQuorum) this.#backAtMs = nowMs;
  }

  tick(nowMs) {
    if (nowMs >= this.#backAtMs) {
      this.#backAtMs = undefined;
      this.#raftTerm += 1n;
      if (this.lock) this.lock.expiresAtMs = nowMs + this.#profile.ttlMs + ELECTION_TIMEOUT_MS;
    }
    if (this.hasQuorum && nowMs >= this.lock?.expiresAtMs) this.lock = undefined;
  }

  /** The new lock; undefined on contention. Without an address, its record names no node. */
  take(address, nowMs) {
    if (this.lock !== undefined) return undefined;
    const { ttlMs, refreshMs } = this.#profile;
    const process = { pid: 1, startTicks: 1, bootId: 'boot', namespaces: '1/2' };
    const value = formatHolder({ process, ttlMs, refreshMs, addresses: address && [address] });
    return (this.lock = { key: String((this.#keys += 1)), value, expiresAtMs: nowMs + ttlMs });
  }

  /** A `LockSample`. */
  sample(nowMs) {
    const remainingMs = this.lock ? Math.floor((this.lock.expiresAtMs - nowMs - 1) / 1_000) * 1_000 : 0;
    return {
      sentAtMs: nowMs,
      receivedAtMs: nowMs,
      holder: this.lock ?? null,
      remainingMs,
      raftTerm: this.#raftTerm,
    };
  }
}
