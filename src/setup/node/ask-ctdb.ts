/** Questions to CTDB before a node is changed. An answer that does not come is never taken for a no. */
import { outputOf, type RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { type CtdbConf, readCtdbConf } from '../../ctdb/files/conf.ts';
import type { Environment } from '../../ctdb/files/paths.ts';
import { isDown, noAnswerOf } from '../../ctdb/tool/daemon.ts';
import { runCtdb } from '../../ctdb/tool/run.ts';
import { patiently } from './read.ts';

// The usual limits are made for monitoring. A change of the node can wait for a busy machine.
const LEAST_TIMEOUT_MS = 15_000;

/** Like `run`, but throws a `SetupError` for a program that hangs or is killed. */
export const insisting =
  (run: RunCommand): RunCommand =>
  async (program, args, usualMs) => {
    const timeoutMs = Math.max(usualMs, LEAST_TIMEOUT_MS);
    const outcome = await run(program, args, timeoutMs);
    if (outcome.kind === 'exited' || outcome.kind === 'missing') return outcome;
    // A script of `sh -c` is known by the name that follows it.
    const words = [program, ...args];
    const command = words.slice(words.includes('-c') ? words.indexOf('-c') + 2 : 0).join(' ');
    const why =
      outcome.kind === 'timeout'
        ? `did not answer within ${timeoutMs / 1_000} s`
        : outcome.kind === 'killed'
          ? `was killed by ${outcome.signal}`
          : `failed: ${outcome.reason}`;
    throw new SetupError('setup-program', `${command} ${why}`, 'fix that and repeat the command');
  };

/** @throws {SetupError} for a ctdb.conf that exists and cannot be read */
export async function mustReadCtdbConf(run: RunCommand, env: Environment): Promise<CtdbConf> {
  const conf = await patiently(
    () => readCtdbConf(run, env),
    ({ unread }) => unread?.why === 'hung',
  );
  if (conf.unread === undefined || conf.unread.why === 'absent') return conf;
  const message = `cannot read ${quote(conf.path)}: ${conf.unread.message}`;
  throw new SetupError('setup-file', message, 'fix that and repeat the command');
}

/** `lock` is empty for a ctdbd without a lock. If CTDB does not tell, it is undefined, and `doubt` is a message. */
export type RunningLock =
  'down' | { readonly lock: string } | { readonly lock: undefined; readonly doubt: string };

export async function readRunningLock(run: RunCommand): Promise<RunningLock> {
  const outcome = await runCtdb(run, ['getreclock'], LEAST_TIMEOUT_MS);
  const lock = outputOf(outcome);
  if (lock !== undefined) return { lock };
  const noAnswer = noAnswerOf(outcome);
  return isDown(noAnswer) ? 'down' : { lock, doubt: `CTDB may be running with any lock: ${noAnswer.reason}` };
}
