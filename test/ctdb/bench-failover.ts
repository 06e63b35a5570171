// `npm run bench:ctdb -- failover`: how long clients wait after an event on the leader, beside a lock file in the same run.
// Witnesses on the node that is hit show whether the speed costs a record.
import assert from 'node:assert/strict';
import { cpus, loadavg } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { runChecked } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { Bed, optionsOf } from './support/bed.ts';
import { HELPER } from './support/cluster.ts';
import { GIVEN_UP, RECOVERED } from './support/log.ts';
import { OUR_BINARY, sendSignal } from './support/node.ts';
import { median, range, table, writeBlock } from './support/pauses-table.ts';
import { Trial } from './support/trial.ts';

const restart = (trial, node) =>
  trial.defer(async () => {
    await waitFor('nothing of CTDB is left', () => node.processes().length === 0, { withinMs: 90_000 });
    await node.startCtdb();
  });

const command = (words, undo) => (trial, node) => {
  trial.defer(() => node.ctdb(undo));
  return node.ctdb(...words);
};

const cutFor =
  (seconds) =>
  async ({ network }, node) => {
    await network.cut(node, 'nodes', 'etcd');
    await delay(seconds * 1_000);
    await network.heal();
  };

const powerOff = (trial, node) => trial.powerOff(node);
const GIVEN_UP_ROW = '… of that, after CTDB has given the node up';

/**
 * `fault` hits the leader, or the `role`; what it resolves to is the figure of the row `more`. `lastsS` is a guess of a whole
 * trial, for sharing out the work. A node that `stays` has to serve on. Only a row with `isCompared` is also tried with the lock file.
 */
const ROWS = {
  handover: {
    title: '`handover`',
    more: '… and the command takes',
    lastsS: 10,
    stays: true,
    fault: async (trial) => {
      const fromMs = Date.now();
      const { status, stderr } = await trial.other.run(HELPER, ['handover'], 30_000);
      assert.equal(status, 0, stderr);
      return (Date.now() - fromMs) / 1_000;
    },
  },
  shutdown: {
    title: '`ctdb shutdown`',
    lastsS: 28,
    isCompared: true,
    fault: (trial, node) => {
      restart(trial, node);
      return node.ctdb('shutdown');
    },
  },
  stop: { title: '`ctdb stop`', lastsS: 20, fault: command(['stop'], 'continue') },
  ban: { title: '`ctdb ban`', lastsS: 20, fault: command(['ban', '600'], 'unban') },
  kill: {
    title: 'ctdbd is killed',
    lastsS: 28,
    isCompared: true,
    fault: (trial, node) => {
      restart(trial, node);
      sendSignal(node.ctdbd().pid, 'SIGKILL');
    },
  },
  fault: { title: 'the network is gone for 10 s', lastsS: 28, stays: true, fault: cutFor(10) },
  power: { title: 'power loss', more: GIVEN_UP_ROW, lastsS: 58, isCompared: true, fault: powerOff },
  'power-fast': {
    title: 'power loss, fast profile',
    more: GIVEN_UP_ROW,
    profile: 'fast',
    lastsS: 38,
    isCompared: true,
    fault: powerOff,
  },
  'fault-fast': {
    title: 'the network is gone for 2 s, fast profile',
    profile: 'fast',
    lastsS: 14,
    stays: true,
    fault: cutFor(2),
  },
  return: {
    title: 'another node returns from a pause, fast profile',
    profile: 'fast',
    lastsS: 26,
    role: 'other',
    countsReturn: true,
    fault: async (trial, node) => {
      for (const running of node.processes()) trial.hang(running);
      trial.defer(() => node.cable.mend());
      await node.cable.cut();
    },
  },
};

