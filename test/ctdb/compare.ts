// `npm run compare:ctdb`: runs each fault with our lock and with a lock file, and fails where clients are worse off with ours,
// unless the manual states that price. compare/ has the rows, one trial, the judgment, its exceptions, and the tables.
// With `--alone` it judges nothing, and measures a few rows well enough to be quoted.
import { copyFileSync, readFileSync } from 'node:fs';
import { cpus, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { removeTemporaryDirectory, runChecked, temporaryDirectory } from '../support/processes.ts';
import { ROUNDS, takeTurns, turnsOf } from './compare/alone.ts';
import { EXCEPTIONS } from './compare/exceptions.ts';
import { judge, trialsIn } from './compare/judgment.ts';
import { makeBed, measure, measurePause } from './compare/measure.ts';
import { hashOf, hashOfBed, resultsIn } from './compare/results.ts';
import { ALONE_ROWS, ROWS } from './compare/rows.ts';
import { aloneTableOf, cellOf, mediansOf, tablesOf } from './compare/table.ts';
import { Judge } from './support/judge.ts';
import { CTDB_RELEASES, OUR_BINARY, sendSignal } from './support/node.ts';
import { writeBlock } from './support/pauses-table.ts';

const LOCK_FILE_RESULTS = '.cache/ctdb/lock-file-trials.jsonl';

// With a lock file, CTDB 4.17 can pass a request around without end after a cut. It does so at real-time priority, which starves
// all clusters. 100,000 hops take about 4 s.
const LOOPS = /^High hopcount \d{6}/;
const LOOK_FOR_LOOPS_MS = 2_000;
const MOST_STARVED_TRIALS = 10;

const USAGE = `Usage: [CTDB_HELPER=BINARY] npm run compare:ctdb -- [OPTION]...
  --only REGEX       the rows with such a name, for example 'default leader stall 14'
  --list             prints the names
  --lock ours|fcntl  runs only the trials with our lock, or with the lock file
  --jobs N           so many clusters side by side; 3
  --release NAME     of Debian, for its CTDB: ${CTDB_RELEASES.join(', ')}
  --results FILE     gets each result with our lock; dist/compare.jsonl. A run with the same binary goes on from there
  --again            first forgets this binary's results of the chosen rows; with --lock fcntl, the lock file's
  --minutes N        begins no trial after this time; with 0, it only judges
  --logs DIR         where CTDB's logs are kept
  --write            the tables into the manual, if no row fails
  --alone            instead measures the README's rows and a follower's: one cluster at a time, the locks by turns.
                     It needs a quiet machine, keeps the results of both locks in FILE, and writes a table of its own
  --rounds N         with --alone, so many trials of each row with each lock; ${ROUNDS}
The results with a lock file are kept in ${LOCK_FILE_RESULTS}, and count while CTDB and the bed are the same.`;

function refuse(why) {
  console.error(`${why}\n${USAGE}`);
  process.exit(2);
}

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    list: { type: 'boolean' },
    jobs: { type: 'string', default: '3' },
    release: { type: 'string', default: CTDB_RELEASES[0] },
    results: { type: 'string', default: 'dist/compare.jsonl' },
    again: { type: 'boolean' },
    lock: { type: 'string' },
    minutes: { type: 'string', default: 'Infinity' },
    logs: { type: 'string', default: join(tmpdir(), 'ctdb-compare') },
    write: { type: 'boolean' },
    alone: { type: 'boolean' },
    rounds: { type: 'string', default: String(ROUNDS) },
    help: { type: 'boolean' },
  },
});
const { release } = values;
const allRows = values.alone ? ALONE_ROWS : ROWS;
const rows = allRows.filter(({ name }) => new RegExp(values.only).test(name));
if (values.help || values.list) {
  console.log(values.help ? USAGE : rows.map(({ name }) => name).join('\n'));
  process.exit(0);
}
if (rows.length === 0) refuse(`No row matches ${values.only}`);
for (const name of ['jobs', 'rounds'])
  if (!/^[1-9]\d*$/.test(values[name])) refuse(`--${name} is "${values[name]}", want a number from 1`);
if (!(Number(values.minutes) >= 0)) refuse(`--minutes is "${values.minutes}", want a number`);
if (!CTDB_RELEASES.includes(release)) refuse(`No release is called ${release}`);
if (![undefined, 'ours', 'fcntl'].includes(values.lock))
  refuse(`--lock is "${values.lock}", want ours or fcntl`);
if (values.alone && values.lock !== undefined) refuse('--alone needs both locks');
if (values.write && rows.length < allRows.length) refuse('--write needs all rows');

