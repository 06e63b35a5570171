/** Keeps a fence at work for as long as ctdbd lives: over a new connection if one ends, and below a new shell if that dies. */
import { type Clock, sleepUntil } from '../base/clock.ts';
import { errorText } from '../base/errors.ts';
import { socketOf } from '../ctdb/caller.ts';
import { ControlClient } from '../ctdb/socket/control.ts';
import { ProtocolError } from '../ctdb/socket/packet.ts';
import { hasExited } from '../process/process-table.ts';
import { setProcessName } from '../process/runtime.ts';
import { FENCE_TITLE } from './launcher.ts';
import { Fence, type FenceTools } from './loop.ts';
import { STEP_MS } from './timing.ts';

// ctdbd closes its socket a moment before it is gone.
const EXIT_MS = 2_000;

interface Lifetime {
  readonly ctdbdPid: number;
  /** The shell that starts this process again (launcher.ts). */
  readonly supervisorPid: number;
  readonly tools: Omit<FenceTools, 'daemon'>;
  readonly clock: Clock;
  readonly onFailure: (what: string) => void;
  /** Starts a new shell, with a fence of its own. */
  readonly restart: () => void;
}

/** Runs a fence over one connection to ctdbd. Resolves when that has ended, with the reason if it was a failure. */
async function watchCtdbd({ ctdbdPid, tools, clock }: Lifetime, isOver: () => boolean): Promise<unknown> {
  const { promise: ended, resolve } = Promise.withResolvers<unknown>();
  const daemon = new ControlClient(socketOf(ctdbdPid), resolve);
  const fence = new Fence({ ...tools, daemon });
  daemon.listen(fence);
  let isNamed = false;
  let isOpen = true;
  const step = (nowMs: number): void => {
    if (!isOpen) return;
    if (isOver()) daemon.close();
    fence.step(nowMs);
    if (isNamed || !fence.isWatching) return;
    isNamed = true;
    setProcessName(FENCE_TITLE);
    tools.readIsEnabled((isEnabled) => {
      if (isEnabled) tools.machine.endStaleSuspension();
    });
  };
  // After a stall of this process, timers come before the answers that are waiting. `setImmediate` comes after them.
  let firedAtMs = clock.now();
  const stop = clock.every(STEP_MS, (nowMs) => {
    if (nowMs - firedAtMs < 2 * STEP_MS) step(nowMs);
    else setImmediate(step, nowMs);
    firedAtMs = nowMs;
  });
  step(firedAtMs);
  const failure = await ended;
  isOpen = false;
  stop();
  fence.close();
  setProcessName();
  return failure;
}

/** Resolves when ctdbd has exited, or another process takes over. */
export async function keepWatching(lifetime: Lifetime): Promise<void> {
  const { ctdbdPid, supervisorPid, clock, onFailure, restart } = lifetime;
  const isOrphan = (): boolean => process.ppid !== supervisorPid;
  const isCtdbdAlive = (): boolean => !hasExited(ctdbdPid);
  const forever = new AbortController().signal;
  // ctdbd also closes the connection of a banned node's client, when somebody asks whether that process exists.
  while (isCtdbdAlive() && !isOrphan()) {
    const failure = await watchCtdbd(lifetime, isOrphan).catch((error: unknown) => error);
    if (failure === undefined) continue;
    const untilMs = clock.now() + EXIT_MS;
    while (isCtdbdAlive() && clock.now() < untilMs)
      await sleepUntil(clock, clock.now() + STEP_MS / 5, forever);
    const what = failure instanceof ProtocolError ? 'does not understand' : 'cannot reach';
    if (isCtdbdAlive())
      onFailure(
        `This node is not protected: the fence ${what} ctdbd: ${errorText(failure)}; please report it`,
      );
  }
  if (!isCtdbdAlive()) return;
  onFailure('The shell of the fence has ended, and is started again');
  restart();
}
