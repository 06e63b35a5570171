import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runChecked, temporaryDirectory } from './processes.ts';

/** The commit of the latest release. */
export const PREVIOUS_COMMIT = 'b9708192793047c67bdba1890585b347d020d059';

const CHECKOUT = fileURLToPath(new URL('../../', import.meta.url));
const CACHE = join(CHECKOUT, '.cache/previous');

/** Its source, and its program. Both exist after `buildPrevious`. */
export const PREVIOUS_TREE = join(CACHE, PREVIOUS_COMMIT);
export const PREVIOUS_PROGRAM = join(PREVIOUS_TREE, 'dist/npm/ctdb_etcd_lock');

/** Why the previous release cannot be built here, as in a source archive or a shallow clone; false when it can. */
export function lacksPrevious() {
  if (existsSync(PREVIOUS_TREE)) return false;
  if (spawnSync('git', ['cat-file', '-e', PREVIOUS_COMMIT], { cwd: CHECKOUT }).status === 0) return false;
  return `needs commit ${PREVIOUS_COMMIT.slice(0, 7)}: use a git clone with its history (git fetch --unshallow)`;
}

/**
 * Builds the previous release once, by its own build script. It is the form that npm installs, with the libraries and
 * the runtime of this checkout, which takes seconds and no network.
 */
export async function buildPrevious() {
  if (existsSync(PREVIOUS_TREE)) return;
  mkdirSync(CACHE, { recursive: true });
  const tree = await temporaryDirectory('build', CACHE);
  const unpack = 'git archive "$0" | tar -x -C "$1"';
  await runChecked('bash', ['-o', 'pipefail', '-c', unpack, PREVIOUS_COMMIT, tree], { cwd: CHECKOUT });
  symlinkSync('../../../node_modules', join(tree, 'node_modules'));
  await runChecked(process.execPath, ['build.mjs', '--npm'], {
    cwd: tree,
    env: { ...process.env, GIT_COMMIT: PREVIOUS_COMMIT },
    limitMs: 120_000,
  });
  renameSync(tree, PREVIOUS_TREE);
}
