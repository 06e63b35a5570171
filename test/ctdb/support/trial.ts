/** A fault in a cluster with smbd, judged by what its clients see. */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '../../support/wait.ts';
import { Judge } from './judge.ts';
import { BANNED, FENCED, LONG_BAN } from './log.ts';
import { Network } from './network.ts';
import { sendSignal } from './node.ts';
import { Witnesses } from './witnesses.ts';

// CTDB's defaults give a node up within 30 s; an election, a lease and a recovery that is put off come on top.
const TAKEOVER_MS = 90_000;

// How long a witness whose smbd lives on is watched after its rival has got the file. It bounds the number of lost records.
const OVERLAP_MS = 15_000;

// The fence's ban, CTDB's next attempt to connect, an election, two recoveries and a monitor event. Far less than CTDB's own ban.
const BACK_MS = 90_000;

// Public addresses that have not moved for so long on a cluster that is OK stay where they are.
const UNEVEN_MS = 3_000;

export const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;

const sum = (list, name) => list.reduce((total, one) => total + one[name], 0);

/** CTDB may move a public address away from any node, and end its sessions. It ends no others. */
const isCutShort = ({ witness: { node, address, endedMs } }) =>
  address === node.address && endedMs !== undefined;

export class Trial {
  ctdb;
  etcd;
  network;
  judge;
  witnesses;
  leader;
  /** The nodes that do not lead; `other` and `third` are the first two. */
  others;
  other;
  third;
  #homes;
  #undo = [];

  constructor({ ctdb, etcd }) {
    Object.assign(this, { ctdb, etcd, network: new Network(ctdb) });
  }

  /** Resolves when all nodes are OK and have their public addresses. */
  static async begin(bed) {
    const trial = new Trial(bed);
    await trial.#untilBack();
    trial.others = trial.ctdb.others(trial.leader);
    [trial.other, trial.third] = trial.others;
    trial.judge = new Judge(trial.ctdb);
    return trial;
  }

  /** Notes how to undo something at the end of the fault, as an administrator would. */
  defer(undo) {
    this.#undo.unshift(undo);
  }

  /** Stops a process until the end of the fault. */
  hang({ pid }) {
    sendSignal(pid, 'SIGSTOP');
    this.defer(() => sendSignal(pid, 'SIGCONT'));
  }

  /** Stops all processes of a node, whose kernel goes on. Returns the function that wakes them, as the end of the fault does. */
  pause(node) {
    const signalAll = (signal) => node.processes().forEach(({ pid }) => sendSignal(pid, signal));
    // Twice, for a process that was forked meanwhile.
    signalAll('SIGSTOP');
    signalAll('SIGSTOP');
    const wake = () => signalAll('SIGCONT');
    this.defer(wake);
    return wake;
  }

  /** Until the end of the fault, the node runs a shell command at some of CTDB's events, such as `monitor|releaseip`. */
  async onEvents(node, events, command) {
    const file = join(node.plan.directory, 'etc/events/legacy/02.trouble.script');
    await writeFile(file, `#!/bin/sh\ncase $1 in ${events}) ${command} ;; esac\n`, { mode: 0o755 });
    const remove = () => rm(file, { force: true });
    this.defer(remove);
    return remove;
  }

  /** A node loses its power: no connection is reset, and it comes back without public addresses. */
  async powerOff(node) {
    await node.cable.cut();
    node.killEverything();
    for (const address of await node.publicAddresses())
      await node.run('ip', ['address', 'del', `${address}/16`, 'dev', 'eth0']);
    this.defer(async () => {
      await node.cable.mend();
      await node.startCtdb();
    });
  }

  /** Resolves to the first such line, on any of the nodes. */
  awaitLine(pattern, nodes = this.ctdb.nodes) {
    return this.judge.awaitLine(pattern, nodes, TAKEOVER_MS);
  }

