import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import type { UptimeClock } from '../base/clock.ts';
import { errorText } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import type { Watchdog } from '../lock/watchdog.ts';
import { readProcess } from './process-table.ts';

/** For `watchdog = no`. */
export const NO_WATCHDOG: Watchdog = {
  feed: () => undefined,
  release: () => undefined,
};

/** The running watchdog. No method throws. */
export interface WatchdogProcess {
  /** Sends a line of input, which is read when the limit before it is reached. */
  write(line: string): void;
  /** Makes the process read its input at once. */
  wake(): void;
  /** True when the process is stopped (SIGSTOP) and cannot act. False when it runs, or when that is unknown. */
  isStopped(): boolean;
  /** Closes the pipes of the process, which makes it exit. */
  end(): void;
}

/**
 * Starts the process. `onEnd` is called once, later, when it has ended. `wasKilled` is false when it could not be started, or
 * ended by itself, as a bash without its libraries does.
 * @param uptime the kernel's uptime now, in hundredths of a second; 0 when it is not known
 * @param line what it is told first; a helper that is frozen right after the start is then killed too
 * @throws {Error} when Node throws a failed fork instead of passing it to `onEnd` (ENOMEM, EPERM)
 */
export type SpawnWatchdog = (
  uptime: number,
  line: string,
  onEnd: (reason: string, wasKilled: boolean) => void,
) => WatchdogProcess;

// From a start that failed until the next try, in milliseconds.
const RETRY_MS = 60_000;

// A process that has ended is replaced at once, but no more often than this, in milliseconds. Otherwise the next renewal
// replaces it.
const AGAIN_MS = 1_000;

/**
 * Makes the watchdog.
 * @param clock its `uptimeOf` is NaN where the kernel's uptime cannot be used
 */
export function makeWatchdog(
  clock: Pick<UptimeClock, 'now' | 'uptimeOf'>,
  log: Pick<Log, 'warning'>,
  spawnProcess: SpawnWatchdog = spawnWatchdog,
): Watchdog {
  let running: WatchdogProcess | undefined;
  let wakesAt = NaN; // the limit up to which the process sleeps
  let retryAtMs = -Infinity;
  let isReleased = false;
  let fedMs = 0; // what it was told last
  let replacedAtMs = -Infinity;
  const warned = new Set<string>();

  const warnOnce = (id: string, message: string): void => {
    if (!isReleased && !warned.has(message)) log.warning(id, message);
    warned.add(message);
  };
  const onNoStart = (reason: string): void => {
    running = undefined;
    retryAtMs = clock.now() + RETRY_MS;
    const remedy = 'a stalled helper is not killed; correct this, or install bash, or set watchdog = no';
    warnOnce('warn-watchdog', `No watchdog (${reason}): ${remedy}`);
  };
  const onEnd = (reason: string, wasKilled: boolean): void => {
    running = undefined;
    if (!wasKilled) {
      onNoStart(reason);
      return;
    }
    warnOnce('warn-watchdog', `The watchdog is being restarted (${reason})`);
    if (clock.now() < replacedAtMs + AGAIN_MS) return;
    replacedAtMs = clock.now();
    start();
  };
  /** The instant at which to kill, or what is left until then. */
  const lineOf = (untilMs: number): string => {
    const limitMs = clock.uptimeOf(untilMs);
    return Number.isFinite(limitMs) ? `${hundredths(limitMs)}` : `+${hundredths(untilMs - clock.now())}`;
  };
  const start = (): void => {
    if (isReleased || clock.now() < retryAtMs) return;
    try {
      running = spawnProcess(hundredths(clock.uptimeOf(clock.now())), lineOf(fedMs), onEnd);
      wakesAt = clock.uptimeOf(fedMs);
    } catch (error) {
      onNoStart(errorText(error)); // the lock must not be lost because there is no watchdog
    }
  };

  return {
    feed(untilMs) {
      fedMs = untilMs;
      if (running === undefined) {
        start();
        return;
      }
      running.write(`${lineOf(untilMs)}\n`);
      const limitMs = clock.uptimeOf(untilMs);
      // Waking the process for each line would cost half as much as a renewal.
      if (!(limitMs >= wakesAt)) running.wake();
      wakesAt = limitMs;
      if (running.isStopped())
        warnOnce(
          'warn-watchdog-stopped',
          'The watchdog is stopped: a stalled helper is not killed; run kill -CONT with the pid of ctdb_etcd_lock-watchdog',
        );
    },
    release() {
      isReleased = true;
      running?.end();
    },
  };
}

/** Hundredths of a second, rounded up; 0 for NaN and for less than 0. */
function hundredths(ms: number): number {
  return Math.max(0, Math.ceil(ms / 10)) || 0;
}

