/** One trial of a row, on a cluster with either lock. It notes what happened, and judges nothing. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { waitFor } from '../../support/wait.ts';
import { Bed, optionsOf } from '../support/bed.ts';
import { Clients } from '../support/clients.ts';
import { HELPER } from '../support/cluster.ts';
import { startAgain } from '../support/events.ts';
import { Judge } from '../support/judge.ts';
import { BANNED, FENCED, GIVEN_UP, RECOVERED } from '../support/log.ts';
import { sendSignal } from '../support/node.ts';
import { banned, stopped, stunned, windowMsOf } from '../support/scripts.ts';
import { Trial } from '../support/trial.ts';
import { Witnesses } from '../support/witnesses.ts';
import { missedEvents } from './address-events.ts';

// A client hangs if it does not write for so long after its address has moved, or after the nodes reach each other again.
const HANG_MS = 30_000;
const STILL_WAITS = `a client still waited ${HANG_MS / 1_000} s after the takeover or the return`;

// smb-client.py gives a request up after this time, as Windows does.
const CLIENT_TIMEOUT_S = 60;

// Longer than CTDB's defaults need to give a node up, elect and recover.
const TAKEOVER_MS = 90_000;

const UNREST = new RegExp(
  [FENCED, BANNED, GIVEN_UP, RECOVERED, /^Start election|^(Takeover|Release) of IP/]
    .map(({ source }) => source)
    .join('|'),
);

const ENDS_A_PAUSE = new RegExp(`${RECOVERED.source}|^Takeover of IP`);

const RECORDING_SCRIPT = `#!/bin/sh
case $1 in takeip | releaseip) echo "$1 $3" >>/var/log/ctdb/address-events ;; esac
`;

const logOf = (node, name) => join(node.plan.directory, 'log', name);

/** Each begins a fault, and notes in the trial how it ends. */
const FAULTS = {
  handover: async ({ other }) => {
    const { status, stderr } = await other.run(HELPER, ['handover'], 30_000);
    assert.equal(status, 0, stderr);
  },
  stop: (trial, node) => stopped(trial, node).fault(),
  ban: (trial, node) => banned(trial, node).fault(),
  shutdown: (trial, node) => {
    trial.defer(() => startAgain(node));
    return node.ctdb('shutdown');
  },
  kill: (trial, node) => {
    trial.defer(() => startAgain(node));
    sendSignal(node.ctdbd().pid, 'SIGKILL');
  },
  power: (trial, node) => trial.powerOff(node),
  cut: ({ network }, node) => network.cut(node, 'nodes', 'etcd'),
  stall: (trial, node) => stunned(trial, node).fault(),
  hang: (trial, node) => trial.hang(node.ctdbd()),
};

/** A cluster for `measure`. Each node has two public addresses, because CTDB releases them one after the other. */
export function makeBed({ profile, lock, release, binary }) {
  const prepare = ({ nodes }) => {
    for (const { plan } of nodes)
      writeFileSync(join(plan.directory, 'etc/events/legacy/01.record.script'), RECORDING_SCRIPT, {
        mode: 0o755,
      });
  };
  return Bed.make({
    ...optionsOf(profile),
    lock,
    release,
    prepare,
    binaryOf: () => binary,
    lockArguments: '--name FSCLUSTER',
    files: true,
    addressesPerNode: 2,
  });
}

/** Resolves to whether all clients write side by side, after the call and after the last recovery or takeover that they meet. */
export async function areServed({ ctdb, clients }, withinMs) {
  for (const endMs = Date.now() + withinMs; ;) {
    const judge = new Judge(ctdb);
    if (!(await clients.writeInStep(endMs))) return false;
    if (judge.lines(ENDS_A_PAUSE).length === 0) return true;
  }
}

/** After a fault TCP's backoff keeps a connection silent for up to as long again, while `ctdb status` can be OK. */
function untilConnected(ctdb, node) {
  const answers = async (from, to) =>
    (await from.run('ctdb', ['-T', '2', '-n', String(to.pnn), 'ping'])).status === 0;
  const areConnected = async () => {
    for (const other of ctdb.others(node))
      if (!(await answers(node, other)) || !(await answers(other, node))) return false;
    return true;
  };
  return waitFor('the nodes answer each other', areConnected, { withinMs: TAKEOVER_MS, everyMs: 500 });
}

