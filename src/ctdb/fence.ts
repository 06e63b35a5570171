/**
 * The fence: watches a node that has no leader, and bans it when `fence-rule.ts` says so. A ban drops the public
 * addresses and freezes the databases. They stay so after the ban, until a leader recovers the node.
 */
import { type Clock, sleepUntil } from '../base/clock.ts';
import type { RunCommand } from '../base/command.ts';
import type { Log } from '../base/log.ts';
import { type HolderRecord, parseHolder } from '../lock/holder-record.ts';
import type { HolderView } from '../lock/holder-watch.ts';
import { pingNode, readDaemonState, readOwnFlag, readRunState } from './fence-probe.ts';
import { banSecondsOf, decideFence, type FenceFacts, type LockFacts, type Reach } from './fence-rule.ts';
import { ctdbLeader } from './leader.ts';
import { type CtdbNode, listNodes, readNodeStatus } from './nodes.ts';
import { runCtdb } from './tool.ts';
import { DEFAULT_TUNABLES, nodeTimeoutOf, readTunables } from './tunables.ts';

// Between two rounds of pings. News from etcd ends the wait early.
const ROUND_MS = 1_000;

export interface FenceTools {
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly log: Pick<Log, 'error' | 'detail'>;
  /** The helper whose hold has just ended; undefined after a helper that did not get the lock. */
  readonly formerHolder: { readonly host: string; readonly pid: number } | undefined;
}

interface PingedNode extends CtdbNode {
  readonly reach: Reach;
  /** Since when it has had this reach, on the scale of `Clock.now()`; -Infinity when it had it in the first round. */
  readonly sinceMs: number;
}

export class FenceWatch {
  readonly #tools: FenceTools;
  #isFormerLeader: boolean;
  #nodes: readonly PingedNode[] = [];
  #view: HolderView = { kind: 'pending' };
  #news = new AbortController();
  #hasLogged = false;

  constructor(tools: FenceTools) {
    this.#tools = tools;
    this.#isFormerLeader = tools.formerHolder !== undefined;
  }

