import { readdirSync, readFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { setTimeout as delay } from 'node:timers/promises';
import { optionsOf } from './support/bed.ts';
import { claimsOf, pauses } from './support/claims.ts';
import { canMeet, EVENTS, together } from './support/events.ts';
import { burden } from './support/load.ts';
import { FENCED, LONG_BAN } from './support/log.ts';
import { ABSENCES, keepaliveOf, NOTHING, PARTITIONS, WINDOWS } from './support/partition.ts';
import { Scene } from './support/scene.ts';

// Lets random things happen to a CTDB cluster and its etcd for as long as told, also two at once, while clients write files. Looks
// whether there ever were two leaders, two nodes that grant one exclusive file, a record that is gone, a ban of 300 s, a pause
// or a stop that nothing explains, or a process that grows. With `--lock fcntl --only NAME` it shows whether a fault is CTDB's own.

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    logs: { type: 'string', default: join(tmpdir(), 'ctdb-soak') },
    lock: { type: 'string', default: 'ours' },
    profile: { type: 'string', default: 'default' },
    load: { type: 'string', default: '0' },
    windows: { type: 'string', default: '1' },
    only: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(`Usage: npm run soak:ctdb -- [OPTION]...
  --minutes N     10 by default
  --profile NAME  default or fast
  --lock KIND     ours or fcntl
  --only EVENT    no other event; several with commas between them; "nothing" for none at all
  --load N        runs so many busy processes beside the cluster
  --windows N     rounds of TCP resets and long pauses at the end, which are reported and not judged; 1 by default, none with --only
  --seed N
  --logs DIR      where CTDB's logs are kept after a fault`);
  process.exit(0);
}
const DECKS = [PARTITIONS, ABSENCES, EVENTS].map((deck) =>
  deck.filter(({ etcd }) => !etcd || values.lock === 'ours'),
);
const ALL = DECKS.flat();
const only = values.only?.split(',').map((wanted) => [...ALL, NOTHING].find(({ name }) => name === wanted));
if (only?.includes(undefined) || !['ours', 'fcntl'].includes(values.lock)) {
  console.error(
    `--lock takes ours or fcntl, and --only one of: ${[...ALL, NOTHING].map(({ name }) => name).join(', ')}`,
  );
  process.exit(2);
}
const [minutes, load, windows] = ['minutes', 'load', 'windows'].map((name) => {
  if (/^\d+(\.\d+)?$/.test(values[name])) return Number(values[name]);
  console.error(`--${name} is "${values[name]}", want a number`);
  return process.exit(2);
});

// A quarter of each period spares the leader, so that one holder lives long enough for its memory to be looked at.
const PERIOD_MS = Math.max(20, minutes / 3) * 60_000;
const isCalm = () => minutes >= 10 && (Date.now() - startMs) % PERIOD_MS < PERIOD_MS / 4;

// After what its cause allows, a pause is CTDB's own: finding out (35 s for a lost host) and electing.
const LONGEST_PAUSE_MS = 60_000;

// The heap grows during the first 500 renewals, and stays at 24 MB.
const LARGEST_KB = 28_000;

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
/** Of each witness and its rival. */
const outcomes = [];
const handed = [];
const sizes = new Map();

const clock = (atMs) => `${((atMs - startMs) / 1000).toFixed(1)} s`;

/** Memory that is the process's own, and its descriptors; undefined when it has just ended. */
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

await using scene = await Scene.make(
  { ...optionsOf(values.profile), files: true, lock: values.lock },
  random,
);
const { ctdb, deaths } = scene;
const startMs = Date.now();
const endMs = startMs + minutes * 60_000;
const relieve = burden(load);
console.log(`seed ${values.seed}, ${minutes} minutes, profile ${values.profile}`);

