// `npm run compare:ctdb`: runs each fault with our lock and with a lock file, and fails where clients are worse off with ours,
// unless the manual states that price. compare/ has the rows, one trial, the judgment, its exceptions, and the tables.
import { createHash } from 'node:crypto';
import { appendFileSync, copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { removeTemporaryDirectory, runChecked, temporaryDirectory } from '../support/processes.ts';
import { EXCEPTIONS, KNOWN_FAILURES } from './compare/exceptions.ts';
import { judge } from './compare/judgment.ts';
import { makeBed, measure } from './compare/measure.ts';
import { ROWS } from './compare/rows.ts';
import { cellOf, tablesOf } from './compare/table.ts';
import { CTDB_RELEASES, OUR_BINARY } from './support/node.ts';
import { writeBlock } from './support/pauses-table.ts';

const USAGE = `Usage: [CTDB_HELPER=BINARY] npm run compare:ctdb -- [OPTION]...
  --only REGEX       the rows with such a name, for example 'default leader stall 14'
  --list             prints the names
  --jobs N           so many clusters side by side; 3. Rows with a ratio run first, on one
  --release NAME     of Debian, for its CTDB: ${CTDB_RELEASES.join(', ')}
  --results FILE     gets each result as it comes; dist/compare.jsonl. A run with the same binary goes on from there
  --again            first forgets this binary's results of the chosen rows
  --reuse-lock-file  also takes the results with a lock file from the runs of other binaries
  --minutes N        begins no trial after this time; with 0, it only judges
  --logs DIR         where CTDB's logs are kept
  --write            the tables into the manual, if no row fails`;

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
    'reuse-lock-file': { type: 'boolean' },
    minutes: { type: 'string', default: 'Infinity' },
    logs: { type: 'string', default: join(tmpdir(), 'ctdb-compare') },
    write: { type: 'boolean' },
    help: { type: 'boolean' },
  },
});
const { release } = values;
const rows = ROWS.filter(({ name }) => new RegExp(values.only).test(name));
if (values.help || values.list) {
  console.log(values.help ? USAGE : rows.map(({ name }) => name).join('\n'));
  process.exit(0);
}
if (rows.length === 0) refuse(`No row matches ${values.only}`);
if (!/^[1-9]\d*$/.test(values.jobs)) refuse(`--jobs is "${values.jobs}", want a number from 1`);
if (!(Number(values.minutes) >= 0)) refuse(`--minutes is "${values.minutes}", want a number`);
if (!CTDB_RELEASES.includes(release)) refuse(`No release is called ${release}`);
if (values.write && rows.length < ROWS.length) refuse('--write needs all rows');

// A copy, so that a build in the meantime does not change what is measured under this hash.
const directory = await temporaryDirectory('compare');
const binary = join(directory, 'ctdb_etcd_lock');
copyFileSync(OUR_BINARY, binary);
const hash = createHash('sha256').update(readFileSync(binary)).digest('hex').slice(0, 16);
const version = /\d+\.\d+\.\d+/.exec(await runChecked(binary, ['--version']))[0];

/** The earlier results that count. A trial that could not be measured is tried again. */
function readResults() {
  mkdirSync(dirname(values.results), { recursive: true });
  const lines = existsSync(values.results) ? readFileSync(values.results, 'utf8').split('\n') : [];
  let all = lines.filter(Boolean).map((line) => JSON.parse(line));
  const isChosen = (one) => one.release === release && rows.some(({ name }) => name === one.row);
  if (values.again) {
    all = all.filter((one) => !(isChosen(one) && one.hash === hash));
    writeFileSync(values.results, all.map((one) => `${JSON.stringify(one)}\n`).join(''));
  }
  const counts = (one) => one.hash === hash || (values['reuse-lock-file'] && one.lock === 'fcntl');
  return all.filter((one) => isChosen(one) && counts(one) && one.failure === undefined);
}

const results = readResults();
const startMs = Date.now();
const say = (text) => console.log(`${Math.round((Date.now() - startMs) / 1_000)} s: ${text}`);

function judged(row) {
  const own = results.filter((result) => result.row === row.name);
  return { row, results: own, ...judge(row, own, EXCEPTIONS, KNOWN_FAILURES) };
}

