import { outputOf, type RunCommand } from '../../base/command.ts';
import { runCtdb } from './run.ts';

/** The version of the installed CTDB, such as `4.17.12-Debian`; undefined when its tool does not tell. Needs no ctdbd. */
export async function ctdbVersion(run: RunCommand): Promise<string | undefined> {
  return outputOf(await runCtdb(run, ['version']));
}

/** @param release such as `4.16` */
export function isBefore(version: string, release: string): boolean {
  return version.localeCompare(release, 'en', { numeric: true }) < 0;
}
