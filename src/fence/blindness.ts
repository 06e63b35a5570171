/**
 * Finds out beforehand whether a stop would miss smbd's sessions. That `findSmbd` finds nothing does not tell, because the
 * node may have no smbd. So this looks for other signs of one: its helper process, and its ports.
 */
import { isDeepStrictEqual } from 'node:util';
import { outputOf, type RunCommand } from '../base/command.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { errorText } from '../base/errors.ts';
import { hasExited, listProcesses, openFilesOf } from '../process/process-table.ts';
import { type TcpListener, tcpListenersOf } from '../process/tcp-listeners.ts';
import type { FenceReport } from '../ctdb/fence-report.ts';
import { findSmbd } from './smbd.ts';

export interface Sight {
  /** An smbd of this ctdbd that listens, and whose sessions a stop finds. */
  readonly listenerPid?: number;
  /** Why a stop would miss sessions, as a clause. Both are undefined on a node without smbd. */
  readonly blind?: string;
  /** testparm is installed, but has not told the ports. */
  readonly isUnsure?: true;
}

export interface SightTools {
  readonly run: RunCommand;
  readonly sleep: (ms: number) => Promise<unknown>;
}

/** What `check` and the log say. */
export const blindDiagnostic = (reason: string): Diagnostic => ({
  id: 'fence-blind',
  message: `the fence cannot find smbd's sessions (${reason}), so this node can lose writes when it is cut off`,
  remedy:
    "set clustering = yes for CTDB's smbd, which then uses the users and the SID in CTDB: without it, files are granted twice; in a container, give ctdbd SYS_PTRACE and smbd's pid namespace; run smbd under its own name, and not from a socket unit; if CTDB serves no SMB on this node, add fence-blind to accept_warnings",
});

const SMB_PORT = 445;

// The listener forks it and gives it this name, whatever its own is (samba, source3/smbd/server.c).
const NOTIFYD = 'smbd-notifyd';

// testparm waits for CTDB when smb.conf includes the registry.
const TESTPARM_MS = 3_000;

// An smbd that exits has its port for a moment longer than its children and its databases.
const CONFIRM_MS = 1_000;

// smbd mostly starts soon after the fence, so the pause between two looks begins short, and doubles.
const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 60_000;

/** @throws when this process may not look */
function listensOn(pid: number, listeners: readonly TcpListener[]): boolean {
  return openFilesOf(pid).some(({ target }) => listeners.some((one) => one.target === target));
}

async function look(ctdbdPid: number, run: RunCommand): Promise<Sight> {
  // Before the search: smbd listens last, so one that starts meanwhile is not missed.
  const listening = tcpListenersOf(ctdbdPid);
  let hidden: string | undefined;
  try {
    const { listeners, failures } = findSmbd(ctdbdPid);
    // Under a socket unit, a session looks like a listener, but has no socket that listens.
    const found = listeners.find(({ pid }) => listensOn(pid, tcpListenersOf(pid)));
    if (found !== undefined) return { listenerPid: found.pid };
    if (failures.length > 0) return { blind: `it may not look into smbd: ${errorText(failures[0])}` };
    const all = listProcesses();
    const parents = all.filter(({ name }) => name === NOTIFYD).map(({ parentPid }) => parentPid);
    const renamed = all.find(
      ({ pid, name }) => parents.includes(pid) && name !== 'smbd' && listensOn(pid, listening),
    );
    if (renamed !== undefined) return { blind: `smbd runs as "${renamed.name}"` };
  } catch (error) {
    // SELinux hides other processes also on a node without smbd.
    hidden = errorText(error);
  }
  const told = await run('testparm', ['-s', '--parameter-name=smb ports'], TESTPARM_MS);
  // Always 445: a socket unit has ports of its own, and ctdbd's container may have no smb.conf.
  const ports = [SMB_PORT, ...(outputOf(told)?.match(/\b\d+\b/g) ?? []).map(Number)];
  const port = listening.find((one) => ports.includes(one.port))?.port;
  const isUnsure = outputOf(told) === undefined && told.kind !== 'missing';
  if (port === undefined) return isUnsure ? { isUnsure } : {};
  return { blind: hidden ?? `port ${port} is open, and it sees no smbd of this ctdbd that listens` };
}

/**
 * What this process sees, with its capabilities.
 * @throws when /proc does not show the sockets
 */
export async function findSight(ctdbdPid: number, { run, sleep }: SightTools): Promise<Sight> {
  const first = await look(ctdbdPid, run);
  if (first.blind === undefined) return first;
  await sleep(CONFIRM_MS);
  return look(ctdbdPid, run);
}

/**
 * Tells the first judgment and each change, until ctdbd has exited. At rest it reads a few small files a minute: it searches
 * again only when smbd has exited, or, while it knows none, when other sockets listen than before or testparm has failed.
 */
export async function watchSight(
  ctdbdPid: number,
  tools: SightTools,
  onChange: (judgment: FenceReport['sight']) => void,
): Promise<void> {
  let sight: Sight | undefined;
  let told: FenceReport['sight'];
  let listeners: string | undefined;
  const mayHaveChanged = (): boolean => {
    if (sight?.listenerPid !== undefined) return hasExited(sight.listenerPid);
    const before = listeners;
    listeners = JSON.stringify(tcpListenersOf(ctdbdPid));
    return listeners !== before || sight?.isUnsure === true;
  };
  for (let nth = 0; ; nth += 1) {
    await tools.sleep(Math.min(FIRST_PAUSE_MS * 2 ** nth, LONGEST_PAUSE_MS));
    if (hasExited(ctdbdPid)) return;
    try {
      if (!mayHaveChanged()) continue;
      sight = await findSight(ctdbdPid, tools);
    } catch (error) {
      listeners = undefined;
      sight = { blind: errorText(error) };
    }
    // A look that has found out nothing withdraws no warning.
    if (sight.isUnsure === true && told?.blind !== undefined) continue;
    const judgment = sight.isUnsure === true ? undefined : { blind: sight.blind };
    if (nth === 0 || !isDeepStrictEqual(judgment, told)) onChange(judgment);
    told = judgment;
  }
}
