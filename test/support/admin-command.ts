import { spawn } from 'node:child_process';
import { helperProgram, SYSTEM_PATH } from './mutex-parent.ts';
import { run } from './processes.ts';
import { patienceMs } from './real-time.ts';
import { waitFor } from './wait.ts';

// Without these a command would read the machine's /etc/ctdb, and ask its tools.
const NO_CTDB = { CTDB_BASE: '/nonexistent/ctdb', PATH: SYSTEM_PATH };

/** Runs the packed binary as an administrator does whose output goes into a pipe. */
export function runAdmin(args, env) {
  return run(helperProgram(), args, { env: { ...NO_CTDB, ...env } });
}

/**
 * Runs it on a terminal of its own (script(1)), types `typed`, and resolves to all that the terminal showed.
 * @param columns 0 for a terminal that does not tell its width
 */
export async function runOnTerminal(args, env, typed, columns = 0) {
  const command = [helperProgram(), ...args].map((word) => `'${word}'`).join(' ');
  const child = spawn('script', ['-qefc', `stty cols ${columns}; exec ${command}`, '/dev/null'], {
    env: { ...NO_CTDB, ...env, SHELL: '/bin/sh', TERM: 'xterm' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let shown = '';
  child.stdout.setEncoding('utf8').on('data', (text) => (shown += text));
  const seen = (text) => waitFor(`the terminal shows ${text.source}`, () => text.test(shown));
  const closed = new Promise((resolve) => child.once('close', resolve));
  const limit = setTimeout(() => child.kill('SIGKILL'), patienceMs(20_000));
  child.stdin.write(typeof typed === 'string' ? typed : await typed(seen));
  const status = await closed;
  clearTimeout(limit);
  return { status, shown };
}
