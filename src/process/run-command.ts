import { spawn } from 'node:child_process';
import type { CommandOutcome, RunCommand } from '../base/command.ts';
import { errorText } from '../base/errors.ts';

// Where Samba's and CTDB's programs are when PATH does not name the directory. ctdbd's PATH depends on what started it.
const USUAL_DIRECTORIES = [
  '/usr/local/sbin',
  '/usr/local/bin',
  '/usr/sbin',
  '/usr/bin',
  '/sbin',
  '/bin',
  '/usr/local/samba/bin',
];

// The longest output is the list of Samba's shares, with about 100 bytes a share.
const MOST_OUTPUT_BYTES = 1_048_576;
const MOST_ERROR_BYTES = 65_536;

/**
 * timeout(1) of coreutils. It finds the program in PATH, so a directory that hangs does not stop this process. It ends the
 * program and its whole process group in time, also when this process has been killed.
 */
const TIMEOUT = '/usr/bin/timeout';
// From the end of a command until nobody holds its pipes, in milliseconds.
const CLOSE_MS = 250;

/** Its exit status when the program was not found, and when it may not be executed. */
const [NOT_FOUND, NOT_RUN] = [127, 126];
/** ld.so of glibc exits with 127 too, as in the middle of an upgrade of Samba. It does not translate these. */
const NOT_LOADED = /error while loading shared libraries|symbol lookup error|relocation error/;
/** When the time is over, GNU's timeout dies with its group. That of uutils exits with 124, or with 128 + SIGKILL. */
const TIMED_OUT = [null, 124, 137];

/**
 * Makes the function that runs commands in the environment `env`. They are searched in the absolute directories of its
 * PATH, because a relative one depends on the working directory, and then in the usual ones.
 *
 * Each command gets a process group of its own: `ctdb -T` sends SIGTERM to its whole group when its time is over. The
 * group is killed when the command has ended, or when this process exits before.
 */
export function makeRunCommand(env: Readonly<Record<string, string | undefined>>): RunCommand {
  const childEnv = commandEnvOf(env);

  return async (command, args, limitMs) => {
    try {
      return await runProgram(childEnv, [command, ...args], limitMs);
    } catch (error) {
      return { kind: 'failed', reason: errorText(error) };
    }
  };
}

/** `env` with the PATH in which commands are searched. */
export function commandEnvOf(env: Readonly<Record<string, string | undefined>>): NodeJS.ProcessEnv {
  const directories = (env['PATH'] ?? '').split(':').filter((directory) => directory.startsWith('/'));
  return { ...env, PATH: [...directories, ...USUAL_DIRECTORIES].join(':') };
}

function runProgram(env: NodeJS.ProcessEnv, words: string[], limitMs: number): Promise<CommandOutcome> {
  const { promise, resolve, reject } = Promise.withResolvers<CommandOutcome>();
  const startedAtMs = process.uptime() * 1_000;
  const child = spawn(TIMEOUT, ['-s', 'KILL', String(limitMs / 1_000), ...words], {
    env,
    cwd: '/',
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const [stdout, stderr] = [
    collect(child.stdout, MOST_OUTPUT_BYTES),
    collect(child.stderr, MOST_ERROR_BYTES),
  ];
  const killGroup = (): void => {
    process.off('exit', killGroup);
    try {
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // Nothing is left of it.
    }
  };
  if (child.pid !== undefined) process.on('exit', killGroup);
  child.on('exit', killGroup);
  child.on('error', reject);
  // A process that has left the group can keep the pipes open.
  const late = setTimeout(() => {
    resolve({ kind: 'timeout' });
    for (const pipe of child.stdio) pipe?.destroy();
  }, limitMs + CLOSE_MS).unref();
  child.on('close', (code, signal) => {
    clearTimeout(late);
    const isLate = process.uptime() * 1_000 - startedAtMs >= limitMs;
    if (code === NOT_FOUND && !NOT_LOADED.test(stderr())) resolve({ kind: 'missing' });
    else if (code === NOT_FOUND || code === NOT_RUN) resolve({ kind: 'failed', reason: stderr().trim() });
    else if (isLate && TIMED_OUT.includes(code)) resolve({ kind: 'timeout' });
    else if (code !== null) resolve({ kind: 'exited', code, stdout: stdout(), stderr: stderr() });
    else resolve({ kind: 'killed', signal: signal ?? 'unknown' });
  });
  return promise;
}

/**
 * Collects the output of a pipe up to the limit. The rest is read and dropped, so that the command does not block.
 * @param stream undefined when no descriptor was left for it
 */
function collect(stream: NodeJS.ReadableStream | undefined, mostBytes: number): () => string {
  let output = Buffer.alloc(0);
  stream?.on('data', (chunk: Buffer) => {
    if (output.length < mostBytes)
      output = Buffer.concat([output, chunk.subarray(0, mostBytes - output.length)]);
  });
  return () => output.toString('utf8');
}