// A copy, so that a build in the meantime does not change what is measured under this hash.
const directory = await temporaryDirectory('compare');
const binary = join(directory, 'ctdb_etcd_lock');
copyFileSync(OUR_BINARY, binary);
const hash = hashOf(readFileSync(binary));
const version = /\d+\.\d+\.\d+/.exec(await runChecked(binary, ['--version']))[0];

const packages = `--admindir=.cache/ctdb/${release}/var/lib/dpkg`;
const ctdbVersion = await runChecked('dpkg-query', [packages, '--show', '--showformat=${Version}', 'ctdb']);

const isChosen = (one) => one.release === release && rows.some(({ name }) => name === one.row);

const startMs = Date.now();
const say = (text) => console.log(`${Math.round((Date.now() - startMs) / 1_000)} s: ${text}`);
const mayBegin = () => Date.now() - startMs < Number(values.minutes) * 60_000;

async function stop(bed) {
  await bed.ctdb.keepLogs(values.logs);
  await bed[Symbol.asyncDispose]();
}

const methodOf = (command) =>
  `Measured with version ${version} by \`${command}\`: smbd and CTDB ${ctdbVersion.replace(/^\d+:|[+-].*/g, '')} on three nodes with two public addresses each,
on one machine with ${cpus().length} cores.`;

/** Resolves to the exit status. */
async function measureAlone() {
  const rounds = Number(values.rounds);
  const store = resultsIn(values.results, `${hash} alone`);
  if (values.again) store.forget(isChosen);
  const measured = () => store.read().filter((one) => isChosen(one) && one.round <= rounds);
  await takeTurns(turnsOf(rows, rounds, measured()), {
    start: (lock) => makeBed({ profile: 'default', lock, release, binary }),
    stop,
    measure: measurePause,
    mayBegin,
    record: (result) => {
      const { round, row, lock, failure, pauseS, hangs } = result;
      store.add({ ...result, release, load: loadavg()[0] });
      const text = failure ?? [`pause of ${pauseS.toFixed(1)} s`, ...hangs].join('; ');
      say(`round ${round}, ${row}, ${lock}: ${text}`);
    },
  });
  removeTemporaryDirectory(directory);

  const table = aloneTableOf(measured());
  console.log(`\nVersion ${version} (${hash}) on ${release}. ${table}`);
  const lacking = turnsOf(rows, rounds, measured()).flatMap((turn) => turn.rows).length;
  if (lacking > 0)
    console.log(`${lacking} trials are missing: run this again. CTDB's logs are in ${values.logs}`);
  else if (values.write)
    writeBlock(
      'alone',
      `${table}

${methodOf('npm run compare:ctdb -- --alone')} Each figure is the median of ${rounds} trials. One cluster ran at a time, and the locks took turns.
`,
    );
  return lacking > 0 ? 1 : 0;
}
if (values.alone) process.exit(await measureAlone());

const stores = {
  ours: resultsIn(values.results, hash),
  fcntl: resultsIn(LOCK_FILE_RESULTS, hashOfBed(ctdbVersion)),
};
if (values.again) stores[values.lock ?? 'ours'].forget(isChosen);
const results = [...stores.ours.read(), ...stores.fcntl.read()].filter(isChosen);
const locks = values.lock === undefined ? Object.keys(stores) : [values.lock];

function judged(row) {
  const own = results.filter((result) => result.row === row.name);
  return { row, results: trialsIn(own), ...judge(row, own, EXCEPTIONS) };
}

/** The trials under way, each with the promise of its end. Those of one `kind` can share a cluster. */
const running = new Map();

/** The logs of the clusters with a lock file. */
const lockFileLogs = new Map();
let starvedTrials = 0;

/** Kills a cluster that loops, which would else starve later trials too, and marks the trials that it has starved. */
function endLoops() {
  for (const [bed, log] of lockFileLogs) {
    if (log.lines(LOOPS).length === 0) continue;
    // Not `killEverything`: its SIGSTOP would also stop each nsenter that waits for a command of the trial.
    for (const { pid } of bed.ctdb.nodes.flatMap((node) => node.processes())) sendSignal(pid, 'SIGKILL');
    lockFileLogs.delete(bed);
    for (const task of running.keys()) task.isStarved = true;
  }
}
setInterval(endLoops, LOOK_FOR_LOOPS_MS).unref();

/** A guess, in seconds, for sharing out the work. */
const costOf = ({ row }) => 15 + (row.lengthS ?? (row.fault === 'power' ? row.limits.giveUpMs / 1_000 : 5));

