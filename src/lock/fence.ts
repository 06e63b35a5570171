/**
 * The port to the fence, a separate process that stops this node from serving files when other nodes may have recovered
 * without it. `ctdb/fence-launcher.ts` implements it. It has no effect on the claim, and no method throws.
 */
export interface Fence {
  /** Called by a holder. From now on the fence starts, with this timeout, even if the helper is killed. */
  arm(etcdTimeoutMs: number): void;
  /**
   * Starts the fence, unless it has been started. Call it only after the claim has ended.
   * @param etcdTimeoutMs how long the fence may wait for its first answer from etcd
   */
  start(etcdTimeoutMs: number): void;
}