  /** Witnesses at the node's own address and at its public ones, with rivals on `rivalOn`. */
  plansOf(node, rivalOn) {
    return [node.address, ...this.#homes.get(node)].map((address) => ({ node, address, rivalOn }));
  }

  /** Resolves when rivals write the files of `nodes`, and the witnesses there have ended or were watched for long enough. */
  untilTakenOver(nodes) {
    const isOver = ({ witness, rival }) =>
      rival === undefined ||
      !nodes.includes(witness.node) ||
      (rival.records.length >= 10 &&
        (this.witnesses.hasEnded(witness) || Date.now() - rival.grantedMs > OVERLAP_MS));
    return this.witnesses.until('the rivals write the files of the lost nodes', isOver, TAKEOVER_MS);
  }

  /**
   * Lets a fault happen and end. Resolves to its `figures` in words, its `faults` as `{ kind, text }`, the witnesses' `outcomes`,
   * the `gaps` among these of the nodes that were lost or stopped, and `fromMs`, when it began.
   * @param lost the nodes whose files the others have to grant. By default the fault lasts until they do
   * @param mayStop the nodes that may stop serving; by default `lost`
   * @param fault begins it
   * @param lasts resolves when it shall end
   * @param plans of the witnesses. By default each node has two, with rivals on the other side of `lost`
   */
  async play({ lost = [], mayStop = lost, fault, lasts = () => this.untilTakenOver(lost), plans }) {
    const { ctdb } = this;
    const rest = [this.leader, ...this.others].filter((node) => !lost.includes(node));
    plans ??= ctdb.nodes.flatMap((node) => this.plansOf(node, lost.includes(node) ? rest[0] : lost[0]));
    this.witnesses = await Witnesses.start(ctdb, plans);
    const faults = [];
    const attempt = (kind, action) =>
      action().catch(({ message }) => void faults.push({ kind, text: message }));
    await this.untilReadyToRecover();
    const fromMs = Date.now();
    await attempt('unexpected', async () => {
      await fault();
      this.witnesses.startRivals();
      await lasts();
    });
    const endMs = Date.now();
    await this.end();
    await attempt('not back', () => this.#untilBack());
    const backMs = Date.now();
    const isSpared = ({ node, address }) => !mayStop.includes(node) && address === node.address;
    const isDecided = ({ witness, rests }) =>
      rests || !isSpared(witness) || witness.endedMs !== undefined || witness.records.at(-1).atMs > backMs;
    await attempt('needless stop', () => this.witnesses.until('the other nodes serve on', isDecided, 30_000));
    await this.witnesses.stop();

    const outcomes = await this.witnesses.outcomes();
    for (const { witness } of outcomes)
      if (isSpared(witness) && witness.endedMs !== undefined)
        faults.push({
          kind: 'needless stop',
          text: `a session on node ${witness.node.pnn} ended: ${witness.error}`,
        });
    faults.push(...outcomes.flatMap(faultsOfClients), ...this.#faultsInLogs(mayStop));
    const stops = this.stops();
    const gone = [...lost, ...stops.map(({ node }) => node)];
    const gaps = outcomes.flatMap(({ witness, gapMs }) =>
      gapMs < 0 || (gapMs >= 0 && gone.includes(witness.node)) ? gapMs : [],
    );
    // A ctdbd that hangs logs the fence's line when it wakes.
    const stopOf = ({ node, id, atMs }) => {
      const ends = outcomes.flatMap(({ witness }) => (witness.node === node ? (witness.endedMs ?? []) : []));
      return `node ${node.pnn} stops after ${seconds(Math.min(atMs, ...ends) - fromMs)} [${id}]`;
    };
    const figures = [
      ...new Set(stops.map(stopOf)),
      ...(gaps.length === 0 ? [] : [`${seconds(Math.min(...gaps))} from last write to grant`]),
      `${sum(outcomes, 'lost')} of ${sum(outcomes, 'acknowledged')} records lost`,
      `${outcomes.filter(isCutShort).length} sessions at the nodes' own addresses ended`,
      `fault of ${seconds(endMs - fromMs)}`,
      ...(faults.some(({ kind }) => kind === 'not back') ? [] : [`back after ${seconds(backMs - endMs)}`]),
    ].join('; ');
    return { figures, faults, outcomes, gaps, fromMs };
  }

  /** Ends the fault. */
  async end() {
    await this.network.heal();
    for (const undo of this.#undo.splice(0)) await undo();
  }

  /** What the fences have logged of their stops, as `{ node, id, atMs }`. */
  stops() {
    return this.ctdb.nodes.flatMap((node) =>
      node.log
        .grep(FENCED, this.judge.since(node))
        .map(({ text, atMs }) => ({ node, id: FENCED.exec(text)[1], atMs })),
    );
  }

  #faultsInLogs(mayStop) {
    const spared = this.ctdb.others(...mayStop);
    const first = (kind, pattern, nodes) =>
      nodes.flatMap((node) => this.judge.lines(pattern, [node]).slice(0, 1)).map((text) => ({ kind, text }));
    return [
      ...first('needless stop', new RegExp(`${FENCED.source}|${BANNED.source}`), spared),
      ...first('ban of 300 s', LONG_BAN, this.ctdb.nodes),
      ...first('fence failed', /\[fence-failed\]$/, this.ctdb.nodes),
    ];
  }

  /** CTDB puts off a recovery for RerecoveryTimeout after the last one, which would hide a late stop. */
  untilReadyToRecover() {
    const isReady = () => !/^Disabling/.test(this.leader.log.grep(/abling recoveries/).at(-1)?.text);
    return waitFor('RerecoveryTimeout is over', isReady, { withinMs: 30_000, everyMs: 250 });
  }

  /** It lifts no ban but CTDB's of 300 s, which is a fault anyway. */
  async #untilBack() {
    const { ctdb } = this;
    const endMs = Date.now() + BACK_MS;
    for (let last; ;) {
      this.leader = await ctdb.allOk(ctdb.nodes, { unban: true, withinMs: Math.max(0, endMs - Date.now()) });
      const addresses = await Promise.all(ctdb.nodes.map((node) => node.publicAddresses()));
      this.#homes = new Map(ctdb.nodes.map((node, pnn) => [node, addresses[pnn]]));
      const { length: count } = ctdb.publicAddresses;
      if (
        addresses.every(({ length }) => length === count / ctdb.nodes.length) &&
        new Set(addresses.flat()).size === count
      )
        return;
      if (Date.now() > endMs)
        throw new Error(`The nodes have these public addresses: ${JSON.stringify(addresses)}`);
      const listed = JSON.stringify(addresses);
      if (listed !== last?.listed) last = { listed, sinceMs: Date.now() };
      if (Date.now() - last.sinceMs > UNEVEN_MS && addresses.flat().length === count) await this.#evenOut();
      await delay(500);
    }
  }

  /** CTDB moves addresses back only to a node that has none, so a node that has kept one of two stays with one. */
  async #evenOut() {
    const sorted = [...this.#homes].sort(([, one], [, two]) => one.length - two.length);
    const [[poorest, few], [, many]] = [sorted[0], sorted.at(-1)];
    if (few.length > 0 && many.length > few.length + 1)
      await poorest.run('ctdb', ['-T', '10', 'moveip', many[0], String(poorest.pnn)]);
  }
}

function faultsOfClients({ witness, rival, lost, gapMs }) {
  const where = `node ${witness.node.pnn} at ${witness.address}`;
  return [
    gapMs < 0 && {
      kind: 'granted twice',
      text: `${where}, and node ${rival.node.pnn}, for ${seconds(-gapMs)}`,
    },
    lost > 0 && { kind: 'records lost', text: `${where}: ${lost}` },
  ].filter(Boolean);
}