async function untilAddressesMoved(ctdb, node) {
  const hosted = () => Promise.all(ctdb.others(node).map((one) => one.publicAddresses()));
  const haveMoved = async () => new Set((await hosted()).flat()).size === ctdb.publicAddresses.length;
  await waitFor('the addresses have moved', haveMoved, { withinMs: TAKEOVER_MS, everyMs: 500 });
}

async function untilTakenOver({ witnesses, ctdb }, node) {
  await witnesses.until('the rivals write', ({ rival }) => rival.records.length >= 10, TAKEOVER_MS);
  await untilAddressesMoved(ctdb, node);
}

/** Resolves to whether the cluster came to rest: it is OK, its clients write, and CTDB has done nothing meanwhile. */
async function comesToRest(bed) {
  for (const endMs = Date.now() + TAKEOVER_MS; Date.now() < endMs;) {
    const judge = new Judge(bed.ctdb);
    const isServed = await areServed(bed, HANG_MS);
    const isBack = await Trial.begin(bed).then(Boolean, () => false);
    if (!isBack) return false;
    if (judge.lines(UNREST).length === 0) return isServed;
  }
  return false;
}

/** Empties the logs that are read after each trial. smbd appends, so it writes on at the new end. */
function emptyLogs(node) {
  writeFileSync(logOf(node, 'address-events'), '');
  truncateSync(logOf(node, 'log.smbd'));
  rmSync(logOf(node, 'log.smbd.old'), { force: true });
}

