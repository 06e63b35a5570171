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
  profilesTable,
  readTrials,
  TABLE_EVENTS,
  toLine,
  writeBlock,
} from './support/pauses-table.ts';
import { Scene } from './support/scene.ts';

// Lets things happen to a cluster of CTDB that serves files, and measures what its clients see of it, for three locks: this
// project's, Samba's helper for etcd v2, and a lock file.

const TRIALS = fileURLToPath(new URL('../../dist/pauses.csv', import.meta.url));
const ROOT = fileURLToPath(new URL('../../.cache/ctdb/bookworm', import.meta.url));

// CTDB puts off recoveries for so long after the last one (RerecoveryTimeout), which would be measured as the event's. The random part
// keeps out of step with CTDB's own timers.
const RERECOVERY_MS = 10_000;

if (process.argv[2] === 'failover') {
  await import('./bench-failover.ts');
  process.exit();
}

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
       npm run bench:ctdb -- failover --help
  --events LIST     names from test/ctdb/support/events.ts, or notice: the rows of the table in the manual
  --kinds LIST      of ${Object.keys(KINDS).join(', ')}
  --profiles LIST   of ${Object.keys(PROFILES).join(', ')}
  --set NAME=VALUE  changes the profile: a tunable, lock_ttl, refresh or leaderTimeoutS
  --seconds N       how long each fault lasts
  --trials N        of each event
  --jobs N          so many clusters side by side; each trial has a cluster of its own
  --minutes N       repeats the events for so long instead
  --add             to the trials in dist/pauses.csv; with --trials 0, only writes the table from them

The table in docs/reference/pauses.md is rewritten when the trials of this version cover all its rows.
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
  .flatMap((name) => (name === 'notice' ? TABLE_EVENTS : name))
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

// The manual's table is rewritten if our lock was tried with each of its events.
const used = trials.filter(({ event, profile }) => TABLE_EVENTS.includes(event) && profile === 'default');
const rounds = Math.min(
  ...TABLE_EVENTS.map((row) => used.filter(({ kind, event }) => kind === 'ours' && event === row).length),
);
if (rounds > 0) {
  const loads = used.map(({ load }) => Number(load));
  const load = `${Math.min(...loads)} to ${Math.max(...loads)}`;
  const method = `Measured with version ${version} by \`npm run bench:ctdb\`: smbd and CTDB ${ctdbVersion} on three nodes, etcd ${etcdVersion(DEFAULT_RELEASE)} with
three members, all on one machine with ${cpus().length} cores, at a load of ${load}.
Clients of Samba write a record and read it back, five times a second. A pause is the time between
two records; the table has ${rounds === 1 ? 'one trial of each event' : `the shortest and the longest of ${rounds} trials`}. *Nothing*: no pause reached 1 s. *Reconnect*: the
client lost its connection and made a new one. That can also happen on another node, when CTDB moves addresses back.
The run fails unless each acknowledged record is in the file afterwards, once and whole.`;
  writeBlock('what users notice', pausesTable(used, method));
}
