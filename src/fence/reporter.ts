/** Tells the administrator what the fence has done: in CTDB's log, and in the report that the commands read. */
import type { Log } from '../base/log.ts';
import type { DaemonState } from '../ctdb/socket/control-port.ts';
import { sysctlCommand, tcpLimitsOf, type TcpSettings } from '../ctdb/tcp-settings.ts';
import type { Machine } from './machine.ts';
import type { FenceReport } from '../ctdb/fence-report.ts';
import { type Facts, isLost } from './facts.ts';
import { nodeOfHolder } from '../ctdb/holder-node.ts';
import type { LockView } from './lock-watch.ts';
import type { Cause } from './rule.ts';
import type { Limits } from './timing.ts';

interface Tools {
  readonly log: Pick<Log, 'error' | 'notice'>;
  readonly machine: Pick<Machine, 'tcpSettings'>;
  /** Changes these fields of the report. Never throws or blocks. */
  readonly report: (changes: FenceReport) => void;
}

const BECAUSE: Record<Exclude<Cause, 'fence-inactive'>, string> = {
  'fence-ctdbd': 'its own ctdbd does not answer',
  'fence-reset': 'that side has gone on serving, and may have granted its files again',
  'fence-unhealthy': 'it is unhealthy, so it leaves the cluster lock to them',
  'fence-no-etcd': 'etcd cannot show who holds the cluster lock',
  'fence-other-side': 'the cluster lock is held on that side',
  'fence-half-cut': 'that side still reaches other nodes and goes on serving',
  'fence-no-lock': 'nobody holds the cluster lock',
};

// The command that ends a loop allows this many times the silence. If that is too little, the next one does so again.
const LOOP_FACTOR = 5;

/** As the commands name a node for which `join` has recorded no name: `node 1 (10.0.0.2)`. */
export function nodeName(pnn: number, state: DaemonState | undefined): string {
  const address = state?.nodes.find((node) => node.pnn === pnn)?.address;
  return address === undefined ? `node ${pnn}` : `node ${pnn} (${address})`;
}

function reasonOf(cause: keyof typeof BECAUSE, facts: Facts, state: DaemonState | undefined): string {
  const { peers, limits, outrankedBy } = facts;
  if (cause === 'fence-reset' && outrankedBy !== undefined)
    return `it had lost ${nodeName(outrankedBy, state)} for a while, and ${BECAUSE[cause]}`;
  const lost = peers.filter((peer) => isLost(peer, limits)).map(({ pnn }) => nodeName(pnn, state));
  return `it cannot reach ${lost.join(', ') || 'the other nodes'}, and ${BECAUSE[cause]}`;
}

/**
 * Each fence counts with the smallest tunables of all nodes, so it is safe to raise them one by one. It knows only its own
 * kernel, so the kernels of all nodes come first.
 */
function commandOf(state: DaemonState, { giveUpMs }: Limits, tcp: TcpSettings | undefined): string {
  const { nodes, deadMs, intervalMs, controlTimeoutMs } = state;
  const wantedMs = LOOP_FACTOR * giveUpMs;
  const settings = [`KeepaliveLimit ${Math.ceil(Math.max(wantedMs, deadMs) / intervalMs)}`];
  if (controlTimeoutMs > 0 && controlTimeoutMs < wantedMs)
    settings.unshift(`ControlTimeout ${Math.ceil(wantedMs / 1_000)}`);
  const calls = settings.map((setting) => `ctdb -n $n setvar ${setting};`).join(' ');
  const loop = `for n in ${nodes.map(({ pnn }) => pnn).join(' ')}; do ${calls} done`;
  const short = tcp === undefined ? [] : tcpLimitsOf(tcp).filter(({ ms }) => ms < wantedMs);
  return short.length === 0 ? loop : `onnode all ${sysctlCommand(short, wantedMs)} && ${loop}`;
}