/** The longest trial that is wanted and owed on a cluster of this kind, or else of the kind that has the most work for each job. */
function nextTask(isWanted, kind) {
  const owed = rows.map(judged).flatMap(({ row, results: own, trials }) =>
    row.locks
      .filter((lock) => locks.includes(lock) && isWanted(row, lock))
      .flatMap((lock) => {
        const begun = [...own, ...[...running.keys()].filter((task) => task.row === row)];
        const length = trials - begun.filter((one) => one.lock === lock).length;
        return Array.from({ length }, () => ({ row, lock, kind: `${row.profile} ${lock}` }));
      }),
  );
  const kinds = Map.groupBy(owed, (task) => task.kind);
  const workOf = (tasks) =>
    tasks.reduce((sum, task) => sum + costOf(task), 0) /
    (1 + [...running.keys()].filter((task) => task.kind === tasks[0].kind).length);
  const tasks = kinds.get(kind) ?? [...kinds.values()].sort((a, b) => workOf(b) - workOf(a))[0];
  return tasks?.sort((a, b) => costOf(b) - costOf(a))[0];
}

function record({ row, lock, isStarved }, result) {
  const keep = (fields) => {
    const entry = { row: row.name, lock, release, load: loadavg()[0], ...fields };
    results.push(entry);
    stores[lock].add(entry);
  };
  const { failure, pauseS, figures, losses = [], overlapS } = result;
  const isRepeated = isStarved && (starvedTrials += 1) <= MOST_STARVED_TRIALS;
  // The next trial takes the place of one that was starved or not measured. That can excuse a pause, but never a loss.
  if (lock === 'ours' && losses.length > 0 && (isRepeated || failure !== undefined))
    keep({ isOnlyLoss: true, losses, overlapS });
  if (!isRepeated) keep(result);
  say(`${row.name}, ${lock}: ${failure ?? `pause of ${pauseS.toFixed(1)} s; ${figures}`}`);
  if (isRepeated) say(`${row.name}, ${lock}: is run again, because a cluster with a lock file has looped`);
  const { verdict, findings, trials } = judged(row);
  const next = verdict === 'open' ? `goes on to ${trials} trials with each lock` : verdict;
  for (const { condition, text, exception } of findings)
    if (exception === undefined) say(`${row.name} ${next}: ${condition}: ${text}`);
}

async function work(isWanted = () => true) {
  let bed, kind;
  const dispose = async () => {
    const old = bed;
    [bed, kind] = [];
    lockFileLogs.delete(old);
    if (old !== undefined) await stop(old);
  };
  const measured = async (task) => {
    if (task.kind !== kind) await dispose();
    bed ??= await makeBed({ profile: task.row.profile, lock: task.lock, release, binary });
    kind = task.kind;
    if (task.lock === 'fcntl') lockFileLogs.set(bed, new Judge(bed.ctdb));
    return measure(bed, task.row);
  };
  const perform = async (task) => {
    const { result, isFit } = await measured(task).catch(({ message }) => ({ result: { failure: message } }));
    endLoops();
    if (!isFit || task.isStarved) await dispose();
    return result;
  };
  while (mayBegin()) {
    const task = nextTask(isWanted, kind);
    if (task === undefined && running.size === 0) break;
    if (task !== undefined) {
      const ended = perform(task).then((result) => {
        running.delete(task);
        record(task, result);
      });
      running.set(task, ended);
    }
    // A job without a task waits, because the result of another can call for more trials.
    await (running.get(task) ?? Promise.race(running.values()));
  }
  await dispose();
}
await work((row, lock) => row.runsAlone && lock === 'ours');
await Promise.all(Array.from({ length: Number(values.jobs) }, () => work()));
removeTemporaryDirectory(directory);

const all = rows.map(judged);
console.log(
  `\nVersion ${version} (${hash}) on ${release}. The longest pause in seconds, and with a lock file:`,
);
for (const one of all) {
  const repeats = one.trials > 1 ? `, medians of ${one.trials} trials` : '';
  const [oursS, fileS] = mediansOf(one.results);
  const ratio = one.row.electsAtOnce && oursS / fileS > 0 ? `, ratio ${(oursS / fileS).toFixed(2)}` : '';
  console.log(`${one.verdict.padEnd(6)} ${one.row.name}: ${cellOf(one)}${ratio}${repeats}`);
  for (const { condition, text, exception } of one.findings)
    console.log(`         ${condition}${exception === undefined ? '' : ` (case ${exception})`}: ${text}`);
}
const count = (verdict) => all.filter((one) => one.verdict === verdict).length;
console.log(`${count('passed')} passed, ${count('failed')} failed, ${count('open')} lack trials`);
if (count('failed') > 0) console.log(`CTDB's logs are in ${values.logs}`);
if (count('passed') < all.length) process.exit(1);

if (values.write) {
  writeBlock(
    'failover',
    `${tablesOf(all)}

${methodOf('npm run compare:ctdb')} Most figures are single measurements beside another cluster, which lengthens short pauses.
`,
  );
}
