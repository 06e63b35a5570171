/** Node.js has no call for ACLs, and stat(2) does not show one. The package acl need not be installed. */
import { writeFile } from 'node:fs/promises';
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { failureOf, mustRun, unhurried } from './must-run.ts';

const TIMEOUT_MS = 3_000;

/** @throws {SetupError} */
export async function hasAcl(run: RunCommand, path: string): Promise<boolean> {
  const words = ['ls', '-dnL', path] as const;
  const outcome = await run('ls', words.slice(1), TIMEOUT_MS);
  if (outcome.kind !== 'exited' || outcome.code !== 0) throw failureOf(words, outcome);
  return /^\S{10}\+/.test(outcome.stdout);
}

/**
 * Creates an empty file for root alone, without the ACL that its directory passes on. A later right of the group would
 * otherwise go to all entries of that ACL.
 * @throws {SetupError}
 */
export async function createWithoutAcl(run: RunCommand, path: string): Promise<void> {
  await writeFile(path, '', { flag: 'wx', mode: 0o600 });
  const outcome = await run('setfacl', ['--remove-all', path], TIMEOUT_MS);
  if (outcome.kind === 'exited' && outcome.code === 0) return;
  // GNU's install(1) drops the ACL, and that of uutils does not.
  await mustRun(run, 'install', '--mode=600', '/dev/null', path);
  if (await hasAcl(unhurried(run), path))
    throw new SetupError(
      'setup-program',
      `cannot create ${quote(path)} without the default ACL of its directory`,
      'install setfacl (the package acl), and repeat the command',
    );
}

/** Creates an empty file with the owner, mode and ACL of `model`. Without its ACL, the group would get the rights of the mask. */
export async function createLike(run: RunCommand, model: string, path: string): Promise<void> {
  // The cp of coreutils 9.7 keeps an inherited ACL if the model has none.
  await createWithoutAcl(run, path);
  await mustRun(run, 'cp', '--attributes-only', '--preserve=all', model, path);
}
