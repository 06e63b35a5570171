/**
 * The lock that this node's helper found held by a leader at the end of the last recovery, whatever the node's files have
 * named before or since. The helper tells it to the fence in a file beside ctdbd's socket, which outlives a fence that is
 * started again. Other releases read it too: add fields, change none.
 */
import { writeFileSync } from 'node:fs';
import { systemReason } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import { readFileInTime } from '../base/read-file.ts';
import type { Endpoint } from '../config/config.ts';
import { besideSocket } from './caller.ts';

export interface CheckedLock {
  readonly directory: string;
  readonly clusterId: string | undefined;
  readonly endpoints: readonly Endpoint[];
  /** Its holder is no node of this cluster. */
  readonly isForeign: boolean;
}

/**
 * - `foreign`: the last check has found another cluster's lock, and no other one is known.
 * - `incomplete`: a helper has checked a lock, and could not write which.
 * - undefined: no news, so what the fence knows still holds. The file cannot be read then, or the helpers of this ctdbd have
 *   written none yet.
 */
export type CheckResult = CheckedLock | 'foreign' | 'incomplete' | undefined;

const FILE = 'etcd_lock_checked.json';
const LARGEST_BYTES = 65_536;

/** It writes in place, so a full disk leaves an empty file, and not the lock of an earlier recovery. Never rejects. */
export async function writeCheckedLock(
  ctdbdPid: number,
  lock: CheckedLock,
  log: Pick<Log, 'error'>,
): Promise<void> {
  // A wrong edit must not take the right lock from the fence.
  const known = lock.isForeign && (await readCheckedLock(ctdbdPid));
  if (typeof known === 'object' && (known.directory !== lock.directory || known.clusterId !== lock.clusterId))
    return;
  try {
    const { path, ctdbd } = besideSocket(ctdbdPid, FILE);
    writeFileSync(path, JSON.stringify({ ctdbd, ...lock }));
  } catch (error) {
    log.error(
      'fence-failed',
      `Cannot tell the fence which lock this recovery has checked: ${systemReason(error).reason}; check the directory of ctdbd's socket, then run ctdb recover`,
    );
  }
}

/** Never rejects. */
export async function readCheckedLock(ctdbdPid: number): Promise<CheckResult> {
  try {
    const { path, ctdbd } = besideSocket(ctdbdPid, FILE);
    const { bytes } = await readFileInTime(path, LARGEST_BYTES);
    const noted = JSON.parse(bytes.toString()) as CheckedLock & { ctdbd: string };
    if (noted.ctdbd !== ctdbd) return undefined;
    return noted.isForeign ? 'foreign' : noted;
  } catch (error) {
    return error instanceof SyntaxError ? 'incomplete' : undefined;
  }
}
