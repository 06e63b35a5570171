// `.ci/run --release`: verifies the commit that is checked out. CONTRIBUTING.md says how a release is made.
import { join } from 'node:path';
import { Commit, RECORD } from './commit.ts';
import { outcomeSoFar, runSteps } from './run-steps.ts';
import { SETUPS, stepsOf } from './steps.ts';

const USAGE = `Usage: .ci/run --release [--list] [STEP]...

Runs each step that has not passed with the files of this commit, and exits with 0 if all have passed then. Needs root.
Writes passes and failures into ${RECORD}, which you commit, and the logs into .cache/logs.

  STEP    only this one, such as ctdb/handover, or this group, such as ctdb
  --list  only prints the table of the steps`;

const args = process.argv.slice(2);
const names = args.filter((word) => word !== '--list');
const commit = new Commit(join(import.meta.dirname, '../..'));
const all = stepsOf(commit.paths);
const isNamed = (step, name) => `${step.name}/`.startsWith(`${name}/`);

const unknown = names.find((name) => !all.some((step) => isNamed(step, name)));
if (unknown !== undefined) {
  console.error(unknown === '--help' ? USAGE : `No step is called ${unknown}\n${USAGE}`);
  process.exit(unknown === '--help' ? 0 : 2);
}
const steps = all.filter((step) => names.length === 0 || names.some((name) => isNamed(step, name)));

const clock = (seconds) => `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
const elapsed = () => clock(Math.round(process.uptime()));
const say = (text) => console.log(`release ${elapsed()} ${text}`);

const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort());

const outcomes = args.includes('--list')
  ? new Map(steps.map((step) => [step.name, outcomeSoFar(commit, step)]))
  : await runSteps({ commit, steps, setups: SETUPS, signal: interruption.signal, say });

const width = Math.max(...['step', ...outcomes.keys()].map((name) => name.length));
const row = (name, result, failures, time, note) =>
  console.log(
    `${name.padEnd(width)}  ${result.padEnd(11)}  ${failures.padStart(8)}  ${time.padStart(6)}  ${note}`.trimEnd(),
  );
console.log();
row('step', 'result', 'failures', 'min:s', '');
for (const step of steps) {
  const { result, seconds, note = '' } = outcomes.get(step.name);
  const failures = String(commit.failuresOf(step).length || '');
  row(step.name, result, failures, seconds === undefined ? '' : clock(seconds), note);
}
// Of all steps, so that a run of one group does not end as if nothing had failed.
const logs = all.flatMap((step) => commit.failuresOf(step));
if (logs.length > 0)
  console.log(
    `\nThese runs have failed with the files of this commit. Find the cause of each:\n  ${logs.join('\n  ')}`,
  );
const passed = all.filter((step) => commit.passOf(step) !== undefined).length;
console.log(
  `\n${passed} of all ${all.length} steps have passed for ${commit.id.slice(0, 7)}. This run took ${elapsed()}.`,
);
process.exitCode = [...outcomes.values()].every(({ result }) => result === 'passed') ? 0 : 1;
