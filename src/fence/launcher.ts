/**
 * Starts the fence, which is this program again. At the end of each recovery ctdbd runs a helper on every node, also on one
 * that may not lead. So no node serves files without having come here. This is all that the helper loads of the fence.
 */
import { spawn } from 'node:child_process';
import { isSea } from 'node:sea';
import { errorText } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import type { Caller } from '../ctdb/caller.ts';

/** The first argument of the fence. The arguments of the lock string follow. */
export const FENCE_OPTION = '--fence';

/** The only argument of this program when the guard of a suspension runs it (stop/guard.ts). */
export const GUARD_OPTION = '--resume-smbd';

/** The fence's name in `ps`, but only while it is connected to ctdbd and understands it. The commands look for it. */
export const FENCE_TITLE = 'ctdb_etcd_fence';

/**
 * The shell starts the fence again until that exits with 0, which it does when ctdbd has exited.
 *
 * - flock(1) keeps it to one shell for each ctdbd, on a directory that only CTDB's user can open.
 * - Status 2 is another program at this path, such as Samba's helper, and 126 and 127 are none at all. They will not get better.
 * - A fence that keeps crashing is started only every 30 s, or it would flood the log. `sleep` adds its arguments.
 * - CTDB's log comes as descriptor 3, because the runtime would change the flags of descriptor 2 for all who share it.
 */
const SUPERVISOR_SCRIPT = `
say() { echo "$1 [fence-failed]" >&3; }
[ -d "/proc/$CTDBD" ] || exit
command exec 4<"/proc/$CTDBD/fd" && flock -n -E 75 4
case $? in
  0) ;;
  75) exit ;;
  *) say "Cannot start the fence: flock failed on /proc/$CTDBD/fd; install util-linux, and look for SELinux denials"; exit ;;
esac
quick=0
until began=$(date +%s); "$@" 2>&3 3>&- 4<&-; do
  status=$?
  [ -d "/proc/$CTDBD" ] || exit
  case $status in
    2 | 126 | 127) say "Cannot start the fence: its program exits with $status; install the package again, then run ctdb recover"; exit ;;
  esac
  say "The fence has ended with status $status, and is started again"
  quick=$(($(date +%s) - began < 10 ? quick + 1 : 0))
  sleep 0.5 "$((quick > 5 ? 30 : 0))" 3>&- 4<&- || exit
done
`;

/** The arguments of the lock string, if a helper has started this process as the fence. */
export function fenceArgsOf(
  [first, ...rest]: readonly string[],
  env: NodeJS.ProcessEnv,
): string[] | undefined {
  return first === FENCE_OPTION && env['CTDBD'] !== undefined ? rest : undefined;
}

/** The words that start this program, packed or not. */
export function ownProgram(): string[] {
  return [process.execPath, ...(isSea() ? [] : [...process.execArgv, ...process.argv.slice(1, 2)])];
}

/** Does nothing if a fence runs. Never throws. Call it before the answer to CTDB, because a holder must not fork. */
export function startFence(
  { ctdbdPid, env }: Pick<Caller, 'ctdbdPid' | 'env'>,
  helperArgs: readonly string[],
  log: Pick<Log, 'error'>,
): void {
  const onError = (error: unknown): void => {
    log.error(
      'fence-failed',
      `Cannot start the fence: ${errorText(error)}; check /bin/sh and the free memory`,
    );
  };
  try {
    spawn(
      '/bin/sh',
      ['-c', 'eval "$SCRIPT"', 'ctdb_etcd_lock-fence', ...ownProgram(), FENCE_OPTION, ...helperArgs],
      {
        cwd: '/',
        detached: true,
        env: {
          ...env,
          UV_THREADPOOL_SIZE: undefined, // the helper's own; it would cost the fence a second start (packaging/build/boot.cjs)
          SCRIPT: SUPERVISOR_SCRIPT, // not an argument: `ps` shows those
          CTDBD: String(ctdbdPid),
        },
        stdio: ['ignore', 'ignore', 'ignore', 2],
      },
    )
      .on('error', onError)
      .unref();
  } catch (error) {
    onError(error);
  }
}
