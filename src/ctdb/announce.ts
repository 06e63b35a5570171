import type { RunCommand } from '../base/command.ts';
import { socketOf } from './caller.ts';
import { ControlClient } from './control.ts';
import type { Handover } from './control-port.ts';
import { outputOf, runCtdb } from './tool.ts';

const TIMEOUT_MS = 3_000;

/**
 * Tells the fences of all nodes of a handover. They log it, and turn their leader role on again if the command loses its
 * node. The tool `ctdb` cannot send a message. False when ctdbd has not taken it. Never rejects.
 */
export async function announceHandover(run: RunCommand, handover: Omit<Handover, 'kind'>): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const fail = (): void => {
    resolve(false);
  };
  let client: ControlClient;
  try {
    client = new ControlClient(socketOf(Number(outputOf(await runCtdb(run, ['getpid'])))), fail);
  } catch {
    return false;
  }
  client.send('all', { kind: 'handover', ...handover, timeoutMs: Math.ceil(handover.timeoutMs) });
  // ctdbd reads in order, so this reply shows that it has sent the note.
  client.readState(() => {
    resolve(true);
  });
  const timer = setTimeout(fail, TIMEOUT_MS);
  return promise.finally(() => {
    clearTimeout(timer);
    client.close();
  });
}