  /** Takes the latest reading of the lock. */
  update(view: HolderView): void {
    const isNodeMissing = this.#nodes.some(({ reach }) => reach !== 'answers');
    if (isNodeMissing && JSON.stringify(view) !== JSON.stringify(this.#view)) this.#news.abort();
    this.#view = view;
  }

  /** Resolves when the node has a leader, serves no files, or cannot be fenced. */
  async run(): Promise<void> {
    const { clock } = this.#tools;
    while ((await this.#round()) === 'again') {
      await sleepUntil(clock, clock.now() + ROUND_MS, this.#news.signal);
      this.#news = new AbortController();
    }
  }

  async #round(): Promise<'again' | 'done'> {
    const { run, log } = this.#tools;
    const state = await readDaemonState(run);
    if (state === 'no-tool') return this.#fail('the program ctdb is not found; add it to the PATH of ctdbd');
    if (state === 'frozen' || state === 'down') return 'done';
    // A ctdbd that hangs can neither ping nor ban. The node is judged by what is true when it wakes.
    if (state === 'silent' || !(await this.#pingNodes())) return 'again';
    const facts: FenceFacts = {
      isFormerLeader: this.#isFormerLeader,
      isRecovering: state === 'recovering',
      nodes: this.#nodes.map(({ reach }) => reach),
      lock: await this.#lockFacts(),
    };
    const verdict = decideFence(facts);
    log.detail('info-fence', () => `Fence: ${verdict}, from ${JSON.stringify(facts)}`);
    switch (verdict) {
      case 'has-leader':
        return 'done';
      case 'safe':
        this.#isFormerLeader = false;
        return 'again';
      case 'undecided':
        return 'again';
      case 'fence-no-etcd':
        return this.#ban(facts, verdict, 'etcd cannot show who holds the cluster lock');
      case 'fence-other-side':
        return this.#ban(facts, verdict, 'the cluster lock is held on that side');
    }
  }

  /** False when the local ctdbd gave no answer, so that nothing is known of the others. */
  async #pingNodes(): Promise<boolean> {
    const { run, clock } = this.#tools;
    let listed: readonly CtdbNode[] | undefined = this.#nodes;
    if (listed.length === 0) listed = await listNodes(run);
    // The nodes file can be on storage that the partition has taken away. ctdbd knows the list too, but is slower.
    if (!listed?.length) listed = await readNodeStatus(run);
    if (listed === undefined) return false;
    const reaches = await Promise.all(listed.map(({ pnn }) => pingNode(run, pnn)));
    // This node is one of them, so a ctdbd that works gives at least one answer.
    if (reaches.includes(undefined) || !reaches.includes('answers')) return false;
    this.#nodes = listed.flatMap(({ pnn, address }, index) => {
      const reach = reaches[index];
      if (reach === undefined || reach === 'absent') return [];
      const before = this.#nodes[index] ?? { reach, sinceMs: -Infinity };
      return { pnn, address, reach, sinceMs: before.reach === reach ? before.sinceMs : clock.now() };
    });
    return true;
  }

  async #lockFacts(): Promise<LockFacts> {
    const { formerHolder } = this.#tools;
    const view = this.#view;
    if (view.kind !== 'held') return view;
    const record = parseHolder(view.value);
    if (formerHolder && record?.host === formerHolder.host && record.process.pid === formerHolder.pid)
      return { kind: 'free' };
    const { reach, sinceMs } = await this.#nodeOf(record);
    // For a former leader, any other holder is a new one.
    const hasRenewed = this.#isFormerLeader || (view.aliveAfterMs ?? -Infinity) > sinceMs;
    return { kind: 'held', reach, hasRenewed };
  }

  /** The node on which a holder runs. */
  async #nodeOf(record: HolderRecord | null): Promise<Pick<PingedNode, 'reach' | 'sinceMs'>> {
    const [node, another] = this.#nodes.filter(({ address }) => record?.addresses?.includes(address));
    if (node !== undefined && another === undefined) return node;
    // Helpers before 1.2.0 record no addresses, and nodes on one host share theirs. Such a holder is on this side if a
    // leader's broadcasts arrive here. Waiting for one takes up to 3 s.
    const missing =
      this.#nodes.find(({ reach }) => reach === 'disconnected') ??
      this.#nodes.find(({ reach }) => reach === 'silent');
    if (missing !== undefined && (await ctdbLeader(this.#tools.run)).kind !== 'leader') return missing;
    return { reach: 'answers', sinceMs: -Infinity };
  }

  /** Bans this node. The next round sees whether that has worked. */
  async #ban(facts: FenceFacts, id: string, why: string): Promise<'again' | 'done'> {
    const { run, log } = this.#tools;
    const [state, flag, runState, tunables = DEFAULT_TUNABLES] = await Promise.all([
      readDaemonState(run),
      readOwnFlag(run),
      readRunState(run),
      readTunables(run),
    ]);
    if (runState === 'SHUTDOWN') return 'done';
    // A second ban would replace, and so shorten, one that came during the pings.
    const isWithoutLeader = state === 'recovering' || (state === 'normal' && facts.isFormerLeader);
    if (flag !== 'active' || !isWithoutLeader) return 'again';
    const missing = this.#nodes.filter(({ reach }) => reach !== 'answers').map(({ pnn }) => pnn);
    const cause = `it cannot reach ${missing.length === 1 ? 'node' : 'nodes'} ${missing.join(', ')}, and ${why}`;
    if (tunables.EnableBans === 0)
      return this.#fail(`${cause}, but EnableBans is 0; stop CTDB here, and set EnableBans=1`);
    if (!this.#hasLogged)
      log.error(
        id,
        `Fencing this node, which stops serving files: ${cause}; it comes back by itself when it reaches etcd and the leader, or takes the lock`,
      );
    this.#hasLogged = true;
    // The ban takes effect at once. The tool then waits for a leader, so its outcome says nothing.
    await runCtdb(run, ['ban', String(banSecondsOf(facts, nodeTimeoutOf(tunables).latestMs))]);
    return 'again';
  }

  #fail(why: string): 'done' {
    this.#tools.log.error('fence-failed', `Cannot fence this node: ${why}`);
    return 'done';
  }
}