const { values } = parseArgs({
  args: process.argv.slice(3),
  options: {
    rows: { type: 'string', default: Object.keys(ROWS).join() },
    kinds: { type: 'string', default: 'ours,fcntl' },
    trials: { type: 'string', default: '3' },
    jobs: { type: 'string', default: '3' },
    write: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const [names, kinds] = [values.rows.split(','), values.kinds.split(',')];
const isKnown =
  names.every((name) => Object.hasOwn(ROWS, name)) &&
  kinds.every((kind) => ['ours', 'fcntl'].includes(kind)) &&
  [values.trials, values.jobs].every((count) => /^[1-9]\d*$/.test(count));
if (values.help || !isKnown) {
  console.log(`Usage: npm run bench:ctdb -- failover [OPTION]...
  --rows LIST    of ${Object.keys(ROWS).join(', ')}
  --kinds LIST   of ours, fcntl
  --trials N     of each row; 3
  --jobs N       so many clusters side by side; 3
  --write        the table into docs/reference/pauses.md

The run fails when our lock loses a record, lets a file be granted twice, or stops a node without need. Losses
at the return from a pause are only reported.`);
  process.exit(values.help ? 0 : 2);
}

/** Resolves when no client has paused for 1 s in 1.5 s that lie wholly after the call: a pause may just have begun. */
function untilServed(clients) {
  const earliestMs = Date.now() + 1_500;
  const isServed = () =>
    Date.now() > earliestMs && clients.saw(Date.now() - 1_500, Date.now()).every(({ pauseS }) => pauseS < 1);
  return waitFor('all clients write again', isServed, { withinMs: 120_000, everyMs: 250 });
}

/** The pause ends before the node comes back, whose recovery is another event. */
async function measure(bed, row) {
  const { clients } = bed;
  const trial = await Trial.begin(bed);
  const node = trial[row.role ?? 'leader'];
  let fromMs, toMs, moreS;
  await untilServed(clients);
  const { figures, faults } = await trial.play({
    lost: row.stays ? [] : [node],
    plans: trial.plansOf(node, trial.third),
    fault: async () => {
      // Out of step with CTDB's timers.
      await delay(Math.random() * 1_000);
      fromMs = Date.now();
      moreS = await row.fault(trial, node);
    },
    lasts: async () => {
      if (!row.stays) {
        await trial.witnesses.until('the rivals write', ({ rival }) => rival.records.length >= 10, 90_000);
        const hosted = () => Promise.all(trial.ctdb.others(node).map((one) => one.publicAddresses()));
        const haveMoved = async () => new Set((await hosted()).flat()).size === trial.ctdb.nodes.length;
        await waitFor('the addresses have moved', haveMoved, { withinMs: 90_000, everyMs: 500 });
      }
      await untilServed(clients);
      toMs = Date.now();
    },
  });
  assert.ok(toMs !== undefined, JSON.stringify(faults));
  if (row.countsReturn) {
    await untilServed(clients);
    [fromMs, toMs] = [toMs, Date.now()];
  }
  clients.compare();
  const [longest] = clients.saw(fromMs, toMs).sort((a, b) => b.pauseS - a.pauseS);
  const logged = (pattern) =>
    trial.ctdb.others(node).flatMap((one) => one.log.grep(pattern, trial.judge.since(one)));
  if (row.more === GIVEN_UP_ROW) {
    const times = logged(GIVEN_UP).flatMap(({ atMs }) => (atMs < longest.endMs ? atMs : []));
    moreS = times.length === 0 ? undefined : (longest.endMs - Math.max(...times)) / 1_000;
  }
  if (row === ROWS.handover && logged(RECOVERED).some(({ atMs }) => atMs > fromMs))
    faults.push({ kind: 'recovery', text: 'without need' });
  return { pauseS: longest.pauseS, moreS: row.more && moreS, figures, faults };
}

// Trials that can share a cluster stand together, and each job gets an equally long stretch of them.
const tasks = kinds.flatMap((kind) =>
  names
    .filter((name) => kind === 'ours' || ROWS[name].isCompared)
    .flatMap((name) =>
      Array(Number(values.trials)).fill({ name, kind, profile: ROWS[name].profile ?? 'default' }),
    ),
);
const lastsS = (some) => some.reduce((sum, { name }) => sum + ROWS[name].lastsS, 0);
const stretches = Map.groupBy(tasks, (_, index) =>
  Math.floor((lastsS(tasks.slice(0, index)) / lastsS(tasks)) * Number(values.jobs)),
);

const results = [];
const startMs = Date.now();

async function work(stretch) {
  for (const group of Map.groupBy(stretch, ({ kind, profile }) => `${kind} ${profile}`).values()) {
    let bed;
    for (const { name, kind, profile } of group) {
      const title = () => `${Math.round((Date.now() - startMs) / 1_000)} s: ${name}, ${kind}`;
      try {
        const options = { lock: kind, lockArguments: '--name FSCLUSTER', files: true };
        bed ??= await Bed.make({ ...optionsOf(profile), ...options });
        const { figures, faults, ...times } = await measure(bed, ROWS[name]);
        results.push({ name, kind, load: loadavg()[0], ...times });
        console.log(`${title()}: pause of ${times.pauseS.toFixed(1)} s; ${figures}`);
        for (const fault of faults) console.log(`  ${fault.kind.toUpperCase()}: ${fault.text}`);
        // A machine that wakes serves until its fence has noticed ("What remains" in docs/limits.md).
        const isExcused = (fault) => ROWS[name].countsReturn && /granted twice|records lost/.test(fault.kind);
        if (kind === 'ours' && !faults.every(isExcused)) process.exitCode = 1;
      } catch (error) {
        console.log(`${title()}: NOT MEASURED`, error);
        process.exitCode = 1;
        await bed?.[Symbol.asyncDispose]();
        bed = undefined;
      }
    }
    await bed?.[Symbol.asyncDispose]();
  }
}
await Promise.all([...stretches.values()].map(work));

function lineOf(title, name, figure) {
  const [ours, file] = ['ours', 'fcntl'].map((kind) =>
    results.flatMap((one) => (one.name === name && one.kind === kind ? (one[figure] ?? []) : [])),
  );
  const ratio = ours.length > 0 && file.length > 0 ? (median(ours) / median(file)).toFixed(2) : '–';
  return [title, ...[ours, file].map((times) => (times.length > 0 ? range(times) : '–')), ratio];
}

const lines = names.flatMap((name) => {
  const { title, more } = ROWS[name];
  return [lineOf(title, name, 'pauseS'), ...(more ? [lineOf(more, name, 'moreS')] : [])];
});
const version = /\d+\.\d+\.\d+/.exec(await runChecked(OUR_BINARY, ['--version']))[0];
const loads = results.map(({ load }) => load);
const text = `${table(['event', 'ctdb_etcd_lock', 'lock file (fcntl)', 'ratio of the medians'], lines)}

Measured with version ${version} by \`npm run bench:ctdb -- failover\`: ${values.trials === '1' ? 'one trial' : `the shortest and the longest of ${values.trials} trials`}, with smbd
and CTDB 4.17 on three nodes, ${stretches.size === 1 ? '' : `${stretches.size} clusters at a time `}on ${cpus().length} cores, at a load of ${Math.min(...loads).toFixed(1)} to ${Math.max(...loads).toFixed(1)}.
`;
console.log(`\n${text}`);
if (values.write && results.length === tasks.length) writeBlock('failover', text);
else if (values.write) console.log('Not written, because trials are missing');
