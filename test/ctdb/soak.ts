import { readdirSync, readFileSync } from 'node:fs';
import { copyFile, mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { setTimeout as delay } from 'node:timers/promises';
import { claimsOf, pauses } from './support/claims.ts';
import { canMeet, EVENTS, together } from './support/events.ts';
import { FENCED, PARTITIONS } from './support/partition.ts';
import { Scene } from './support/scene.ts';

// Lets random things happen to a CTDB cluster and its etcd for as long as told, also two at once, while clients write files. Looks
// whether there ever were two leaders, two nodes that grant one exclusive file, a record that is gone, a pause, a ban or a
// fence that nothing explains, or a holder that grows. With `--lock fcntl --only NAME` it shows whether a fault is CTDB's own.

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    logs: { type: 'string', default: join(tmpdir(), 'ctdb-soak') },
    lock: { type: 'string', default: 'ours' },
    only: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(
    'Usage: npm run soak:ctdb -- [--minutes N] [--seed N] [--logs DIR] [--lock ours|fcntl] [--only EVENT]',
  );
  process.exit(0);
}
const ALL = [...EVENTS, ...PARTITIONS].filter(({ etcd }) => !etcd || values.lock === 'ours');
const only = ALL.find(({ name }) => name === values.only);
if (only?.name !== values.only || !['ours', 'fcntl'].includes(values.lock)) {
  console.error(`--lock takes ours or fcntl, and --only one of: ${ALL.map(({ name }) => name).join(', ')}`);
  process.exit(2);
}
const minutes = Number(values.minutes);
const startMs = Date.now();
const endMs = startMs + minutes * 60_000;

// A quarter of each period spares the leader, so that one holder lives long enough for its memory to be looked at.
const PERIOD_MS = Math.max(20, minutes / 3) * 60_000;
const isCalm = () => minutes >= 10 && (Date.now() - startMs) % PERIOD_MS < PERIOD_MS / 4;

// After what its cause allows, a pause is CTDB's own: finding out (35 s for a lost host) and electing.
const LONGEST_PAUSE_MS = 60_000;

// The heap grows during the first 500 renewals, and stays at 24 MB.
const LARGEST_HOLDER_KB = 28_000;

// How long after something has happened, a pause may still begin because of it.
const AFTERMATH_MS = 20_000;

// mulberry32: small, good enough to choose actions, and repeatable.
let state = Number(values.seed);
function random(below) {
  state = (state + 0x6d2b79f5) | 0;
  let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
  mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
  return ((mixed ^ (mixed >>> 14)) >>> 0) % below;
}

const faults = [];
const deeds = [];
/** The longest pause of each client at each event. */
const waits = [];
const sizes = new Map();

const clock = (atMs) => `${((atMs - startMs) / 1000).toFixed(1)} s`;

/** Memory that is the holder's own, and its descriptors; undefined when it has just ended. */
function sizeOf(pid) {
  try {
    const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
    return {
      atMs: Date.now(),
      dirtyKb: Number(/^Private_Dirty:\s+(\d+)/m.exec(rollup)?.[1]),
      files: readdirSync(`/proc/${pid}/fd`).length,
    };
  } catch {
    return undefined;
  }
}

await using scene = await Scene.make({ files: true, lock: values.lock }, random);
const { ctdb, deaths } = scene;
console.log(`seed ${values.seed}, ${minutes} minutes`);

const ended = new AbortController();
const sampling = (async () => {
  while (!ended.signal.aborted) {
    for (const node of ctdb.nodes) {
      const pid = node.holder()?.pid;
      const size = pid === undefined ? undefined : sizeOf(pid);
      if (pid !== undefined && size !== undefined) sizes.set(pid, [...(sizes.get(pid) ?? []), size]);
    }
    await delay(5_000, undefined, { signal: ended.signal }).catch(() => undefined);
  }
})();

// Each event comes once before one comes again. Every second one is a partition; of the rest, every third meets another.
let waiting = [];
function nextEvent() {
  const isPartition = deeds.length % 2 === 0;
  const deck = ALL.filter((event) => PARTITIONS.includes(event) === isPartition);
  const isAllowed = (event) => deck.includes(event) && !(event.moves && isCalm());
  if (!waiting.some(isAllowed)) waiting = [...waiting, ...deck];
  const choice = waiting.filter(isAllowed);
  const event = choice[random(choice.length)];
  waiting.splice(waiting.indexOf(event), 1);
  const partners = EVENTS.filter((other) => isAllowed(other) && canMeet(event, other));
  return partners.length > 0 && random(3) === 0 ? together(event, partners[random(partners.length)]) : event;
}

async function isCured() {
  // Perhaps not every node runs CTDB again.
  for (const node of ctdb.nodes) await node.ctdb('recover').catch(() => undefined);
  return (await scene.calm().catch(() => undefined)) !== undefined;
}

