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
    // From 1.2.0 on, the script refuses any other major release of Node.js than its own.
    const runtime = join(tree, 'packaging/build/runtime.mjs');
    if (existsSync(runtime))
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

/** The last release with set-up format 1, which has no journal. */
export const RELEASE_1_2 = new Release('1.2.0', 'd30c17b5285ec398dad9317414ebe43217da9077');

/** The last release with a unit for the handover, a member that runs as root, and bundles that are ordered by the clock. */
export const RELEASE_1_3 = new Release('1.3.0', '293ad038262360715674ea95f88b6465640eff2f');

/** The last release whose journal does not list the site's backups, and whose fence does not report that it is blind. */
export const RELEASE_1_4 = new Release('1.4.0', '43fa6b1f92a429262770f6b2fd162af1b26ca719');

/** The last release whose fence does not tell its guard the process groups of smbd. */
export const RELEASE_1_5 = new Release('1.5.0', '818db5f17e7c4efda3f307003a5dc5b043e0a8da');

/** The last release whose members refuse a peer that sends from a public IPv4 address. */
export const RELEASE_1_6 = new Release('1.6.0', '33c4314d72947f79b26b43ff8eadb52825ba1f01');

/** The last release whose helper does not tell the fence which lock it has checked. */
export const RELEASE_1_7 = new Release('1.7.0', 'd97b64972883c74634c2e9ac97cee9f6fa72432b');

/** The last release whose fence can send a password to a plain endpoint after a change to TLS. */
export const RELEASE_1_8 = new Release('1.8.0', '6efbb9e8393ff08e8562e359e73742298844442f');

/** The last release whose `check` sees neither a missing drop-in or user, nor who can read the member's key. */
export const RELEASE_1_10_1 = new Release('1.10.1', '140c9c9afbd9054aa7067be640bf1494e4a8e9dc');

/** The release beside which this one runs. */
export const RELEASE_1_11 = new Release('1.11.0', 'abe33bfd25bb9276679d453a2ad2715ca22750eb');

/** The releases that this one has to share a lock with, oldest first. */
export const RELEASES = [
  new Release('1.1.0', 'b9708192793047c67bdba1890585b347d020d059'),
  RELEASE_1_2,
  RELEASE_1_3,
  RELEASE_1_4,
  RELEASE_1_5,
  RELEASE_1_6,
  RELEASE_1_7,
  RELEASE_1_8,
  new Release('1.9.0', 'db6111ff69de1eb114694ac3004615fc26f94487'),
  new Release('1.9.1', '8cad50dbbf68dcb92ddb18079d2b718c90b4d7b5'),
  new Release('1.10.0', 'd33ad09a8529bea1683b7ac43fba20e79e65abd7'),
  RELEASE_1_10_1,
  RELEASE_1_11,
];

/** The latest of them. */
export const PREVIOUS = RELEASES.at(-1);
