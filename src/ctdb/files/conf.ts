import type { RunCommand } from '../../base/command.ts';
import { FileError, readFileInTime } from '../../base/read-file.ts';
import { askCtdbConfig } from './ctdb-config.ts';
import { ctdbFile, type Environment } from './paths.ts';

/** What CTDB on this node reads from its configuration file. */
export interface CtdbConf {
  readonly path: string;
  /** Empty when the file is missing or cannot be read. */
  readonly text: string;
  /** Why the file cannot be read. */
  readonly unread: FileError | undefined;
  /** Why CTDB refuses the file, in its own words. It does not start then. */
  readonly refused: string | undefined;
  /** The option that sets the lock in this release of CTDB. */
  readonly option: 'cluster lock' | 'recovery lock';
  /** The value of that option; empty when CTDB runs without a lock. */
  readonly lock: string;
  /** In seconds; undefined when CTDB's program does not tell. */
  readonly leaderTimeoutS: number | undefined;
}

/** Pacemaker's resource agent, ocf:heartbeat:CTDB, writes the file anew each time that it starts CTDB. */
export const isFromPacemaker = ({ text }: CtdbConf): boolean => /^# CTDB-RA:/m.test(text);

const LARGEST_FILE_BYTES = 65_536;

// The exit status for an option that this release does not have: ENOENT.
const NO_SUCH_OPTION = 2;

/** Reads CTDB's configuration on this node. */
export async function readCtdbConf(run: RunCommand, env: Environment): Promise<CtdbConf> {
  const path = ctdbFile(env, 'ctdb.conf');
  const conf = {
    path,
    text: '',
    unread: undefined,
    refused: undefined,
    option: 'cluster lock',
    lock: '',
  } as const;
  let text: string;
  try {
    text = (await readFileInTime(path, LARGEST_FILE_BYTES)).bytes.toString();
  } catch (error) {
    if (error instanceof FileError) return { ...conf, unread: error, leaderTimeoutS: undefined };
    throw error;
  }
  const [current, former, timeout] = await Promise.all(
    ['cluster lock', 'recovery lock', 'leader timeout'].map((option) =>
      askCtdbConfig(run, 'get', 'cluster', option),
    ),
  );
  if (current === undefined || former === undefined) {
    const [, lock = ''] = /^[ \t]*(?:cluster|recovery) lock[ \t]*=(.*)$/m.exec(text) ?? [];
    return { ...conf, text, lock: lock.trim(), leaderTimeoutS: undefined };
  }
  return {
    ...conf,
    text,
    refused: [current, former].find(({ code }) => code !== 0 && code !== NO_SUCH_OPTION)?.complaints.at(-1),
    option: current.code === NO_SUCH_OPTION ? 'recovery lock' : 'cluster lock',
    lock: current.value === '' ? former.value : current.value,
    leaderTimeoutS: timeout?.code === 0 ? Number(timeout.value) : undefined,
  };
}
