// Compares the packed helper with Samba's Python helper under real CTDB: how long each takes, and what it costs at rest.
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, release } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startEtcdWithV2 } from '../ctdb/support/bed.ts';
import { CtdbCluster, HELPER } from '../ctdb/support/cluster.ts';
import { costAtRest } from '../ctdb/support/cost.ts';
import { OUR_BINARY } from '../ctdb/support/node.ts';
import { PREVIOUS } from '../support/previous-release.ts';
import { runChecked } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';

const HELP = `Usage: [CTDB_HELPER=FILE] npm run bench -- [OPTIONS]
  --rounds N      elections with each helper (9)
  --hold SECONDS  how long the clusters rest side by side (120)
  --publish       write docs/design/benchmarks.md
  --previous      only the times, and beside the previous release instead
  CTDB_HELPER     another build of this helper
`;
const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '9' },
    hold: { type: 'string', default: '120' },
    publish: { type: 'boolean', default: false },
    previous: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const [rounds, holdS] = [Number(values.rounds), Number(values.hold)];
if (values.help || !(Number.isInteger(rounds) && rounds > 0 && holdS > 0)) {
  process.stdout.write(HELP);
  process.exit(values.help ? 0 : 2);
}

const PAGE = new URL('../../docs/design/benchmarks.md', import.meta.url);

// The garbage of a process's start is not its cost at rest. V8 collects it 30 to 40 s later.
const SETTLE_MS = 50_000;

// The Python helper leaves a key behind after contention. Until that expires, after 9 s, no successor gets the lock.
const GHOST_MS = 10_000;

// The event scripts of the last recovery have ended by then.
const BETWEEN_ELECTIONS_MS = 1_000;

// CTDB logs how long a helper took if that exceeds RecLockLatencyMs. It would wait 10 s between two recoveries.
const TIMED = { RecLockLatencyMs: 1, RerecoveryTimeout: 0 };
const ACQUIRED = /^High RECLOCK latency ([\d.]+)s for operation recd reclock/;
const CONTENDED =
  /^High RECLOCK latency ([\d.]+)s for operation daemon reclock|Time out getting recovery lock/;
// On an overloaded machine ctdbd stops waiting for its helper after this long, and logs no latency.
const CHECK_LIMIT_S = 5;

/** Ours comes first. `release` names a root in .cache/ctdb. */
const HELPERS = [
  { title: 'ctdb_etcd_lock', lock: 'ours', release: 'bookworm' },
  { title: 'Python, recommended', lock: 'python', release: 'bookworm-recommended' },
  { title: 'Python, minimal', lock: 'python', release: 'bookworm' },
];

/** Runs `measure` with one cluster for each helper. They share etcd, each with a lock of its own. */
async function withClusters(etcd, options, measure) {
  await using stack = new AsyncDisposableStack();
  const start = async ({ lock, release }, index) => {
    const settings = { netbios_name: 'FILES', locks_dir: `_bench${options.nodes}_${index}` };
    return stack.use(await CtdbCluster.start({ ...options, lock, release, etcd, settings }));
  };
  return await measure(await Promise.all(HELPERS.map(start)));
}

/** The holder exits, so the recovery daemon takes the lock again. Then ctdbd checks it with a second helper. */
async function timeElection(cluster) {
  const [node] = cluster.nodes;
  const from = node.log.end;
  process.kill((await waitFor('a helper holds the lock', () => node.holder())).pid, 'SIGTERM');
  const tookMs = async (line) =>
    (line.exec((await node.log.awaitLine(line, from)).text)[1] ?? CHECK_LIMIT_S) * 1_000;
  const times = { acquireMs: await tookMs(ACQUIRED), contendMs: await tookMs(CONTENDED) };
  await cluster.allOk();
  return times;
}

const medianOf = (numbers) => numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];

const mediansOf = (times) => ({
  acquireMs: medianOf(times.map(({ acquireMs }) => acquireMs)),
  contendMs: medianOf(times.map(({ contendMs }) => contendMs)),
});

/** In turns, so that a change of the machine's load hits all alike. */
async function timeElections(clusters) {
  const elections = clusters.map(() => []);
  for (let round = 0; round < rounds; round += 1) {
    await delay(GHOST_MS);
    for (const [index, cluster] of clusters.entries()) elections[index].push(await timeElection(cluster));
  }
  return elections.map(mediansOf);
}

/** This release and the previous one take turns on one node, where the program is a mount point. */
async function timeReleases(etcd) {
  const programs = [OUR_BINARY, await PREVIOUS.build()];
  const settings = { netbios_name: 'FILES' };
  await using cluster = await CtdbCluster.start({ nodes: 1, tunables: TIMED, etcd, settings });
  for (const [index, program] of programs.entries()) copyFileSync(program, join(cluster.shared, `${index}`));
  const elections = programs.map(() => []);
  for (let round = 0; round < rounds; round += 1)
    for (const index of programs.keys()) {
      assert.equal((await cluster.node(0).run('mount', ['--bind', `/shared/${index}`, HELPER])).status, 0);
      await delay(BETWEEN_ELECTIONS_MS);
      elections[index].push(await timeElection(cluster));
    }
  return elections.map(mediansOf);
}

