/** What the installed CTDB would read from a file that is not written yet. */
import { mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname } from 'node:path';
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { PROGRAM } from '../../cli/table.ts';
import type { CtdbConf } from '../../ctdb/files/conf.ts';
import { ctdbFile, type Environment } from '../../ctdb/files/paths.ts';
import type { Tunables } from '../../ctdb/tool/tunables.ts';
import { readTunablesFiles } from '../../ctdb/tunables-files.ts';
import { mustReadCtdbConf } from '../../setup/node/ask-ctdb.ts';
import { onPath } from '../../setup/node/files.ts';
import { patiently } from '../../setup/node/read.ts';

/** Calls `read` with a copy of the file's directory. CTDB looks there for `debug script` and tunables.d too. */
function withContent<T>(path: string, content: Buffer, read: (base: string) => Promise<T>): Promise<T> {
  return onPath(tmpdir(), async () => {
    const base = await mkdtemp(`${tmpdir()}/${PROGRAM}-`);
    try {
      await writeFile(`${base}/${basename(path)}`, content);
      for (const name of await readdir(dirname(path)).catch(() => []))
        if (name !== basename(path)) await symlink(`${dirname(path)}/${name}`, `${base}/${name}`);
      return await read(base);
    } finally {
      await rm(base, { recursive: true });
    }
  });
}

export const readAsCtdbConf = (content: Buffer, run: RunCommand, env: Environment): Promise<CtdbConf> =>
  withContent(ctdbFile(env, 'ctdb.conf'), content, (base) => {
    const runThere: RunCommand = (program, args, timeoutMs) =>
      run('env', ['CTDB_ETCDIR=', `CTDB_BASE=${base}`, program, ...args], timeoutMs);
    return mustReadCtdbConf(runThere, { CTDB_BASE: base });
  });

export const unreadableTunables = (env: Environment): SetupError =>
  new SetupError(
    'join-ctdb-conf',
    "CTDB's tunables cannot be read",
    `see ctdb listvars and the files in ${ctdbFile(env, 'tunables.d')}, and repeat the command`,
  );

/** @throws {SetupError} */
export async function readAsTunables(content: Buffer, run: RunCommand, env: Environment): Promise<Tunables> {
  const tunables = await withContent(ctdbFile(env, 'ctdb.tunables'), content, (base) =>
    patiently(
      () => readTunablesFiles(run, { CTDB_BASE: base }),
      (one) => one === undefined,
    ),
  );
  if (tunables === undefined) throw unreadableTunables(env);
  return tunables;
}
