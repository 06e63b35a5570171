// Runs the steps that have not passed for a commit, and records each pass and each failure.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, relative } from 'node:path';

// Many variables make a suite run less, or with another binary. So only these get through, for finding programs and packages.
const INHERITED =
  /^(PATH|HOME|LANG|TMPDIR|\w+_proxy|DEBIAN_MIRROR_\w+|npm_config_\w+|NODE_EXTRA_CA_CERTS|SSL_CERT_\w+)$/i;

// How node:test reports a skipped test or suite, a test that is still to do, and a file without tests.
const NOT_RUN = /^ *﹣ .*|^ℹ (todo [1-9]\d*|tests 0)$/m;

const WHEN_IDLE = [join(import.meta.dirname, 'when-idle.sh')];

/** Resolves to the outcome, when no process of the command is left. Each run has a new directory for its logs. */
async function execute(name, words, root, signal) {
  const directory = join(root, '.cache/logs', name, new Date().toISOString());
  mkdirSync(directory, { recursive: true });
  const log = join(directory, 'log');
  const output = openSync(log, 'w');
  const inherited = Object.entries(process.env).filter(([name]) => INHERITED.test(name));
  const beganMs = performance.now();
  // With the parent-death signal, the command also ends when this process is killed.
  const child = spawn('setpriv', ['--pdeathsig', 'TERM', join(import.meta.dirname, 'confine.sh'), ...words], {
    cwd: root,
    env: { ...Object.fromEntries(inherited), CI: 'true', FAIL_ON_SKIP: 'true', STEP_DIR: directory },
    stdio: ['ignore', output, output],
  });
  closeSync(output);
  const stop = () => child.kill();
  signal.addEventListener('abort', stop);
  const [status] = await once(child, 'exit');
  signal.removeEventListener('abort', stop);
  const seconds = Math.round((performance.now() - beganMs) / 1_000);
  if (signal.aborted) return { result: 'interrupted', seconds };
  const failure = { result: 'FAILED', seconds, log: relative(root, log) };
  if (status !== 0) return { ...failure, note: failure.log };
  if (NOT_RUN.test(readFileSync(log, 'utf8')))
    return { ...failure, note: `it skipped tests: ${failure.log}` };
  return { result: 'passed', seconds };
}

/** What is known of a step without running it: `{ result, seconds, note }`. */
export function outcomeSoFar(commit, step) {
  const pass = commit.passOf(step);
  if (pass === undefined) return { result: 'not run' };
  return { result: 'passed', seconds: pass.seconds, note: `earlier, at ${pass.commit.slice(0, 7)}` };
}

/** Resolves to the outcome of each step, by its name. After `signal` nothing starts, and what runs is ended. */
export async function runSteps({ commit, steps, setups, signal, say, processors = availableParallelism() }) {
  const outcomes = new Map(steps.map((step) => [step.name, outcomeSoFar(commit, step)]));
  const pending = new Set(steps.filter(({ name }) => outcomes.get(name).result !== 'passed'));
  const refuse = (step, note) => {
    pending.delete(step);
    outcomes.set(step.name, { result: 'not run', note });
  };
  const isAsCommitted = (step) => {
    const file = commit.changedFileOf(step);
    if (file !== undefined) refuse(step, `${file} differs from ${commit.id.slice(0, 7)}`);
    return file === undefined;
  };

  for (const [name, command] of Object.entries(setups)) {
    const needy = [...pending].filter((step) => step.needs.includes(name) && isAsCommitted(step));
    if (needy.length === 0 || signal.aborted) continue;
    say(`set-up ${name}: ${command}`);
    const { result, note } = await execute(`set-up/${name}`, ['bash', '-c', command], commit.root, signal);
    if (result === 'FAILED') for (const step of needy) refuse(step, `its set-up failed: ${note}`);
  }

  const runLane = (lane, jobs, wrap = []) => {
    const queue = [...pending].filter((step) => step.lane === lane).values();
    const work = async () => {
      for (const step of queue) {
        if (signal.aborted || !isAsCommitted(step)) continue;
        say(`${step.name}: ${step.command}`);
        const words = [...wrap, 'bash', '-c', step.command];
        const outcome = await execute(step.name, words, commit.root, signal);
        outcomes.set(step.name, outcome);
        // Also if a file was edited meanwhile: an edit that is taken back must not hide the failure.
        if (outcome.result === 'FAILED') commit.recordFailure(step, outcome.log);
        if (outcome.result === 'passed' && isAsCommitted(step)) commit.recordPass(step, outcome.seconds);
        const { result, note = '' } = outcomes.get(step.name);
        say(`${step.name}: ${result} after ${outcome.seconds} s ${note}`.trim());
      }
    };
    return Promise.all(Array.from({ length: Math.max(1, Math.floor(jobs)) }, work));
  };
  const runTimed = async () => {
    await runLane('alone', 1);
    // Faults and clusters mostly wait, so two processors carry three clusters. A step of the faults has three itself.
    await runLane('faults', processors / 2);
    await runLane('clusters', processors * 1.5);
    // Each of these keeps a processor busy, and has helpers that must answer in time.
    await runLane('installing', processors);
  };
  await Promise.all([runLane('computing', processors / 2, WHEN_IDLE), runTimed()]);
  return outcomes;
}
