/** The etcd binary that the member runs. */
import { lstat, readlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { outputOf, type RunCommand } from '../../base/command.ts';
import { paste } from '../../base/diagnostic.ts';
import { SetupError, systemReason } from '../../base/errors.ts';
import { quote } from '../../base/quote.ts';
import { FILES } from '../node/layout.ts';
import { readIfPresent } from '../node/read.ts';
import { type EtcdProgram, programIn } from './files.ts';

const COMMAND_TIMEOUT_MS = 10_000;
// Linux's own limit (path_resolution(7)).
const MOST_LINKS = 40;

const unusable = (message: string): SetupError =>
  new SetupError('join-etcd', message, [
    "install etcd (Debian: etcd-server); or, with etcd's own binary, run",
    paste('install -m 755 etcd /usr/local/bin'),
    'and name it with --etcd',
  ]);

/** The program after --etcd, or else that of an earlier `join`, or else the one in PATH. */
export async function findEtcd(given: string | undefined, run: RunCommand): Promise<EtcdProgram> {
  const found =
    given ??
    programIn(await readIfPresent(FILES.unit)) ??
    outputOf(await run('sh', ['-c', 'command -v etcd'], COMMAND_TIMEOUT_MS));
  if (found === undefined) throw unusable('etcd is not installed');
  const path = resolve(found);
  if (!/^[\w./+-]+$/.test(path)) throw unusable(`${quote(path)} has characters that are special in a unit`);
  await checkAccess(path);
  const outcome = await run(path, ['--version'], COMMAND_TIMEOUT_MS);
  if (outcome.kind !== 'exited') throw unusable(`cannot run ${path} --version (${outcome.kind})`);
  const minor = Number(/^etcd Version: 3\.(\d+)\./m.exec(outcome.stdout)?.[1] ?? 0);
  if (minor < 4) throw unusable(`${path} is not etcd 3.4 or later`);
  return { path, minor };
}

/**
 * Each later `join` runs the program as root, so nobody else may be able to change any step of its path. The sticky bit of
 * /tmp is no protection: after a reboot, anybody can create the path anew.
 */
async function checkAccess(program: string): Promise<void> {
  const names = program.split('/');
  let [directory, links] = ['/', 0];
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const path = name === '' ? directory : join(directory, name);
    const found = await lstat(path).catch((error: unknown) => {
      throw unusable(`${quote(path)}: ${systemReason(error).reason}`);
    });
    if (found.isSymbolicLink()) {
      if ((links += 1) > MOST_LINKS) throw unusable(`${quote(program)} is a loop of symbolic links`);
      const target = await readlink(path);
      names.unshift(...target.split('/'));
      if (target.startsWith('/')) directory = '/';
      continue;
    }
    // With an ACL, the bits of the group are its mask.
    if (found.uid !== 0 || (found.mode & 0o022) !== 0)
      throw unusable(`root runs ${program}, and other users can change ${quote(path)}`);
    if ((found.mode & 0o001) === 0)
      throw unusable(`the member does not run as root, and other users have no access to ${quote(path)}`);
    directory = path;
  }
}
