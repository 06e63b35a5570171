/**
 * Starts the fence, which is this program again, when a helper has no lock any more or did not get one. It is a process
 * of its own because it has to outlive the helper, and it never has the answer pipe.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { isSea } from 'node:sea';
import { errorText } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import type { Fence } from '../lock/fence.ts';
import { ETCD_TIMEOUT_MS } from '../lock/holder-watch.ts';
import type { Recoverd } from './caller.ts';

// The first argument of the fence. After a downgrade, the older program refuses it and takes no lock.
const FENCE_OPTION = '--fence';

/** What a helper tells its fence. After an upgrade the fence is newer than the helper, so keep this compatible. */
export interface FenceOrder {
  /** The arguments in the lock string. */
  readonly helperArgs: readonly string[];
  /** The helper's pid, if it held the lock. */
  readonly holderPid: number | undefined;
  /** The lock's directory, if the helper found it. testparm can hang while CTDB has no leader. */
  readonly directory: string | undefined;
  readonly etcdTimeoutMs: number;
}

/** Undefined unless a helper started this process as its fence. */
export function readFenceOrder(
  [first, ...helperArgs]: readonly string[],
  env: NodeJS.ProcessEnv,
): FenceOrder | undefined {
  const { FENCE_HOLDER: holder, FENCE_DIRECTORY: directory, FENCE_TIMEOUT_MS: timeout } = env;
  if (first !== FENCE_OPTION || timeout === undefined) return undefined;
  return {
    helperArgs,
    holderPid: holder ? Number(holder) : undefined,
    directory,
    etcdTimeoutMs: Number(timeout),
  };
}

/**
 * A shell waits beside a holder, because a second Node.js would double its memory.
 *
 * - It goes on after a line, or at end of file when the helper was killed. It ignores the signals that end a helper.
 * - Without a leader, CTDB starts a helper every few seconds. flock(1) keeps that to one fence, on a directory that only
 *   CTDB's user can open. Only a conflict (status 1) counts, and never for a former holder, whose fence is the stricter.
 * - CTDB's log comes as descriptor 3, because the runtime would change the flags of descriptor 2 for all who share it.
 */
const SCRIPT = `
trap '' HUP INT TERM
read -r line && FENCE_TIMEOUT_MS=$line
command exec 4<"/proc/$RECOVERD/fd"
flock -n 4
[ $? = 1 ] && [ -z "$FENCE_HOLDER" ] && exit
"$@" 2>&3 3>&- 4<&-
exit
`;

/** Unless it is disabled, it starts the fence when this process exits, at the latest. */
export class FenceLauncher implements Fence {
  readonly #recoverd: Recoverd;
  readonly #log: Pick<Log, 'error'>;
  #shell: ChildProcess | undefined;
  #directory: string | undefined;
  #hasHeld = false;
  #isDone = false;

  constructor(recoverd: Recoverd, log: Pick<Log, 'error'>) {
    this.#recoverd = recoverd;
    this.#log = log;
    process.once('exit', () => {
      if (this.#shell === undefined) this.start(ETCD_TIMEOUT_MS);
    });
  }

  /** For `fence = no`. */
  disable(): void {
    this.#isDone = true;
  }

  setDirectory(directory: string): void {
    this.#directory = directory;
  }

  arm(etcdTimeoutMs: number): void {
    this.#hasHeld = true;
    if (!this.#isDone) this.#spawn(etcdTimeoutMs);
  }

  start(etcdTimeoutMs: number): void {
    if (this.#isDone) return;
    this.#isDone = true;
    if (this.#shell === undefined) this.#spawn(etcdTimeoutMs);
    this.#shell?.stdin?.end(`${etcdTimeoutMs}\n`);
  }

  #spawn(etcdTimeoutMs: number): void {
    const program = [
      process.execPath,
      ...(isSea() ? [] : [...process.execArgv, ...process.argv.slice(1, 2)]),
    ];
    const args = [
      '-c',
      'eval "$SCRIPT"',
      'ctdb_etcd_lock-fence',
      ...program,
      FENCE_OPTION,
      ...process.argv.slice(2),
    ];
    const env = {
      ...this.#recoverd.env,
      UV_THREADPOOL_SIZE: undefined, // the helper's own; it would cost the fence a second start (packaging/build/boot.cjs)
      SCRIPT, // not an argument: `ps` shows those
      RECOVERD: String(this.#recoverd.pid),
      FENCE_HOLDER: this.#hasHeld ? String(process.pid) : undefined,
      FENCE_DIRECTORY: this.#directory,
      FENCE_TIMEOUT_MS: String(etcdTimeoutMs),
    };
    const onError = (error: unknown): void => {
      this.#shell = undefined;
      this.#log.error(
        'fence-failed',
        `Cannot start the fence: ${errorText(error)}; check /bin/sh and the free memory`,
      );
    };
    try {
      this.#shell = spawn('/bin/sh', args, {
        cwd: '/',
        detached: true,
        env,
        stdio: ['pipe', 'ignore', 'ignore', 2],
      });
      this.#shell.on('error', onError);
      this.#shell.on('exit', (_, signal) => {
        this.#shell = undefined;
        if (signal === 'SIGKILL' && !this.#isDone) this.#spawn(etcdTimeoutMs);
      });
      this.#shell.stdin?.on('error', () => undefined); // the exit of the shell follows
    } catch (error) {
      onError(error);
    }
  }
}
