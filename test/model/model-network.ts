/** CTDB's connections between the nodes: TCP, with its backoff, over directions that can be cut one by one. */

// TCP's first retransmission on a LAN. Each further one waits twice as long.
const RTO_MS = 200;

export class ModelNetwork {
  /** [from][to]: `{ queue, cutAtMs, resumesAtMs, refusesUntilMs }` */
  #ways;
  #oneWayFlowMs;

  /** @param oneWayFlowMs for how long data still arrives although its acknowledgements are lost */
  constructor(size, oneWayFlowMs) {
    const way = () => ({ queue: [], cutAtMs: undefined, resumesAtMs: 0, refusesUntilMs: undefined });
    this.#ways = Array.from({ length: size }, () => Array.from({ length: size }, way));
    this.#oneWayFlowMs = oneWayFlowMs;
  }

  cut(from, to, nowMs) {
    this.#ways[from][to].cutAtMs ??= nowMs;
  }

  heal(from, to, nowMs) {
    const way = this.#ways[from][to];
    if (way.cutAtMs === undefined) return;
    const retransmissions = Math.ceil(Math.log2((nowMs - way.cutAtMs) / RTO_MS + 1));
    way.resumesAtMs = way.cutAtMs + RTO_MS * (2 ** retransmissions - 1);
    way.cutAtMs = undefined;
  }

  /** Each backoff happens to end now. */
  retransmit() {
    for (const way of this.#ways.flat()) way.resumesAtMs = 0;
  }

  /** A packet of a new connection would arrive. */
  isOpen(from, to) {
    return this.#ways[from][to].cutAtMs === undefined;
  }

  /** New connections are answered with a reset until then. */
  refuse(one, other, untilMs) {
    this.#ways[one][other].refusesUntilMs = this.#ways[other][one].refusesUntilMs = untilMs;
  }

  /** After a refusal CTDB dials again at once. */
  accepts(from, to, nowMs, isDialed) {
    const way = this.#ways[from][to];
    if (way.refusesUntilMs === undefined) return isDialed;
    if (nowMs < way.refusesUntilMs) return false;
    this.refuse(from, to, undefined);
    return true;
  }

  /** Data on the present connection arrives. */
  flows(from, to, nowMs) {
    const { cutAtMs, resumesAtMs } = this.#ways[from][to];
    const back = this.#ways[to][from];
    return cutAtMs === undefined && nowMs >= resumesAtMs && !(nowMs - back.cutAtMs >= this.#oneWayFlowMs);
  }

  send(from, to, deliver) {
    this.#ways[from][to].queue.push(deliver);
  }

  /** What has arrived, oldest first. */
  receive(from, to, nowMs) {
    const way = this.#ways[from][to];
    return way.queue.length > 0 && this.flows(from, to, nowMs) ? way.queue.splice(0) : undefined;
  }

  /** A new connection has neither the data nor the backoff of the old one. */
  reset(one, other) {
    for (const way of [this.#ways[one][other], this.#ways[other][one]])
      [way.queue, way.resumesAtMs] = [[], 0];
  }
}