function panicsOf(node) {
  const files = [logOf(node, 'log.smbd'), ...[logOf(node, 'log.smbd.old')].filter(existsSync)];
  const lines = files.flatMap((file) => readFileSync(file, 'latin1').match(/PANIC \(pid.*/g) ?? []);
  return lines.map((line) => `node ${node.pnn}: ${line}`);
}

/** What is wrong with the files of the clients, if anything. */
function damageOf(clients) {
  try {
    clients.compare();
    return [];
  } catch (error) {
    if (!(error instanceof assert.AssertionError)) throw error;
    return [error.message.split('\n')[0]];
  }
}

async function replaceClients(bed) {
  await bed.clients.stop();
  await bed.ctdb.clientMachine.ip('neighbor', 'flush', 'all');
  bed.clients = await Clients.start(bed.ctdb);
}

/**
 * Resolves to the `result` that judgment.ts reads, and to whether the cluster `isFit` for another trial. A trial that could
 * not be measured has a `failure` and its losses, or rejects if it could not even be played. The pause of a fault that ends by
 * itself includes the node's return. That of another fault ends when the other nodes serve all clients, because an administrator
 * chooses the time of the return.
 */
export async function measure(bed, { role, fault, lengthS, limits, electsAtOnce }) {
  const { ctdb, clients } = bed;
  const trial = await Trial.begin(bed);
  const node = role === 'leader' ? trial.leader : trial.other;
  const addressesOfAll = () => Promise.all(ctdb.nodes.map((one) => one.publicAddresses()));
  const before = await addressesOfAll();
  ctdb.nodes.forEach(emptyLogs);
  // TCP's backoff can double a silence.
  const isHarmless = fault === 'handover' || 2 * lengthS * 1_000 < limits.patienceMs;
  let fromMs, toMs, wokeAtMs, wereServed;
  const played = await trial.play({
    lost: isHarmless ? [] : [node],
    plans: trial.plansOf(node, trial.third),
    fault: async () => {
      // Out of step with CTDB's timers.
      await delay(Math.random() * 1_000);
      fromMs = Date.now();
      await FAULTS[fault](trial, node);
    },
    lasts: async () => {
      if (lengthS !== undefined) {
        await delay(lengthS * 1_000);
        await trial.end();
        wokeAtMs = Date.now();
        await untilConnected(ctdb, node);
      } else if (!isHarmless) await untilTakenOver(trial, node);
      wereServed = await areServed(bed, HANG_MS);
      if (wereServed && lengthS === undefined) toMs = Date.now();
    },
  });
  const textsOf = (...kinds) => played.faults.flatMap(({ kind, text }) => (kinds.includes(kind) ? text : []));
  let damage;
  const lossOf = () => ({
    losses: [...textsOf('records lost', 'granted twice'), ...(damage ??= damageOf(clients))],
    overlapS: windowMsOf(played, fault === 'stall' ? { wokeAtMs } : {}) / 1_000,
  });
  try {
    assert.deepEqual(textsOf('unexpected'), []);
    const isFit = textsOf('not back').length === 0 && (!wereServed || (await comesToRest(bed)));

    const seen = clients.saw(fromMs, toMs ?? Date.now());
    const hung = seen.filter(({ pauseS }) => pauseS >= CLIENT_TIMEOUT_S);
    const loss = lossOf();
    const after = await addressesOfAll();
    const events = ctdb.nodes.map((one) => readFileSync(logOf(one, 'address-events'), 'utf8'));
    // The rivals connect to their node's own address, which it keeps when it is banned. smbd panics at each such connection, with
    // any lock, so that node's log then says nothing about the clients of public addresses.
    const areRivalsRefused = trial.judge.lines(BANNED, [trial.third]).length > 0;
    const result = {
      pauseS: Math.max(...seen.map(({ pauseS }) => pauseS)),
      leaderTimeouts: electsAtOnce ? await trial.judge.leaderTimeouts() : undefined,
      ...loss,
      hangs: [
        ...hung.map(({ address, pauseS }) => `a client of ${address} waited for ${pauseS.toFixed(0)} s`),
        ...(wereServed ? [] : [STILL_WAITS]),
        ...(isFit ? [] : [textsOf('not back')[0] ?? 'the cluster or a client did not come back']),
      ],
      panics: ctdb.others(...(areRivalsRefused ? [trial.third] : [])).flatMap(panicsOf),
      missedEvents: ctdb.nodes.flatMap(({ pnn }) =>
        missedEvents(before[pnn], events[pnn], after[pnn]).map((event) => `${event} on node ${pnn}`),
      ),
      stops: textsOf('needless stop'),
      longBans: textsOf('ban of 300 s'),
      errors: [
        ...textsOf('fence failed'),
        ...(fault === 'handover' ? trial.judge.lines(RECOVERED).slice(0, 1) : []),
      ],
      figures: `node ${node.pnn} at ${new Date(fromMs).toISOString()}; ${played.figures}`,
    };
    // A damaged file or a client that hangs would count against the next trial.
    if (isFit && (damage.length > 0 || !wereServed)) await replaceClients(bed);
    return { result, isFit };
  } catch ({ message }) {
    return { result: { failure: message, ...lossOf() }, isFit: false };
  }
}

/**
 * As `measure`, for a fault that lasts, but its `result` has only `pauseS` and `hangs`. It does without witnesses, which need
 * time and processors, and after a cluster's last trial without the node's return. Rejects if a client's file is damaged.
 */
export async function measurePause(bed, { role, fault }, { isLast }) {
  const { ctdb, clients } = bed;
  const trial = await Trial.begin(bed);
  const node = role === 'leader' ? trial.leader : trial.other;
  // A stop and a ban call for the rivals, of which there are none.
  trial.witnesses = await Witnesses.start(ctdb, []);
  await trial.untilReadyToRecover();
  // Out of step with CTDB's timers.
  await delay(Math.random() * 1_000);
  const judge = new Judge(ctdb);
  const fromMs = Date.now();
  await FAULTS[fault](trial, node);
  for (const other of ctdb.others(node)) await judge.awaitLine(RECOVERED, [other], TAKEOVER_MS);
  await untilAddressesMoved(ctdb, node);
  const wereServed = await areServed(bed, HANG_MS);
  const pauseS = Math.max(...clients.saw(fromMs, Date.now()).map((one) => one.pauseS));
  clients.compare();
  const result = { pauseS, hangs: wereServed ? [] : [STILL_WAITS] };
  if (isLast) return { result, isFit: false };

  const bringBack = async () => {
    await trial.end();
    await Trial.begin(bed);
    if (!wereServed) await replaceClients(bed);
    return comesToRest(bed);
  };
  // The pause counts even if the cluster has to be replaced.
  return { result, isFit: await bringBack().catch(() => false) };
}
