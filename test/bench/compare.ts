// Compares the packed helper with Samba's helper in Python: how long each takes, and what it occupies while it holds.
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, release } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { releaseThatTakes } from '../support/etcd-programs.ts';
import { ctdbEnvironment, MutexParent } from '../support/mutex-parent.ts';
import { childrenOf } from '../support/processes.ts';

const HELP = `Usage: npm run bench -- [OPTIONS]
  --rounds N       attempts of each on a free lock, and on one that is held (15)
  --hold SECONDS   how long they hold side by side (120)
  --previous FILE  another build of the helper, to be measured beside this one
  --publish        write docs/benchmarks.md
`;
const { values } = parseArgs({
  options: {
    root: { type: 'string', default: '' },
    rounds: { type: 'string', default: '15' },
    hold: { type: 'string', default: '120' },
    previous: { type: 'string' },
    publish: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  process.stdout.write(HELP);
  process.exit(0);
}
const [rounds, holdS] = [Number(values.rounds), Number(values.hold)];

// A holder that has just answered still starts its watchdog and opens its watch.
const SETTLE_MS = 300;
// Memory is looked at when the start is over.
const EARLY_MS = 10_000;

const DIST = fileURLToPath(new URL('../../dist/', import.meta.url));
const PAGE = fileURLToPath(new URL('../../docs/benchmarks.md', import.meta.url));

/** A helper with an etcd of its own. The locks `free` and `held` lie in two directories. */
async function makeContestant(title, program, settings) {
  // The helper in Python speaks API v2 only, which etcd 3.4 has.
  const etcd = await EtcdCluster.start({
    release: releaseThatTakes('--enable-v2'),
    args: ['--enable-v2'],
    onDisk: true,
  });
  const { address, clientPort } = etcd.member(0);
  const run = async (lock, wanted) => {
    const base = `/shared/${etcd.member(0).clientPort}-${lock}`;
    const lines = [`host = ${address}`, `port = ${clientPort}`, `locks_dir = _${lock}`, ...settings];
    mkdirSync(join(values.root, base), { recursive: true });
    writeFileSync(join(values.root, base, 'etcd'), `${lines.join('\n')}\n`);
    const env = ctdbEnvironment(base);
    env.PATH = `/shared/bin:${env.PATH}`;
    const helper = await parent.run({ program, env, root: values.root, autoTerm: wanted !== '0' });
    const answer = await helper.answer(30_000);
    if (answer !== wanted) throw new Error(`${title} answers "${answer}", want ${wanted}: ${helper.stderr}`);
    return helper;
  };
  return { title, etcd, run, figures: { free: [], held: [], memory: [], processor: [] } };
}

const tookMs = (helper) => helper.answeredAtMs - helper.startedAtMs;

/** One attempt of each in turn, and again; each round starts with another one. The first brings the programs into memory. */
async function inTurns(contestants, attempt) {
  for (let round = 0; round <= rounds; round += 1) {
    for (const index of contestants.keys())
      await attempt(contestants[(index + round) % contestants.length], round > 0);
  }
}

/** Memory that the process shares with no other, in MB. */
function privateDirtyMb(pid) {
  const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  return (Number(/^Private_Dirty: +(\d+) kB$/m.exec(rollup)?.[1]) * 1024) / 1e6;
}

/** Milliseconds on a processor, of the process and its children. */
function processorMs(pid) {
  let sum = 0;
  for (const member of [pid, ...childrenOf(pid)])
    for (const thread of readdirSync(`/proc/${member}/task`))
      sum += Number(readFileSync(`/proc/${member}/task/${thread}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
  return sum;
}

async function measure(contestants) {
  await inTurns(contestants, async ({ run, figures }, counts) => {
    const helper = await run('free', '0');
    await delay(SETTLE_MS);
    await helper.release(30_000);
    if (counts) figures.free.push(tookMs(helper));
  });
  const holders = await Promise.all(contestants.map(({ run }) => run('held', '0')));
  await inTurns(contestants, async ({ run, figures }, counts) => {
    const helper = await run('held', '1');
    await helper.exited(30_000);
    if (counts) figures.held.push(tookMs(helper));
  });
  await delay(EARLY_MS);
  const before = holders.map(({ pid }) => processorMs(pid));
  await delay(holdS * 1_000);
  for (const [index, { figures }] of contestants.entries()) {
    const { pid } = holders[index];
    figures.processor.push(((processorMs(pid) - before[index]) / holdS) * 60);
    figures.memory.push(privateDirtyMb(pid));
    await holders[index].release(30_000);
  }
}

const sorted = (numbers) => [...numbers].sort((a, b) => a - b);
const medianOf = (numbers) => sorted(numbers)[Math.floor(numbers.length / 2)];

const ROWS = [
  ['time to acquire a free lock', 'free', 'ms'],
  ['time to report contention', 'held', 'ms'],
  ['private memory while holding (Private_Dirty)', 'memory', 'MB'],
  ['processor time for a minute of holding, with the watchdog', 'processor', 'ms'],
];

/** A column for each contestant, and for each but the last its ratio to the last. */
function tableOf(contestants) {
  const reference = contestants.at(-1);
  const others = contestants.slice(0, -1);
  const rows = ROWS.map(([name, key, unit]) => [
    name,
    ...contestants.map(({ figures }) => `${medianOf(figures[key]).toFixed(unit === 'MB' ? 1 : 0)} ${unit}`),
    ...others.map(
      ({ figures }) => `${(medianOf(figures[key]) / medianOf(reference.figures[key])).toFixed(2)}×`,
    ),
  ]);
  const heads = [
    '',
    ...contestants.map(({ title }) => title),
    ...others.map(({ title }) => `ratio, ${title}`),
  ];
  return [heads, heads.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

const loadBefore = loadavg()[0];
const copy = join(DIST, 'previous');
await using parent = MutexParent.start();
const contestants = [
  await makeContestant('this helper', '/shared/dist/ctdb_etcd_lock', ['netbios_name = BENCH']),
];
if (values.previous !== undefined) {
  copyFileSync(values.previous, copy);
  contestants.push(await makeContestant('earlier build', '/shared/dist/previous', ['netbios_name = BENCH']));
}
contestants.push(await makeContestant('Python helper', '/usr/libexec/ctdb/ctdb_etcd_lock', []));
try {
  await measure(contestants);
} finally {
  for (const { etcd } of contestants) await etcd.stop();
  rmSync(copy, { force: true });
}

const page = `# Benchmarks

\`npm run bench -- --publish\` wrote this page. It needs root on Debian 12, and takes less than five minutes.

${tableOf(contestants)}

Medians of ${rounds} attempts, made in turns, and of one holder over ${holdS} s. ${new Date().toISOString().slice(0, 10)}, ${cpus().length} × ${cpus()[0].model.trim()}, Linux ${release()}, load
${loadBefore.toFixed(1)} before. Compare the ratios: the other figures differ from machine to machine.

Each helper runs in the same root of Debian 12, with the environment that CTDB gives, under a parent that acts as CTDB does.
Each has one member of etcd 3.4 for itself, with API v2, which the Python helper needs. That helper is the one of Debian's package \`ctdb\`,
with the packages that it recommends. A variable whose name begins with \`NODE_\` or \`UV_\` makes this helper start twice, so none is set.
Not included: under a real CTDB, a holder also has three shells, for the fence and the probes, and runs CTDB’s tool every 3 s.
`;
process.stdout.write(page);
if (values.publish) writeFileSync(PAGE, page);
