import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, lstatSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../support/processes.ts';

export const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));
/** The releases with ctdb that are tried. */
export const RELEASES = ['bookworm', 'trixie', 'forky'];
/** And those without: bullseye is the oldest that we support, with glibc 2.31 and GCC 10. */
export const CLEAN_RELEASES = ['bullseye', ...RELEASES];

export const HELPER = '/usr/libexec/ctdb/ctdb_etcd_lock';
export const CONFIG = '/etc/ctdb/etcd';
export const MAN_PAGE = '/usr/share/man/man7/ctdb-etcd.7.gz';

/** A root file system that can be changed at will: a layer over one that stays as it is. */
export class Root {
  path;
  #directory;

  constructor(directory) {
    this.#directory = directory;
    this.path = join(directory, 'root');
  }

  /** @param kind `clean`: the least that Debian calls a system, and libatomic1; `ctdb`: with the release's ctdb installed */
  static make(release, kind) {
    const lower = join(CHECKOUT, '.cache', kind === 'clean' ? 'package' : 'ctdb', release);
    if (!existsSync(join(lower, '.complete')))
      throw new Error(`Cannot find ${lower}: run test/package/setup.sh`);
    const root = new Root(mkdtempSync(join(tmpdir(), 'ctdb-package-')));
    for (const name of ['root', 'upper', 'work']) mkdirSync(join(root.#directory, name));
    const layers = `lowerdir=${lower},upperdir=${root.#directory}/upper,workdir=${root.#directory}/work`;
    execFileSync('mount', ['-t', 'overlay', 'overlay', '-o', layers, root.path]);
    execFileSync('mount', ['-t', 'proc', 'proc', join(root.path, 'proc')]);
    return root;
  }

  /** Runs a program inside; never fails by itself. */
  run(program, ...args) {
    return run('chroot', [this.path, program, ...args], {
      limitMs: 300_000,
      env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C.UTF-8', DEBIAN_FRONTEND: 'noninteractive' },
    });
  }

  /** Runs dpkg, which must succeed; a file that lies outside is copied in. Returns what it said. */
  async dpkg(...args) {
    const inside = args.map((arg) => (arg.endsWith('.deb') ? this.copyIn(arg) : arg));
    const { status, stdout, stderr } = await this.run('dpkg', ...inside);
    if (status !== 0)
      throw new Error(`dpkg ${args.join(' ')} ended with ${String(status)}:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  /** As `dpkg`, and must fail. */
  async dpkgFails(...args) {
    const inside = args.map((arg) => (arg.endsWith('.deb') ? this.copyIn(arg) : arg));
    const { status, stdout, stderr } = await this.run('dpkg', ...inside);
    if (status === 0) throw new Error(`dpkg ${args.join(' ')} succeeded:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  copyIn(file) {
    const name = `/tmp/${basename(file)}`;
    copyFileSync(file, join(this.path, name));
    return name;
  }

  read(path) {
    return readFileSync(join(this.path, path), 'utf8');
  }

  has(path) {
    return existsSync(join(this.path, path));
  }

  /** Hash, mode and owner of a file; the word `absent` when there is none. */
  fingerprint(path) {
    const file = join(this.path, path);
    if (!existsSync(file)) return 'absent';
    const { mode, uid, gid } = lstatSync(file);
    const hash = createHash('sha256').update(readFileSync(file)).digest('hex');
    return `${hash} ${mode.toString(8)} ${uid}:${gid}`;
  }

  async diversions() {
    const { stdout } = await this.run('dpkg-divert', '--list', 'ctdb-etcd-lock');
    return stdout.trim();
  }

  async [Symbol.asyncDispose]() {
    execFileSync('umount', ['--recursive', this.path]);
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