async function measureRest(clusters) {
  await delay(SETTLE_MS);
  const leaders = await Promise.all(clusters.map((cluster) => cluster.allOk()));
  const holders = () => leaders.map((leader) => leader.holder().pid);
  const before = holders();
  const costs = await Promise.all(
    clusters.map((cluster, index) => costAtRest([leaders[index], cluster.others(leaders[index])[0]], holdS)),
  );
  assert.deepEqual(holders(), before, 'an election has disturbed the rest');
  return costs.map(([leader, follower]) => ({ leader, follower }));
}

const ROWS = [
  ['time to acquire a free lock', 'ms', ({ acquireMs }) => acquireMs],
  ['time to report contention', 'ms', ({ contendMs }) => contendMs],
  ['private memory, leader', 'MB', ({ leader }) => leader.privateMb],
  ['private memory, each other node', 'MB', ({ follower }) => follower.privateMb],
  ['processor time a minute, leader', 'ms', ({ leader }) => leader.processorMsPerMinute],
  ['processor time a minute, each other node', 'ms', ({ follower }) => follower.processorMsPerMinute],
];

/** @param figures those of each of `HELPERS` */
function tableOf(figures, version) {
  const heads = [
    `version ${version}`,
    HELPERS[0].title,
    ...HELPERS.slice(1).flatMap(({ title }) => [title, 'ratio']),
  ];
  const rows = ROWS.map(([name, unit, figureOf]) => {
    const [ours, ...others] = figures.map(figureOf);
    const text = (figure) => `${figure.toFixed(unit === 'MB' ? 1 : 0)} ${unit}`;
    const cells = (other) => (other === 0 ? ['none', '–'] : [text(other), `${(ours / other).toFixed(2)}×`]);
    return [name, text(ours), ...others.flatMap(cells)];
  });
  return [heads, heads.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

const loadBefore = loadavg()[0];
const versionIn = (text) => /\d+\.\d+\.\d+/.exec(text)[0];
const version = versionIn(await runChecked(OUR_BINARY, ['--version']));
await using etcd = await startEtcdWithV2();
if (values.previous) {
  const [ours, previous] = await timeReleases(etcd);
  for (const [name, , msOf] of ROWS.slice(0, 2)) {
    const times = `${msOf(ours).toFixed()} ms, with ${PREVIOUS.version} ${msOf(previous).toFixed()} ms`;
    console.log(`${name}: ${times}: ${(msOf(ours) / msOf(previous)).toFixed(2)}×`);
  }
  await etcd.stop();
  process.exit();
}
let ctdbVersion;
const times = await withClusters(etcd, { nodes: 1, tunables: TIMED }, async (clusters) => {
  ctdbVersion = versionIn(await clusters[0].node(0).ctdb('version'));
  return timeElections(clusters);
});
const costs = await withClusters(etcd, { nodes: 3 }, measureRest);
for (const [role, { processes }] of Object.entries(costs[0]))
  for (const { title, privateMb } of processes)
    console.error(`${role}: ${title}, ${privateMb.toFixed(1)} MB`);

const figures = HELPERS.map((_, index) => ({ ...times[index], ...costs[index] }));
const page = `# Benchmarks

This helper and Samba's Python helper, side by side under CTDB ${ctdbVersion} on Debian 12. A ratio is our figure divided by
Python's, so below 1 is better. Compare the ratios: the other figures differ from machine to machine.

${tableOf(figures, version)}

- *Python, recommended* has the packages that Debian recommends for its libraries, as \`apt-get\` installs them by default.
  *Python, minimal* has none of them, and starts faster.
- *Times* are CTDB's own, from the start of a helper to its answer: medians of ${rounds} elections in a cluster of one node.
- *Memory* (\`Private_Dirty\`) and *processor time* are those of three nodes at rest, over ${holdS} s. They count all our
  processes: holder, watchdog, fence and shells. The Python helper runs only on the leader, and does not fence.
- All clusters share one etcd with three members, without TLS. This helper has its \`netbios_name\`; the Python helper
  always asks \`testparm\`.

\`npm run bench -- --publish\` wrote this page on ${new Date().toISOString().slice(0, 10)}: ${cpus().length} × ${cpus()[0].model.trim()}, Linux ${release()}, load ${loadBefore.toFixed(1)} before.
It needs root, and about six minutes. [What users notice](../reference/pauses.md) has the pauses that clients see.
`;
process.stdout.write(page);
if (values.publish) writeFileSync(PAGE, page);