/** The trials under way, each with the promise of its end. Those of one `kind` can share a cluster. */
const running = new Map();

/** A guess, in seconds, for sharing out the work. */
const costOf = ({ row }) => 15 + (row.lengthS ?? (row.fault === 'power' ? row.limits.giveUpMs / 1_000 : 5));

/** The longest trial that these rows owe on a cluster of this kind, or else of the kind that has the most work for each job. */
function nextTask(chosen, kind) {
  const owed = chosen.map(judged).flatMap(({ row, results: own, trials }) =>
    row.locks.flatMap((lock) => {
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

function record({ row, lock }, result) {
  const entry = {
    row: row.name,
    lock,
    release,
    hash,
    jobs: Number(values.jobs),
    load: loadavg()[0],
    ...result,
  };
  results.push(entry);
  appendFileSync(values.results, `${JSON.stringify(entry)}\n`);
  say(
    `${row.name}, ${lock}: ${result.failure ?? `pause of ${result.pauseS.toFixed(1)} s; ${result.figures}`}`,
  );
  const { verdict, findings, trials } = judged(row);
  const next = verdict === 'open' ? `goes on to ${trials} trials with each lock` : verdict;
  for (const { condition, text, exception } of findings)
    if (exception === undefined) say(`${row.name} ${next}: ${condition}: ${text}`);
}

async function work(chosen) {
  let bed, kind;
  const dispose = async () => {
    const old = bed;
    [bed, kind] = [];
    await old?.ctdb.keepLogs(values.logs);
    await old?.[Symbol.asyncDispose]();
  };
  const perform = async (task) => {
    try {
      if (task.kind !== kind) await dispose();
      bed ??= await makeBed({ profile: task.row.profile, lock: task.lock, release, binary });
      kind = task.kind;
      const { result, isFit } = await measure(bed, task.row);
      if (!isFit) await dispose();
      return result;
    } catch (error) {
      await dispose();
      return { failure: error.message };
    }
  };
  while (Date.now() - startMs < Number(values.minutes) * 60_000) {
    const task = nextTask(chosen, kind);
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
// Our pause in these rows is work for the processor, and that with a lock file is a timer. So other clusters distort the ratio.
await work(rows.filter(({ ratio }) => ratio !== undefined));
await Promise.all(Array.from({ length: Number(values.jobs) }, () => work(rows)));
removeTemporaryDirectory(directory);

const all = rows.map(judged);
console.log(
  `\nVersion ${version} (${hash}) on ${release}. The longest pause in seconds, and with a lock file:`,
);
for (const one of all) {
  const repeats = one.trials > 1 ? `, medians of ${one.trials} trials` : '';
  console.log(`${one.verdict.padEnd(6)} ${one.row.name}: ${cellOf(one)}${repeats}`);
  for (const { condition, text, exception } of one.findings)
    console.log(`         ${condition}${exception === undefined ? '' : ` (case ${exception})`}: ${text}`);
}
const count = (verdict) => all.filter((one) => one.verdict === verdict).length;
console.log(
  `${count('passed')} passed, ${count('known')} known failures, ${count('failed')} failed, ${count('open')} lack trials`,
);
if (count('failed') > 0) console.log(`CTDB's logs are in ${values.logs}`);
if (count('passed') + count('known') < all.length) process.exit(1);

if (values.write) {
  const asked = [
    `--admindir=.cache/ctdb/${release}/var/lib/dpkg`,
    '--show',
    '--showformat=${Version}',
    'ctdb',
  ];
  const ctdbVersion = (await runChecked('dpkg-query', asked)).replace(/^\d+:|[+-].*/g, '');
  const [loads, jobs] = ['load', 'jobs'].map((field) => results.map((result) => result[field]));
  writeBlock(
    'failover',
    `${tablesOf(all)}

Measured with version ${version} by \`npm run compare:ctdb\`: smbd and CTDB ${ctdbVersion} on three nodes with two public addresses each,
up to ${Math.max(...jobs)} clusters at a time on ${cpus().length} cores, at a load of ${Math.min(...loads).toFixed(1)} to ${Math.max(...loads).toFixed(1)}. A figure is one trial. Rows with a ratio, which run alone, and rows whose
first pause was over 5 s longer than with the lock file, have the median of 3 to 7.
`,
  );
}
