import { AssertionError } from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { fileURLToPath } from 'node:url';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { PROFILES } from '../../src/ctdb/profiles.ts';
import { DEFAULT_RELEASE, etcdVersion } from '../support/etcd-programs.ts';
import { runChecked } from '../support/processes.ts';
import { optionsOf } from './support/bed.ts';
import { eventNamed } from './support/events.ts';
import { Judge } from './support/judge.ts';
import { OUR_BINARY } from './support/node.ts';
import {
  HEADER,
  KINDS,
  pausesTable,
  PROFILE_TABLE_EVENTS,
  profilesTable,
  readTrials,
  TABLE_EVENTS,
  toLine,
} from './support/pauses-table.ts';
import { Scene } from './support/scene.ts';

// Lets things happen to a cluster of CTDB that serves files, and measures what its clients see of it, for three locks: this
// project's, Samba's helper for etcd v2, and a lock file.

const PAGE = fileURLToPath(new URL('../../docs/operations.md', import.meta.url));
const TRIALS = fileURLToPath(new URL('../../dist/pauses.csv', import.meta.url));
const ROOT = fileURLToPath(new URL('../../.cache/ctdb/bookworm', import.meta.url));

// CTDB puts off recoveries for so long after the last one (RerecoveryTimeout), which would be measured as the event's. The random part
// keeps out of step with CTDB's own timers.
const RERECOVERY_MS = 10_000;

const EVENT_GROUPS = { notice: TABLE_EVENTS, profiles: PROFILE_TABLE_EVENTS };

