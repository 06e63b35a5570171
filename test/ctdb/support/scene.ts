import { Bed } from './bed.ts';
import { claimsOf, overlaps } from './claims.ts';

/** What CTDB says about the things that make clients wait. */
const TELLING = new RegExp(
  [
    '^(Leader broadcast timeout|Start election|(Took|Unable to take) cluster lock|Cluster lock helper terminated',
    '.*\\[(lost|fence)-|dead count reached|Recovery has (started|finished)|.* databases recovered|Takeover run|Banning node)',
  ].join('|'),
);

/** A cluster in which things happen one after the other; with `files`, while clients write and read. */
export class Scene {
  bed;
  random;
  /** Since when a node cannot lead, where the node itself cannot log it. */
  deaths = [];
  leader;
  /** The nodes that do not lead. */
  other;
  third;
  /** Nodes that the others go on without. */
  gone = new Set();
  /** The nodes that the last event hit. */
  hit = [];
  /** Heads what `play` prints, where several scenes print side by side. */
  title;

  constructor(bed, random) {
    this.bed = bed;
    this.random = random;
  }

  static async make(options = {}, random = (below) => Math.floor(Math.random() * below)) {
    // As the quick start has it: the helper need not ask testparm.
    const lockArguments = options.files && options.lock !== 'python' ? '--name FSCLUSTER' : undefined;
    return new Scene(await Bed.make({ lockArguments, ...options }), random);
  }

  get ctdb() {
    return this.bed.ctdb;
  }

  get etcd() {
    return this.bed.etcd;
  }

  /** Resolves to the leader when the nodes that are there are OK. */
  settled() {
    return this.ctdb.allOk(this.ctdb.others(...this.gone), { unban: true });
  }

  /** Resolves to the nodes' public addresses when all nodes are OK, and all clients served. */
  async calm() {
    this.leader = await this.settled();
    const others = this.ctdb.others(this.leader);
    if (this.random(2) === 1) others.reverse();
    [this.other, this.third] = others;
    return this.bed.clients?.calm();
  }

  /**
   * Lets an event happen, waits until all is as before, and compares what the clients wrote. Resolves to what they saw, to the
   * seconds from the event to the first "Took cluster lock", and to the event's own result.
   */
  async play(event, seconds = event.seconds) {
    const homes = await this.calm();
    const { ctdb } = this;
    this.hit = (event.hits ?? []).map((role) => this[role]);
    const marks = ctdb.nodes.map(({ log }) => log.end);
    const fromMs = Date.now();
    const result = await event.run(this, seconds);
    await this.calm();
    const toMs = Date.now();
    const lines = ctdb.nodes
      .flatMap(({ pnn, log }, index) => log.lines.slice(marks[index]).map((line) => ({ pnn, ...line })))
      .sort((a, b) => a.atMs - b.atMs);
    const after = (atMs) => ((atMs - fromMs) / 1000).toFixed(1);
    const took = lines.find(({ text }) => text.startsWith('Took cluster lock'));
    const leaderS = took === undefined ? undefined : (took.atMs - fromMs) / 1000;
    if (homes === undefined) return { event: event.name, leaderS };
    const seen = this.bed.clients.saw(fromMs, toMs).map((one) => {
      const pnn = [...homes].find(([, address]) => address === one.address)[0];
      return { ...one, pnn, isHit: this.hit.some((node) => node.pnn === pnn) };
    });
    if (this.title !== undefined) console.log(this.title);
    for (const { pnn, isHit, habit, kind, startMs, endMs, errors } of seen) {
      const when = `${after(startMs)} to ${after(endMs)} s`;
      console.log(`  node ${pnn}${isHit ? ' (hit)' : ''}, ${habit}: ${kind}, ${when} ${errors.join()}`);
    }
    const long = seen.filter(({ pauseS }) => pauseS > 1);
    for (const { atMs, pnn, text } of lines) {
      if (TELLING.test(text) && long.some(({ startMs, endMs }) => startMs - 500 < atMs && atMs < endMs))
        console.log(`    ${after(atMs)} s, node ${pnn}: ${text.slice(0, 110)}`);
    }
    for (const claims of this.doubleClaims()) console.log(`  TWO LEADERS: ${claims}`);
    console.log(`  ${this.bed.clients.compare()} acknowledged records are there, once and whole`);
    return { event: event.name, leaderS, seen, result };
  }

  /** Two nodes that had the lock at a time, in words. */
  doubleClaims() {
    return overlaps(claimsOf(this.ctdb.nodes, this.deaths)).map(
      ([first, second]) =>
        `node ${second.pnn} took the lock at ${new Date(second.fromMs).toISOString()}, while node ${first.pnn} had it until ${first.toMs === Infinity ? 'the end' : new Date(first.toMs).toISOString()}`,
    );
  }

  async [Symbol.asyncDispose]() {
    await this.bed[Symbol.asyncDispose]();
  }
}