/**
 * The script that bash runs. Arguments: the helper's pid; the uptime now, in hundredths of a second; and the file that
 * shows the uptime later, or /dev/null. Each line of input says when to kill: `LIMIT`, an uptime, or `+LEFT`, from the
 * moment at which the line is read. The first line is an argument. Only builtins are used, so that no program is started.
 *
 * - Signals that end or stop a process are ignored, because they can be sent to a whole cgroup, as by `systemctl stop`. A
 *   frozen helper does not act on them, and must still be killed.
 * - `LIMIT` is an instant, so a watchdog that was delayed does not grant more time, and a suspend counts at
 *   the next look.
 * - The uptime is read before the lines. So a helper is killed only when no line had come by that uptime. When the file
 *   cannot be read (ENFILE, ENOMEM, lxcfs), the time that was waited is added to the last uptime.
 * - The script waits at descriptor 3, where only line feeds come. A `read` whose time is over can lose a part of a line.
 * - End of file means that the helper has ended. Its pid cannot belong to another process before that. A helper that
 *   exits by itself sends the line `end` first; without it, the helper was killed or has crashed.
 * - Descriptor 4 is CTDB's log. A write to it can block, so it comes after the kill.
 */
const SCRIPT = `
trap '' HUP INT QUIT TERM USR1 USR2 PIPE TSTP TTIN TTOU
pid=$1 up=$2 uptime=$3 limit=$4
finish() {
  while read -r line; do said=$line; done
  [[ $said == end ]] ||
    echo "Lock lost - the helper (pid $pid) was killed or has crashed; look for the OOM killer in the kernel's log [lost-killed]" >&4
  exit 0
}
while :; do
  { IFS=' ' read -r seconds _ <"$uptime"; } 2>/dev/null && up=$((10#\${seconds/./}))
  while read -r -t 0; do
    read -r line || finish
    [[ $line == end ]] && said=end || limit=$line
  done
  [[ $limit == +* ]] && limit=$((up + limit))
  left=$((limit - up))
  ((left > 0)) || break
  slice=$((left < 1000 ? left : 1000))
  printf -v wait '%d.%02d' $((slice / 100)) $((slice % 100))
  read -r -t "$wait" -u 3
  status=$?
  ((status == 1)) && finish
  ((status > 128)) && up=$((up + slice))
done
kill -KILL "$pid" &&
  echo "Lock lost - the watchdog killed the helper (pid $pid), which was stalled past its deadline; check this node's memory, swap and load [lost-watchdog]" >&4
`;

const BASH = '/bin/bash';
// The name in `ps`, instead of bash's own.
const TITLE = 'ctdb_etcd_lock-watchdog';

/**
 * Starts bash as the watchdog of the process `pid`. It does not get stdout, which would hide the end of the helper from
 * CTDB. Its environment has no BASH_ENV that could make it run other code. It has a process group of its own, so that a
 * signal to the group of the helper, such as Ctrl-Z, does not stop both.
 */
export function spawnWatchdog(
  uptime: number,
  line: string,
  onEnd: (reason: string, wasKilled: boolean) => void,
  pid = process.pid,
): WatchdogProcess {
  const values = [pid, uptime, uptime > 0 ? '/proc/uptime' : '/dev/null', line].map(String);
  // The type says that the pipes may be missing: there are none when no descriptor was left (EMFILE, ENFILE).
  const child: ChildProcess = spawn(
    BASH,
    ['--noprofile', '--norc', '-c', 'eval "$SCRIPT"', TITLE, ...values],
    {
      argv0: TITLE,
      cwd: '/',
      detached: true,
      env: { SCRIPT }, // not an argument: `ps` shows those
      stdio: ['pipe', 'ignore', 'ignore', 'pipe', 2],
    },
  );
  child.on('error', (error) => {
    onEnd(error.message, false);
  });
  child.on('exit', (code, signal) => {
    const reason = signal === null ? `it exited with status ${String(code)}` : `it was killed by ${signal}`;
    onEnd(reason, signal !== null);
  });
  // Node's type says that the second end is for reading only. It is a socket, used like the first.
  const pipes = [child.stdin, (child.stdio as ChildProcess['stdio'] | undefined)?.[3] as Socket | undefined];
  for (const pipe of pipes) pipe?.on('error', () => undefined); // the end of the process follows
  const sayEnd = (): void => {
    pipes[0]?.write('end\n');
  };
  process.on('exit', sayEnd);
  child.on('close', () => process.off('exit', sayEnd));
  return {
    write: (line) => pipes[0]?.write(line),
    wake: () => pipes[1]?.write('\n'),
    // Not state t: under strace a process is in that for a moment with each call.
    isStopped: () => child.pid !== undefined && readProcess(child.pid)?.state === 'T',
    end: () => {
      sayEnd();
      for (const pipe of pipes) pipe?.destroy();
    },
  };
}
