import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { spawn } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { patienceMs } from './real-time.ts';

const children = new Set();
const directories = new Set();

process.once('exit', () => {
  for (const child of children) child.kill('SIGKILL');
  for (const directory of directories) rmSync(directory, { recursive: true, force: true });
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));

/**
 * Starts a program that never outlives this process: it is killed when this process exits in whatever way, SIGKILL
 * included (the kernel's parent-death signal). Its pid is the program's own.
 */
export function spawnTied(command, args, options) {
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', command, ...args], options);
  children.add(child);
  child.once('exit', () => children.delete(child));
  return child;
}

/** Makes an empty directory that is removed when this process exits, unless it is killed. */
export async function temporaryDirectory(purpose, parent = tmpdir()) {
  const directory = await mkdtemp(join(parent, `ctdb-etcd-lock-${purpose}-`));
  directories.add(directory);
  return directory;
}

/** Removes a directory of `temporaryDirectory` ahead of time. */
export function removeTemporaryDirectory(directory) {
  rmSync(directory, { recursive: true, force: true });
  directories.delete(directory);
}

/**
 * Runs a program to its end and resolves to what it said. Rejects only when it cannot be started.
 * @param options those of `spawn`, and `limitMs`, after which it gets SIGKILL
 * @returns `{ status, signal, stdout, stderr }`; the status is null after a signal
 */
export function run(command, args, options = {}) {
  const { limitMs = patienceMs(20_000), ...spawnOptions } = options;
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], ...spawnOptions });
    children.add(child);
    const said = { stdout: '', stderr: '' };
    child.stdout?.setEncoding('utf8').on('data', (text) => (said.stdout += text));
    child.stderr?.setEncoding('utf8').on('data', (text) => (said.stderr += text));
    const limit = setTimeout(() => {
      child.kill('SIGKILL');
      // Its own children can keep the pipes open for ever.
      for (const pipe of [child.stdout, child.stderr]) pipe?.destroy();
    }, limitMs);
    child.once('error', reject);
    child.once('close', (status, signal) => {
      clearTimeout(limit);
      children.delete(child);
      resolve({ status, signal, ...said });
    });
  });
}

/** Like `run`, and rejects unless the exit status is 0; resolves to what the program wrote on stdout. */
export async function runChecked(command, args, options = {}) {
  const { status, signal, stdout, stderr } = await run(command, args, options);
  if (status !== 0)
    throw new Error(`${command} ${args.join(' ')} ended with ${String(status ?? signal)}: ${stderr.trim()}`);
  return stdout;
}

/** The state letter of /proc/PID/stat (R, S, D, T, Z …); undefined when there is no such process. */
export function processState(pid) {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The second field is the program's name in parentheses, which may itself hold spaces and parentheses.
    return stat.slice(stat.lastIndexOf(')') + 2, stat.lastIndexOf(')') + 3);
  } catch {
    return undefined;
  }
}

/** True while the process exists and is not a zombie. */
export function isRunning(pid) {
  const state = processState(pid);
  return state !== undefined && state !== 'Z' && state !== 'X';
}

/** The pids of the running children of `pid`, all threads considered. */
export function childrenOf(pid) {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      readFileSync(`/proc/${pid}/task/${thread}/children`, 'latin1').split(' ').filter(Boolean).map(Number),
    );
  } catch {
    return [];
  }
}