while (Date.now() < endMs) {
  await delay(500 + random(4_000));
  const event = only ?? nextEvent();
  const seconds = random(1 + event.seconds);
  const deed = { ...event, bans: [], fromMs: Date.now(), toMs: Infinity };
  deeds.push(deed);
  console.log(`${clock(deed.fromMs)}: ${event.name}, ${seconds} s`);
  try {
    const { seen } = await scene.play(event, seconds);
    waits.push(...seen.map(({ pauseS }) => ({ pauseS, name: event.name })));
  } catch (error) {
    const text = `${event.name} at ${clock(deed.fromMs)}: ${error instanceof Error ? error.message : String(error)}`;
    // What an administrator does when all clients wait (docs/operations.md).
    if (deeds.slice(-2).some(({ name }) => name.includes('leader is paused')) && (await isCured()))
      console.log(`  ctdb recover ended this: ${text}`);
    else {
      faults.push(text);
      console.log(`  FAULT: ${text}`);
      if (!(await scene.calm().catch(() => false))) break;
    }
  }
  // Two at once can cost a leader the lock while it waits for a silent node.
  deed.bans = event.isDouble
    ? ctdb.nodes
    : event.mayBan || event.name.endsWith('is cut off')
      ? scene.hit
      : [];
  deed.hit = scene.hit;
  deed.toMs = Date.now();
}
await ctdb.allOk().catch(() => undefined);
try {
  console.log(`${scene.bed.clients.compare()} acknowledged records in all are there, once and whole`);
} catch (error) {
  faults.push(`at the end: ${error.message}`);
}
ended.abort();
await sampling;

const claims = claimsOf(ctdb.nodes, deaths);
faults.push(...scene.doubleClaims());
const gaps = pauses(claims);
for (const { fromMs, toMs } of gaps) {
  const cause = deeds.findLast(
    (deed) => deed.moves && deed.fromMs <= fromMs + 50 && fromMs <= deed.toMs + AFTERMATH_MS,
  );
  const pause = `pause of ${((toMs - fromMs) / 1000).toFixed(1)} s at ${clock(fromMs)}`;
  if (cause === undefined) {
    const last = deeds.findLast((deed) => deed.fromMs <= fromMs);
    faults.push(`${pause} that nothing explains; last came "${last?.name ?? 'nothing'}"`);
  } else if (toMs - Math.max(fromMs, Math.min(cause.toMs, toMs)) > LONGEST_PAUSE_MS) {
    faults.push(`${pause} after "${cause.name}" is too long`);
  }
}
for (const node of ctdb.nodes) {
  // An administrator's ban is logged by ctdbd alone; this is recoverd's own.
  for (const { atMs, text } of node.log.grep(/^Banning node \d/)) {
    const isCaused = deeds.some(
      ({ bans, fromMs, toMs }) =>
        bans.includes(node) &&
        text.startsWith(`Banning node ${node.pnn} `) &&
        fromMs < atMs &&
        atMs < toMs + AFTERMATH_MS,
    );
    if (!isCaused) faults.push(`node ${node.pnn} at ${clock(atMs)}: ${text}`);
  }
}

/** A node may be fenced when it was out of reach itself, or when etcd was gone together with another node. */
function explainsFence({ name, hit = [], mayFence }, node, id) {
  if (mayFence !== undefined) return mayFence(hit.includes(node), id);
  if (hit.includes(node) && /is cut off|is paused|ctdbd frozen/.test(name)) return true;
  return id === 'fence-no-etcd' && hit.length > 0 && /etcd (dies|is silent)/.test(name);
}
const fences = ctdb.nodes.flatMap((node) => node.log.grep(FENCED).map((line) => ({ node, ...line })));
for (const { node, atMs, text } of fences) {
  const deed = deeds.find(({ fromMs, toMs }) => fromMs < atMs && atMs < toMs);
  if (deed === undefined || !explainsFence(deed, node, `fence-${FENCED.exec(text)[1]}`))
    faults.push(`needless fence of node ${node.pnn} at ${clock(atMs)}: ${text}`);
}
let growth = '';
for (const [pid, all] of sizes) {
  // The first minute is start-up: first calls, first collections.
  const settled = all.filter(({ atMs }) => atMs > (all[0]?.atMs ?? 0) + 60_000);
  const [first, last] = [settled[0], settled.at(-1)];
  if (first === undefined || last === undefined || last.atMs - first.atMs < 120_000) continue;
  const lived = ((last.atMs - first.atMs) / 60_000).toFixed(1);
  growth += `  holder ${pid}: ${first.dirtyKb} kB and ${first.files} files, ${lived} minutes later ${last.dirtyKb} kB and ${last.files} files\n`;
  if (last.dirtyKb > LARGEST_HOLDER_KB) faults.push(`holder ${pid} has ${last.dirtyKb} kB`);
  // One connection to a member may just be made or closed.
  if (last.files - first.files > 3) faults.push(`holder ${pid} had ${first.files} files, then ${last.files}`);
}
const lengths = gaps.map(({ fromMs, toMs }) => (toMs - fromMs) / 1000).sort((a, b) => a - b);
const [median = 0, longest = 0] = [lengths[lengths.length >> 1], lengths.at(-1)];
const elections = ctdb.nodes.flatMap(({ log }) => log.grep(/^Start election/)).length;
console.log(
  `${deeds.length} actions, ${elections} elections, ${claims.length} claims, ${gaps.length} pauses, ${fences.length} fences`,
);
console.log(`pauses without a leader: median ${median.toFixed(2)} s, longest ${longest.toFixed(2)} s`);
console.log('longest pauses of clients:');
for (const { pauseS, name } of waits.sort((a, b) => b.pauseS - a.pauseS).slice(0, 10))
  console.log(`  ${pauseS.toFixed(1)} s, ${name}`);
console.log(`holders that lived for three minutes and more:\n${growth === '' ? '  none\n' : growth}`);
console.log(faults.length === 0 ? 'no faults' : `FAULTS:\n${faults.join('\n')}`);
if (faults.length > 0) {
  await mkdir(values.logs, { recursive: true });
  for (const { pnn, log } of ctdb.nodes) await copyFile(log.file, join(values.logs, `node${pnn}.log`));
  console.log(`start was ${new Date(startMs).toISOString()}; CTDB's logs are in ${values.logs}`);
}
process.exitCode = faults.length === 0 ? 0 : 1;
