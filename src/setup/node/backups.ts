/** The numbered backups of a file, such as `ctdb.conf.~1~`. */
import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, dirname } from 'node:path';

/** The numbers of the backups of a file, the highest first. */
function backupNumbersOf(path: string): number[] {
  const names = existsSync(dirname(path)) ? readdirSync(dirname(path)) : [];
  return names
    .map((name) => /^(.*)\.~(\d+)~$/.exec(name) ?? [])
    .filter(([, of]) => of === basename(path))
    .map(([, , number]) => Number(number))
    .sort((a, b) => b - a);
}

/** The backups under this very path, the newest first. `join` makes none that is a link. */
export const backupsBeside = (path: string): string[] =>
  backupNumbersOf(path)
    .map((number) => `${path}.~${number}~`)
    .filter((backup) => lstatSync(backup, { throwIfNoEntry: false })?.isFile());

/** The backups of a file, the newest first. Those of a link are beside its target. */
export const backupsOf = async (name: string): Promise<string[]> =>
  backupsBeside(existsSync(name) ? await realpath(name) : name);

/** The name that `cp --backup=numbered` gives the next one. */
export const nextBackupOf = (path: string): string => `${path}.~${(backupNumbersOf(path)[0] ?? 0) + 1}~`;
