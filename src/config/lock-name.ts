import type { RunCommand } from '../base/command.ts';
import { SetupError } from '../base/errors.ts';
import { quote } from '../base/quote.ts';
import type { Config } from './config.ts';
import { KEYS } from './keys.ts';

// Part of the 4 s for the answer; the rest must do for one transaction. testparm takes about 0.1 s.
const TESTPARM_LIMIT_MS = 2_500;

// testparm prints the same name when smb.conf sets it to the host name and when smb.conf does not set it. At debug level 4
// it also prints the parameters that it read, from included files too, as they are written (samba,
// lib/param/loadparm.c). Spaces and case in their names have no meaning.
const ASK_TESTPARM =
  "{ testparm -s -d 4 --parameter-name 'netbios name' 2>&1 >&3 | tr -d ' \\t' | grep -i '^doingparameternetbiosname='; } 3>&1";

function nameless(id: string, problem: string): SetupError {
  const remedy =
    'set netbios_name in the configuration, the same on all nodes; if the lock is in use, keep its present name';
  return new SetupError(id, `Cannot name the lock: ${problem}`, remedy);
}

/**
 * Finds the name of the lock: the one in the configuration or the lock string, or else the one that smb.conf sets. When
 * smb.conf sets none, Samba uses the host name, with which each node would take another lock.
 *
 * With a name, testparm is not asked. It waits for CTDB when smb.conf includes the registry, and CTDB waits for the lock.
 * @returns one segment of an etcd key, in capitals
 * @throws {SetupError} when nobody set a name
 */
export async function findLockName(
  { netbiosName, given }: Pick<Config, 'netbiosName' | 'given'>,
  run: RunCommand,
): Promise<string> {
  return netbiosName ?? given.name ?? (await nameInSmbConf(run));
}

/** Where `findLockName` gets the name. */
export function sourceOfName({ netbiosName, given }: Pick<Config, 'netbiosName' | 'given'>): string {
  if (netbiosName !== undefined) return 'netbios_name';
  if (given.name === undefined) return 'smb.conf';
  return given.directory === undefined ? '--name' : '--directory';
}

/** @throws {SetupError} when smb.conf sets no name */
export async function nameInSmbConf(run: RunCommand): Promise<string> {
  const outcome = await run('sh', ['-c', ASK_TESTPARM], TESTPARM_LIMIT_MS);
  if (outcome.kind === 'failed') throw nameless('name-missing', `cannot run testparm: ${outcome.reason}`);
  if (outcome.kind !== 'exited')
    throw nameless('name-missing', `testparm did not answer within ${TESTPARM_LIMIT_MS / 1_000} s`);
  const lines = outcome.stdout.trim().split('\n');
  // The last line that sets the name counts.
  const setting = lines.findLast((line) => line.startsWith('doingparameter'))?.replace(/^.*?=/, '');
  const printed = lines.filter((line) => !line.startsWith('doingparameter')).join('\n');
  const { want, read } = KEYS.netbios_name;
  const name = read(printed);
  if (name === undefined) {
    const what =
      printed === ''
        ? 'testparm is missing, or cannot load smb.conf: testparm -s shows a mistake in that file'
        : `testparm printed ${quote(printed)}, want ${want}`;
    throw nameless('name-missing', what);
  }
  if (setting !== undefined && !setting.includes('%')) return name;
  const origin = setting === undefined ? 'sets no netbios name' : `sets netbios name to ${quote(setting)}`;
  throw nameless('name-own', `smb.conf ${origin}, so ${quote(name)} is the name of this node only`);
}
