import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NODE_MAJOR } from '../../packaging/build/runtime.mjs';
import { runChecked, temporaryDirectory } from './processes.ts';

const CHECKOUT = fileURLToPath(new URL('../../', import.meta.url));
const CACHE = join(CHECKOUT, '.cache/releases');

/** An earlier release, made from the git history. */
class Release {
  constructor(version, commit) {
    this.version = version;
    this.commit = commit;
    /** Its source. It exists after `build`, and so does the packed binary. */
    this.tree = join(CACHE, commit);
    this.program = join(this.tree, 'dist/ctdb_etcd_lock');
  }

  /** Why it cannot be built here, as in a source archive or a shallow clone; false when it can. For `skip`. */
  get lacking() {
    if (existsSync(this.tree)) return false;
    if (spawnSync('git', ['cat-file', '-e', this.commit], { cwd: CHECKOUT }).status === 0) return false;
    return `needs commit ${this.commit.slice(0, 7)}: use a git clone with its history (git fetch --unshallow)`;
  }

  /**
   * Builds it once, by its own build script, with the libraries and the runtime of this checkout. That takes seconds and
   * no network. Resolves to the path of the binary.
   */
  async build() {
    if (existsSync(this.tree)) return this.program;
    mkdirSync(CACHE, { recursive: true });
    const tree = await temporaryDirectory('build', CACHE);
    const unpack = 'git archive "$0" | tar -x -C "$1"';
    await runChecked('bash', ['-o', 'pipefail', '-c', unpack, this.commit, tree], { cwd: CHECKOUT });
    // The script refuses any other major release of Node.js than its own.
    const runtime = join(tree, 'packaging/build/runtime.mjs');
    await runChecked('sed', ['-Ei', `s/(NODE_MAJOR = )[0-9]+/\\1${NODE_MAJOR}/`, runtime]);
    symlinkSync('../../../node_modules', join(tree, 'node_modules'));
    await runChecked(process.execPath, ['build.mjs'], {
      cwd: tree,
      env: { ...process.env, GIT_COMMIT: this.commit },
      limitMs: 240_000,
    });
    try {
      renameSync(tree, this.tree);
    } catch (error) {
      // Another test has built it meanwhile.
      if (error.code !== 'ENOTEMPTY') throw error;
    }
    return this.program;
  }
}

// One release for each form of what a site has stored. The tests run only its `init` and `join`, unless it is `PREVIOUS`.

/** Its `join` keeps no journal. */
export const RELEASE_1_2 = new Release('1.2.0', 'd30c17b5285ec398dad9317414ebe43217da9077');

/** It installs a unit for the handover and a member that runs as root. Its bundles have no serial. */
export const RELEASE_1_3 = new Release('1.3.0', '293ad038262360715674ea95f88b6465640eff2f');

/** Its journal does not list the site's backups. */
export const RELEASE_1_4 = new Release('1.4.0', '43fa6b1f92a429262770f6b2fd162af1b26ca719');

/** Its journal has the steps of an unfinished `join` as strings. */
export const RELEASE_1_10_1 = new Release('1.10.1', '140c9c9afbd9054aa7067be640bf1494e4a8e9dc');

/** The last release that writes bundles in format 1. */
export const RELEASE_1_11 = new Release('1.11.0', 'abe33bfd25bb9276679d453a2ad2715ca22750eb');

/** The unit of its member has no settings for the log. */
export const RELEASE_1_12 = new Release('1.12.0', '2e544b3cc99e7b2b963102e657da0484e41b3065');

/** The only release that has to run beside this one. */
export const PREVIOUS = new Release('1.13.0', '0217463b6ae248085db550d86d5f3b39a2584316');
