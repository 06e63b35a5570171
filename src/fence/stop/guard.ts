/**
 * While smbd is suspended, a shell waits on a pipe from the fence. If the fence dies, the pipe closes, and the shell runs this
 * program to end the suspension. The next fence would not do: there is none if ctdbd or the fence's own shell has died too.
 */
import { spawn } from 'node:child_process';
import type { Disposer } from '../../base/clock.ts';
import { attemptOf, type OnError } from '../attempt.ts';
import { GUARD_OPTION, ownProgram } from '../launcher.ts';
import type { Listener } from '../smbd.ts';

// systemd sends SIGTERM to all that is left of CTDB's service, and then waits for it. Descriptor 3 is as in launcher.ts.
const GUARD_SCRIPT = `trap '' TERM; read -r _ || "$@" 2>&3 3>&-`;

const START = 'start the guard, without which smbd stays suspended if the fence dies now';

/** The result dismisses the guard. Never throws. */
export function startGuard(listeners: readonly Listener[], onError: OnError): Disposer {
  const guard = attemptOf(onError)(START, () =>
    spawn('/bin/sh', ['-c', GUARD_SCRIPT, 'ctdb_etcd_lock-guard', ...ownProgram(), GUARD_OPTION], {
      cwd: '/',
      detached: true,
      env: {
        SUSPENDED: listeners.map(({ pid }) => pid).join(),
        SUSPENDED_GROUPS: listeners.map(({ groupId }) => groupId).join(),
      },
      stdio: ['pipe', 'ignore', 'ignore', 2],
    }).on('error', (error) => {
      onError(START, error);
    }),
  );
  guard?.stdin?.on('error', () => undefined); // it has exited, so there is nobody to dismiss
  return () => guard?.stdin?.end('\n');
}
