/** Short talks with a ctdbd over its socket, for what the tool `ctdb` cannot do or is too slow for. None rejects. */
import { type Ctdbd, socketPathOf } from '../caller.ts';
import { ControlClient } from './control.ts';
import type { Daemon, DaemonState } from './control-port.ts';

/** Undefined when ctdbd was not found, has no socket, closes it, speaks another protocol, or has not let `talk` finish in time. */
export function withCtdbd<Result>(
  ctdbd: Ctdbd | undefined,
  timeoutMs: number | undefined,
  talk: (client: ControlClient, finish: (result: Result) => void) => void,
): Promise<Result | undefined> {
  if (ctdbd === undefined) return Promise.resolve(undefined);
  const { promise, resolve } = Promise.withResolvers<Result | undefined>();
  const fail = (): void => {
    resolve(undefined);
  };
  let client: ControlClient;
  try {
    client = new ControlClient(socketPathOf(ctdbd), fail);
  } catch {
    return Promise.resolve(undefined);
  }
  talk(client, resolve);
  // A reply that is waiting is read first: then it was this process that was late.
  const timer = timeoutMs === undefined ? undefined : setTimeout(() => setImmediate(fail), timeoutMs);
  return promise.finally(() => {
    clearTimeout(timer);
    client.close();
  });
}

export function askCtdbd(ctdbd: Ctdbd | undefined, timeoutMs: number): Promise<DaemonState | undefined> {
  return withCtdbd<DaemonState>(ctdbd, timeoutMs, (client, finish) => {
    client.readState(finish);
  });
}

/** Sends messages through a ctdbd. False when it has not taken them in time. */
export async function tellCtdbd(
  ctdbd: Ctdbd | undefined,
  timeoutMs: number,
  tell: (daemon: Daemon, state: DaemonState) => void,
): Promise<boolean> {
  const isTold = await withCtdbd<true>(ctdbd, timeoutMs, (client, finish) => {
    // It has to answer first. A hung ctdbd would send the messages when it wakes, however much later that is.
    client.readState((state) => {
      tell(client, state);
      // ctdbd reads in order, so this reply shows that it has sent them.
      client.readState(() => {
        finish(true);
      });
    });
  });
  return isTold ?? false;
}