const ended = new AbortController();
const sampling = (async () => {
  while (!ended.signal.aborted) {
    for (const node of ctdb.nodes)
      for (const [role, { pid } = {}] of Object.entries({ holder: node.holder(), fence: node.fences()[0] })) {
        const [name, size] = [`${role} ${pid}`, sizeOf(pid)];
        if (size !== undefined) sizes.set(name, [...(sizes.get(name) ?? []), size]);
      }
    await delay(5_000, undefined, { signal: ended.signal }).catch(() => undefined);
  }
})();

// The decks take turns, and in each, an event comes once before one comes again. Of the last deck, every third meets another.
let waiting = [];
function nextEvent() {
  const deck = DECKS[deeds.length % DECKS.length];
  const isAllowed = (event) => deck.includes(event) && !(event.moves && isCalm());
  if (!waiting.some(isAllowed)) waiting = [...waiting, ...deck];
  const choice = waiting.filter(isAllowed);
  const event = choice[random(choice.length)];
  waiting.splice(waiting.indexOf(event), 1);
  const partners = EVENTS.filter((other) => isAllowed(other) && canMeet(event, other));
  return partners.length > 0 && random(3) === 0 ? together(event, partners[random(partners.length)]) : event;
}

/** How long an event lasts: any time up to its own. */
function drawSeconds(event) {
  const ownS = event.secondsOf?.(ctdb) ?? event.seconds;
  // A machine that is paused until CTDB gives it up loses writes, whatever runs on it (docs/limits.md).
  const mostS = event.name.includes('is paused') ? Math.min(ownS, keepaliveOf(ctdb.node(0)) / 2) : ownS;
  return random(1 + mostS * 10) / 10;
}

async function isCured() {
  // Perhaps not every node runs CTDB again.
  for (const node of ctdb.nodes) await node.ctdb('recover').catch(() => undefined);
  return (await scene.calm().catch(() => undefined)) !== undefined;
}

while (Date.now() < endMs) {
  await delay(500 + random(4_000));
  const event = only?.[deeds.length % only.length] ?? nextEvent();
  const seconds = drawSeconds(event);
  const deed = { ...event, fromMs: Date.now(), toMs: Infinity };
  deeds.push(deed);
  console.log(`${clock(deed.fromMs)}: ${event.name}, ${seconds} s`);
  try {
    const { seen, result } = await scene.play(event, seconds);
    if (event.isWatched) {
      console.log(`  ${result.figures}`);
      outcomes.push(...result.outcomes);
      handed.push(...result.gaps);
      for (const { kind, text } of result.faults) {
        faults.push(`${event.name} at ${clock(deed.fromMs)}: ${kind}: ${text}`);
        console.log(`  FAULT: ${kind}: ${text}`);
      }
    }
    waits.push(...seen.map(({ pauseS }) => ({ pauseS, name: event.name })));
  } catch (error) {
    const text = `${event.name} at ${clock(deed.fromMs)}: ${error instanceof Error ? error.message : String(error)}`;
    // What an administrator does when all clients wait (docs/when-it-fails.md).
    if (deeds.slice(-2).some(({ name }) => name.includes('leader is paused')) && (await isCured()))
      console.log(`  ctdb recover ended this: ${text}`);
    else {
      faults.push(text);
      console.log(`  FAULT: ${text}`);
      if (!(await scene.calm().catch(() => false))) break;
    }
  }
  deed.hit = scene.hit;
  deed.toMs = Date.now();
}
const lastLoad = loadavg()[0];
relieve();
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
for (const { pnn, log } of ctdb.nodes)
  for (const { atMs, text } of [LONG_BAN, /\[fence-failed\]$/].flatMap((pattern) => log.grep(pattern))) {
    const deed = deeds.findLast(({ fromMs }) => fromMs < atMs);
    faults.push(`node ${pnn} at ${clock(atMs)}, after "${deed?.name ?? 'the start'}": ${text}`);
  }

