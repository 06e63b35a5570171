/**
 * A running member shows nothing of what it needs only at a start, or when its log grows. Programs look at the files, so
 * that a file system that hangs holds no thread of this process.
 */
import { type CommandOutcome, outputOf, type RunCommand } from '../../base/command.ts';
import { asDiagnostic, DiagnosticError, errorText } from '../../base/errors.ts';
import { findDataPlace } from '../member/data.ts';
import { findConflict } from '../member/settings-conflict.ts';
import { FILES } from '../node/layout.ts';
import { textOf } from '../node/read.ts';
import { type Risk, unlessNotRoot } from './risk.ts';

const TIMEOUT_MS = 3_000;
// etcd reserves each file of its log as a whole, with 64 MB, and exits if it cannot. The rest is time to make room.
const LEAST_FREE_MB = 256;
// It keeps about 15 files, and creates each new one before it removes an old one.
const LEAST_FREE_INODES = 100;

/**
 * @param program the etcd that the unit runs; undefined without a unit
 * @param standard the data directory, unless local.env moves it
 */
export async function findRisks(
  run: RunCommand,
  program: string | undefined,
  standard: string,
): Promise<Risk[]> {
  const risks = await Promise.all([programRisk(run, program), diskRisk(run, standard), settingsRisk()]);
  return risks.filter((risk) => risk !== undefined);
}

function whyFailed(outcome: CommandOutcome): string {
  if (outcome.kind === 'timeout') return `no answer within ${TIMEOUT_MS / 1_000} s`;
  // The programs end their complaint with the reason.
  return outcome.kind === 'exited' ? errorText(outcome.stderr.replace(/.*: /s, '')) : outcome.kind;
}

async function programRisk(run: RunCommand, program: string | undefined): Promise<Risk | undefined> {
  if (program === undefined) return undefined; // the unit is missing or outdated
  const outcome = await run('stat', ['--dereference', '--format=%A', program], TIMEOUT_MS);
  const mode = outputOf(outcome);
  if (mode?.endsWith('x') === true) return undefined;
  return {
    message: `the member needs ${program} for its next start: ${mode === undefined ? whyFailed(outcome) : 'not all users may run it'}`,
    remedy:
      outcome.kind === 'exited'
        ? 'install etcd again, or name its new place with join --etcd'
        : 'see to that file and its disk',
  };
}

/** With any release of etcd: the one that is installed can be later than the one that runs. */
async function settingsRisk(): Promise<Risk | undefined> {
  const found = await textOf(FILES.settings).then(findConflict).catch(asDiagnostic);
  // `diskRisk` reports a local.env that cannot be read, and `drift.ts` such an etcd.env.
  return found?.id === 'join-settings' ? { message: found.message, remedy: found.remedy } : undefined;
}

/** Data and log are on one disk as a rule, so one message is enough. */
async function diskRisk(run: RunCommand, standard: string): Promise<Risk | undefined> {
  const place = await findDataPlace(standard).catch(asDiagnostic);
  if (place instanceof DiagnosticError) return { message: place.message, remedy: place.remedy };
  const [data, wal] = await Promise.all([spaceRisk(run, place.data), spaceRisk(run, place.wal)]);
  return data ?? wal;
}

async function spaceRisk(run: RunCommand, directory: string): Promise<Risk | undefined> {
  // %a leaves out the blocks that are kept for root, which the member is not.
  const outcome = await run('stat', ['--file-system', '--format=%a %S %c %d', directory], TIMEOUT_MS);
  const [blocks, blockBytes, inodes = 0, freeInodes = 0] = outputOf(outcome)?.split(' ').map(Number) ?? [];
  if (blocks === undefined || blockBytes === undefined) {
    const risk = {
      message: `cannot tell the free space of the member's ${directory}: ${whyFailed(outcome)}`,
      remedy: 'see to that directory and its disk',
    };
    // Only root and the member may enter its directories.
    return outcome.kind === 'exited' ? unlessNotRoot(risk) : risk;
  }
  if (blocks * blockBytes < LEAST_FREE_MB * 1e6)
    return {
      message: `${directory} has less than ${LEAST_FREE_MB} MB of free space, and the member exits when there is none`,
      remedy: 'make room on that disk',
    };
  // A file system without a fixed number of inodes, such as btrfs, reports 0 of 0. The kernel's CephFS reports -1 free ones
  // (fs/ceph/super.c, ceph_statfs).
  if (inodes === 0 || freeInodes < 0 || freeInodes >= LEAST_FREE_INODES) return undefined;
  return {
    message: `${directory} has fewer than ${LEAST_FREE_INODES} free inodes, and the member exits when there are none`,
    remedy: 'remove files from that disk, but none of the member',
  };
}