export class Reporter {
  readonly #tools: Tools;
  /** `unknown`: an earlier fence may have reported a stop. */
  #reported: 'unknown' | 'fenced' | 'serving' = 'unknown';
  /** The generations of the attempts at the present recovery in which the fence has acted. */
  readonly #aborted = new Set<number>();
  /** That of the last attempt at a recovery. */
  #generation: number | undefined;
  /** Since the last success. */
  #attempts = 0;

  constructor(tools: Tools) {
    this.#tools = tools;
  }

  onState(state: DaemonState, isFenced: boolean): void {
    if (!state.isRecovering) this.#aborted.clear();
    if (isFenced || !state.isRecovered || state.banS > 0 || this.#reported === 'serving') return;
    this.#reported = 'serving';
    this.#tools.report({ fenced: undefined });
  }

  /**
   * With each state. CTDB tells nobody of a failed recovery, and on most nodes even the recovery mode ends.
   * @param hasSucceeded the leader has announced the end of a recovery since the last state
   */
  countRecoveries({ generation, isRecovered }: DaemonState, hasSucceeded: boolean): void {
    const isAttempt = isRecovered && generation !== (this.#generation ?? generation);
    this.#generation = generation;
    if (hasSucceeded) {
      this.#attempts = 0;
      this.#tools.report({ failedRecoveries: undefined });
    } else if (isAttempt && (this.#attempts += 1) > 1)
      this.#tools.report({ failedRecoveries: { count: this.#attempts - 1, at: new Date().toISOString() } });
  }

  /** For the check that ends a recovery, whose helper lacks what the fence has kept (election/lock-check.ts). */
  onLock({ holder }: LockView, ageMs: number, state: DaemonState | undefined): void {
    if (state?.isRecovering !== true || !state.nodes.some(({ isDisconnected }) => isDisconnected)) return;
    // By its record alone: the lock of another cluster is renewed too.
    const isConnected = nodeOfHolder(holder?.record, state.nodes)?.isDisconnected === false;
    if (isConnected && holder?.renewedAfterMs !== undefined)
      this.#tools.report({ holderSeenAt: new Date(Date.now() - ageMs).toISOString() });
  }

  /** With each new cause. Only the first of a stop is told. */
  onStop(cause: Cause, facts: Facts, state: DaemonState | undefined): void {
    const { log, report } = this.#tools;
    if (cause === 'fence-inactive') {
      log.notice(
        cause,
        "Ending smbd's sessions: this node is stopped or banned, so the other nodes grant their files again",
      );
      return;
    }
    if (this.#reported === 'fenced') return;
    this.#reported = 'fenced';
    const reason = reasonOf(cause, facts, state);
    log.error(cause, `Fencing this node, which stops serving files: ${reason}; it comes back by itself`);
    report({ fenced: { cause, reason, since: new Date().toISOString() } });
    if (state === undefined)
      log.error(
        'fence-failed',
        'Cannot remove the public addresses: ctdbd has never told this fence of them; if it stays silent, power this node off',
      );
    else if (!state.mayBan)
      log.error(
        'fence-failed',
        'Cannot ban this node, so only its sessions are killed: EnableBans is 0; stop CTDB here, and set EnableBans=1',
      );
    this.onInterruption(state, facts.limits);
  }

  /** For a ban or a release of the lock. Either makes a recovery start again, which can then be just as slow. */
  onInterruption(state: DaemonState | undefined, limits: Limits): void {
    if (state?.isRecovering !== true || !state.isRecovered || this.#aborted.has(state.generation)) return;
    if (this.#aborted.add(state.generation).size < 2) return;
    const command = commandOf(state, limits, this.#tools.machine.tcpSettings());
    this.#tools.log.error(
      'fence-recovery-loop',
      `The fence has aborted this recovery ${this.#aborted.size} times: large databases or a slow disk keep a node silent for longer than ${limits.patienceMs / 1_000} s; to let it finish, run: ${command}`,
    );
    this.#tools.report({
      recoveryLoop: { at: new Date().toISOString(), giveUpMs: limits.giveUpMs, command },
    });
  }
}
