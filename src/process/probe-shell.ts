/**
 * Runs a holder's commands through a shell that is started before the answer to CTDB. A holder must not fork: its child
 * has the answer pipe until it is executed, and the holder's renewals wait for that, also on a stuck disk.
 */
import { spawn } from 'node:child_process';
import type { CommandOutcome, RunCommand } from '../base/command.ts';
import { shellWord } from '../base/shell-word.ts';
import { commandEnvOf } from './run-command.ts';

// Of timeout(1), when it has killed the command. Which one depends on the release of coreutils.
const TIMED_OUT = [124, 137];

const GONE: CommandOutcome = { kind: 'failed', reason: 'the shell has exited' };

/**
 * Starts the shell. It runs one command at a time, drops its stderr, and reports a missing one as exit status 127. It is
 * killed when `signal` is aborted, and exits at end of file if the holder is killed.
 */
export function startProbeShell(env: NodeJS.ProcessEnv, signal: AbortSignal): RunCommand {
  try {
    return start(env, signal);
  } catch {
    return () => Promise.resolve(GONE); // no memory or no descriptors, which must not cost the lock
  }
}

function start(env: NodeJS.ProcessEnv, signal: AbortSignal): RunCommand {
  let output = '';
  let finish: ((outcome: CommandOutcome) => void) | undefined;
  let isGone = false;
  const onGone = (): void => {
    isGone = true;
    finish?.(GONE);
  };
  // The argument only names it in `ps`.
  const shell = spawn('/bin/sh', ['-s', 'ctdb_etcd_lock-probe'], {
    env: commandEnvOf(env),
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  shell.on('error', onGone).on('exit', onGone);
  shell.stdin.on('error', onGone);
  shell.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
    const [stdout = '', status] = output.split('\0');
    if (status?.endsWith('\n') !== true) return;
    output = '';
    const code = Number(status);
    finish?.(TIMED_OUT.includes(code) ? { kind: 'timeout' } : { kind: 'exited', code, stdout, stderr: '' });
  });
  signal.addEventListener('abort', () => {
    try {
      if (!isGone && shell.pid !== undefined) process.kill(-shell.pid, 'SIGKILL');
    } catch {
      // Nothing is left of its process group.
    }
  });
  return (command, args, timeoutMs) =>
    new Promise((resolve) => {
      finish = resolve;
      const words = [String(timeoutMs / 1_000), command, ...args].map(shellWord).join(' ');
      if (isGone) resolve(GONE);
      else shell.stdin.write(`timeout --foreground -s KILL ${words} </dev/null; printf '\\000%d\\n' $?\n`);
    });
}