const { values } = parseArgs({
  options: {
    trials: { type: 'string', default: '3' },
    jobs: { type: 'string', default: '1' },
    seconds: { type: 'string' },
    minutes: { type: 'string' },
    kinds: { type: 'string', default: Object.keys(KINDS).join() },
    events: { type: 'string', default: 'notice' },
    profiles: { type: 'string', default: 'default' },
    set: { type: 'string', multiple: true, default: [] },
    add: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(`Usage: npm run bench:ctdb -- [OPTION]...
  --events LIST     names from test/ctdb/support/events.ts, or the rows of a table in the manual: notice, profiles
  --kinds LIST      of ${Object.keys(KINDS).join(', ')}
  --profiles LIST   of ${Object.keys(PROFILES).join(', ')}
  --set NAME=VALUE  changes the profile: a tunable, lock_ttl, refresh or leaderTimeoutS
  --seconds N       how long each fault lasts
  --trials N        of each event
  --jobs N          so many clusters side by side; each trial has a cluster of its own
  --minutes N       repeats the events for so long instead
  --add             to the trials in dist/pauses.csv; with --trials 0, only writes the tables from them

A table in docs/operations.md is rewritten when the trials of this version cover all its rows.
The run fails on a lost record, and on an election that the event gives no cause for.`);
  process.exit(0);
}

const version = /\d+\.\d+\.\d+/.exec(await runChecked(OUR_BINARY, ['--version']))[0];

/** The options of a cluster with that profile, changed by --set. */
function changedOptionsOf(profile) {
  const options = optionsOf(profile);
  for (const [name, value] of values.set.map((setting) => setting.split('=')))
    ([options, options.settings].find((group) => name in group) ?? options.tunables)[name] = Number(value);
  return options;
}

async function measure({ kind, profile, trial }, events) {
  const options = { lock: kind, files: true, ...changedOptionsOf(profile) };
  // The Python helper runs with its own defaults.
  if (kind === 'python') delete options.settings;
  const label = [profile, ...values.set, ...(values.seconds ? [`for ${values.seconds} s`] : [])].join(' ');
  // Each trial is written down as it ends: a run that is interrupted has still measured something.
  const record = (result) =>
    appendFileSync(TRIALS, `${toLine({ version, kind, profile: label, load: loadavg()[0], ...result })}\n`);
  let scene = await Scene.make(options);
  const endMs = Date.now() + Number(values.minutes ?? 0) * 60_000;
  do {
    for (const event of events) {
      const judge = new Judge(scene.ctdb);
      await delay(RERECOVERY_MS + Math.random() * 2_000);
      scene.title = `${new Date().toISOString()} ${kind}, ${label}, trial ${trial}: ${event.name}`;
      try {
        record(await scene.play(event, Number(values.seconds ?? event.seconds)));
        if (!event.moves && judge.lines(/^Start election/).length > 0) {
          console.log(
            '  ELECTION WITHOUT CAUSE',
            judge.lines(/election|Lock lost|Leader broadcast|dead count/),
          );
          process.exitCode = 1;
        }
      } catch (error) {
        if (error instanceof AssertionError) throw error;
        // What is left of the cluster is of no use for the next trial.
        console.log(scene.title, error);
        record({ event: event.name, leaderS: 'none', seen: [] });
        await scene[Symbol.asyncDispose]();
        scene = await Scene.make(options);
      }
    }
  } while (Date.now() < endMs);
  await scene[Symbol.asyncDispose]();
}

const events = values.events
  .split(',')
  .flatMap((name) => EVENT_GROUPS[name] ?? name)
  .map(eventNamed);
// The lock file is on a local disk here: a network that is cut does not take it from a node.
const isWithFile = ({ etcd, name }) => !etcd && name !== 'leader is cut off';

if (!values.add) writeFileSync(TRIALS, `${HEADER}\n`);
const trialCount = values.minutes ? 1 : Number(values.trials);
const tasks = Array.from({ length: trialCount }, (_, index) => index + 1).flatMap((trial) =>
  values.kinds
    .split(',')
    .flatMap((kind) => values.profiles.split(',').map((profile) => ({ kind, profile, trial }))),
);
async function work() {
  for (let task; (task = tasks.shift());)
    await measure(task, task.kind === 'fcntl' ? events.filter(isWithFile) : events);
}
await Promise.all(Array.from({ length: Number(values.jobs) }, work));

const asked = [`--admindir=${ROOT}/var/lib/dpkg`, '--show', '--showformat=${Version}', 'ctdb'];
const ctdbVersion = (await runChecked('dpkg-query', asked)).replace(/^\d+:|[+-].*/g, '');
const trials = readTrials(readFileSync(TRIALS, 'utf8')).filter((trial) => trial.version === version);
console.log(profilesTable(trials));

/** Rewrites a block of the page, if our lock was tried with each of the events in each of the profiles. */
function writeBlock(name, rows, profiles, textOf) {
  const used = rows.flatMap((row) =>
    trials.filter(({ event, profile }) => event === row && profiles.includes(profile)),
  );
  const count = (row, column) =>
    used.filter(({ kind, event, profile }) => kind === 'ours' && event === row && profile === column).length;
  const rounds = Math.min(...rows.flatMap((row) => profiles.map((profile) => count(row, profile))));
  if (rounds === 0) return;
  const loads = used.map(({ load }) => Number(load));
  const text = textOf(used, rounds, `${Math.min(...loads)} to ${Math.max(...loads)}`);
  const block = new RegExp(`(?<=<!-- ${name} -->\\n)[^]*?(?=<!-- end -->)`);
  writeFileSync(
    PAGE,
    readFileSync(PAGE, 'utf8').replace(block, () => text),
  );
}

writeBlock('what users notice', TABLE_EVENTS, ['default'], (used, rounds, load) => {
  const method = `Measured with version ${version} by \`npm run bench:ctdb\`: smbd and CTDB ${ctdbVersion} on three nodes, etcd ${etcdVersion(DEFAULT_RELEASE)} with
three members, all on one machine with ${cpus().length} cores, at a load of ${load}.
Clients of Samba write a record and read it back, five times a second. A pause is the time between
two records; the table has ${rounds === 1 ? 'one trial of each event' : `the shortest and the longest of ${rounds} trials`}. *Nothing*: no pause reached 1 s. *Reconnect*: the
client lost its connection and made a new one. That can also happen on another node, when CTDB moves addresses back.
The run fails unless each acknowledged record is in the file afterwards, once and whole.`;
  return pausesTable(used, method);
});

writeBlock(
  'profiles',
  PROFILE_TABLE_EVENTS,
  Object.keys(PROFILES),
  (used, rounds, load) => `${profilesTable(used)}

Measured with version ${version} [as above](#what-users-notice), in ${rounds === 1 ? 'one trial' : `${rounds} trials`} on ${cpus().length} cores at a load of ${load}, by
\`npm run bench:ctdb -- --events profiles --profiles default,fast --kinds ours,fcntl\`.
`,
);