/** A node may stop when it was out of reach, stopped or banned itself, when etcd was gone together with another node, or when both others were. */
function explainsStop({ name, hit = [], isWatched }, node, id) {
  // Its trial has judged that.
  if (isWatched) return true;
  if (hit.includes(node) && /is cut off|is paused|ctdbd frozen|is stopped|is banned/.test(name)) return true;
  if (id === 'fence-no-lock') return hit.length === 2;
  return id === 'fence-no-etcd' && hit.length > 0 && /etcd (dies|is silent)/.test(name);
}
const stops = ctdb.nodes.flatMap((node) => node.log.grep(FENCED).map((line) => ({ node, ...line })));
for (const { node, atMs, text } of stops) {
  const deed = deeds.find(({ fromMs, toMs }) => fromMs < atMs && atMs < toMs);
  if (deed === undefined || !explainsStop(deed, node, FENCED.exec(text)[1]))
    faults.push(
      `needless stop of node ${node.pnn} at ${clock(atMs)}, in "${deed?.name ?? 'no event'}": ${text}`,
    );
}
let growth = '';
for (const [name, all] of sizes) {
  // The first minute is start-up: first calls, first collections.
  const settled = all.filter(({ atMs }) => atMs > (all[0]?.atMs ?? 0) + 60_000);
  const [first, last] = [settled[0], settled.at(-1)];
  if (first === undefined || last === undefined || last.atMs - first.atMs < 120_000) continue;
  const lived = ((last.atMs - first.atMs) / 60_000).toFixed(1);
  growth += `  ${name}: ${first.dirtyKb} kB and ${first.files} files, ${lived} minutes later ${last.dirtyKb} kB and ${last.files} files\n`;
  if (last.dirtyKb > LARGEST_KB) faults.push(`${name} has ${last.dirtyKb} kB`);
  // One connection to a member may just be made or closed.
  if (last.files - first.files > 3) faults.push(`${name} had ${first.files} files, then ${last.files}`);
}
const lengths = gaps.map(({ fromMs, toMs }) => (toMs - fromMs) / 1000).sort((a, b) => a - b);
const [median = 0, longest = 0] = [lengths[lengths.length >> 1], lengths.at(-1)];
const elections = ctdb.nodes.flatMap(({ log }) => log.grep(/^Start election/)).length;
console.log(
  `${deeds.length} actions, ${elections} elections, ${claims.length} claims, ${gaps.length} pauses, ${stops.length} stops, a load of ${lastLoad.toFixed(1)} at the end`,
);
const sum = (list, name) => list.reduce((total, one) => total + one[name], 0);
const closest =
  handed.length === 0 ? '' : `, at least ${(Math.min(...handed) / 1000).toFixed(1)} s after the last write`;
console.log(
  `witnesses and rivals: ${sum(outcomes, 'lost')} of ${sum(outcomes, 'acknowledged')} records lost; ${handed.length} files went to a rival${closest}`,
);
console.log(`pauses without a leader: median ${median.toFixed(2)} s, longest ${longest.toFixed(2)} s`);
console.log('longest pauses of clients:');
for (const { pauseS, name } of waits.sort((a, b) => b.pauseS - a.pauseS).slice(0, 10))
  console.log(`  ${pauseS.toFixed(1)} s, ${name}`);
console.log(`processes that lived for three minutes and more:\n${growth === '' ? '  none\n' : growth}`);
console.log(faults.length === 0 ? 'no faults' : `FAULTS:\n${faults.join('\n')}`);
if (faults.length > 0) {
  const kept = await ctdb.keepLogs(values.logs);
  console.log(`start was ${new Date(startMs).toISOString()}; CTDB's logs are ${kept}`);
}
process.exitCode = faults.length === 0 ? 0 : 1;

// They come last, because the other clients can lose records too.
for (let round = 0; round < (only === undefined ? windows : 0); round += 1)
  for (const { name, run } of WINDOWS) {
    await scene.calm();
    const { windowMs, outcomes: ofWindow } = await run(scene);
    console.log(
      `${name}: both sides served for ${(windowMs / 1000).toFixed(1)} s, ${sum(ofWindow, 'lost')} records lost`,
    );
  }
