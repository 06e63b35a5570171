/**
 * Finds, for the commands, the ctdbd that the tool `ctdb` talks to. A command may share only the socket with it, as in another
 * container. The pid that ctdbd tells is then that of no process here, or of another one.
 */
import { realpathSync, statSync } from 'node:fs';
import { outputOf, type RunCommand } from '../base/command.ts';
import { systemReason } from '../base/errors.ts';
import { readProcess } from '../process/process-table.ts';
import { askCtdbPath } from './installation.ts';
import type { Ctdbd } from './caller.ts';
import { runCtdb } from './tool/run.ts';

/** The path to which `ctdb` connects (samba, ctdb/common/path.c). It needs no answer from ctdbd. */
export async function findSocket(run: RunCommand): Promise<string | undefined> {
  return (await askCtdbPath(run, 'socket', 'ctdbd')).answer;
}

/** Its socket, or its pid where only `ctdb` is installed. Undefined when neither can be found. */
export async function findCtdbd(run: RunCommand): Promise<Ctdbd | undefined> {
  const socket = await findSocket(run);
  if (socket !== undefined) return socket;
  const pid = Number(outputOf(await runCtdb(run, ['getpid'])));
  return isCtdbdHere(pid, undefined) ? pid : undefined;
}

/** Whether the pid that ctdbd has told means that ctdbd in our /proc too. Another ctdbd has another file as its socket. */
export function isCtdbdHere(pid: number, socket: string | undefined): boolean {
  if (readProcess(pid)?.name !== 'ctdbd') return false;
  if (socket === undefined) return true;
  try {
    // An absolute link, such as /var/run, would lead out of its root.
    const [ours, theirs] = [statSync(socket), statSync(`/proc/${pid}/root${realpathSync(socket)}`)];
    return ours.dev === theirs.dev && ours.ino === theirs.ino;
  } catch (error) {
    // Where we may not look into that process, its name has to do.
    return systemReason(error).code !== 'ENOENT';
  }
}
