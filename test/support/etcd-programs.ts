// The etcd programs that the tests run: those of Debian's releases, which test/setup.sh unpacks, any that a variable adds,
// and the machine's own: the one that ETCD names or, where none of Debian's is there, the one in PATH.
import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const CACHE = fileURLToPath(new URL('../../.cache/etcd/', import.meta.url));

/** The releases that test/setup.sh unpacks on Debian, by Debian release: bookworm, trixie. */
export const DEBIAN_RELEASES = ['3.4', '3.5-trixie'];

const VARIABLE = /^ETCD_DIR_(\w+)$/;

/** The label of a release that a variable adds: `ETCD_DIR_3_6` adds `3.6`. A variable's name can hold no dot. */
export function labelOfVariable(name) {
  return VARIABLE.exec(name)?.[1]?.toLowerCase().replaceAll('_', '.');
}

/** The folders of the releases that `ETCD_DIR_<LABEL>=DIR` adds; each holds `etcd` and `etcdctl`. */
function foldersOf(environment) {
  const found = Object.entries(environment).flatMap(([name, folder = '']) => {
    const label = labelOfVariable(name);
    return label === undefined || folder === '' ? [] : [[label, folder]];
  });
  return new Map(found);
}

const FOLDERS = foldersOf(process.env);

const { ETCD = '', ETCD_SUITES = '', PATH = '' } = process.env;
const UNPACKED = DEBIAN_RELEASES.filter((release) => existsSync(join(CACHE, release)));
/** The label of the machine's own etcd, if that is used. */
const LOCAL = ETCD !== '' || UNPACKED.length === 0 ? ['local'] : [];

function localProgram(name) {
  if (name === 'etcd' && ETCD !== '') return ETCD;
  const downloaded = join(CACHE, '../distribution/usr/bin');
  const folders = [...(ETCD === '' ? [] : [dirname(ETCD)]), ...PATH.split(':')];
  return join(folders.find((folder) => existsSync(join(folder, name))) ?? downloaded, name);
}

/** The releases that ETCD_SUITES and ETCD_DIR_… add. What else is in the cache does not count. */
export const ADDED_RELEASES = [...new Set([...(ETCD_SUITES.match(/\S+/g) ?? []), ...FOLDERS.keys()])];

/** Every release that the tests can run. */
export const ETCD_RELEASES = [...new Set([...UNPACKED, ...LOCAL, ...ADDED_RELEASES])];

const CHOSEN = process.env['ETCD_RELEASE'] ?? LOCAL[0];

/** What a cluster runs that names no release: `ETCD_RELEASE`, the machine's own, or else that of Debian 12. */
export const DEFAULT_RELEASE = CHOSEN ?? UNPACKED[0];

/** What tests run that need no old release: `ETCD_RELEASE`, the machine's own, or else the last of Debian's. */
export const LATEST_RELEASE = CHOSEN ?? UNPACKED.at(-1);

/** Tests name one of Debian's releases to spread the suite over all of them. Where it is missing, any other will do. */
export function releaseOrDefault(release = DEFAULT_RELEASE) {
  return DEBIAN_RELEASES.includes(release) && !ETCD_RELEASES.includes(release) ? DEFAULT_RELEASE : release;
}

function placeOf(release, name) {
  if (LOCAL.includes(release)) return localProgram(name);
  return join(FOLDERS.get(release) ?? join(CACHE, release, 'usr/bin'), name);
}

/** True when a release comes with a program; 3.4 has no `etcdutl`. */
export function hasProgram(release, name) {
  return existsSync(placeOf(release, name));
}

/** Where a program of a release is. Throws when there is none. */
export function etcdProgram(release, name) {
  const folder = FOLDERS.get(release);
  const program = placeOf(release, name);
  if (existsSync(program)) return program;
  throw new Error(
    folder === undefined
      ? `Cannot find ${program}: run test/setup.sh, or set ETCD=/path/to/etcd`
      : `Cannot find ${name} in ${folder}, which a variable ETCD_DIR_… names`,
  );
}

const said = new Map();

/** What a release's etcd prints when it is asked with one option; asked once. */
function sayingOf(release, option) {
  const program = etcdProgram(release, 'etcd');
  const id = `${program} ${option}`;
  const known = said.get(id);
  if (known !== undefined) return known;
  const { stdout, stderr, error } = spawnSync(program, [option], { encoding: 'utf8', timeout: 20_000 });
  if (error !== undefined) throw new Error(`Cannot run ${id}: ${error.message}`);
  said.set(id, stdout + stderr);
  return stdout + stderr;
}

/** The version that the program itself names, such as `3.4.23`. */
export function etcdVersion(release) {
  const text = sayingOf(release, '--version');
  const version = /^etcd Version: (\d+\.\d+\.\d+\S*)/m.exec(text)?.[1];
  if (version === undefined) throw new Error(`Cannot find the version in what etcd says: ${text}`);
  return version;
}

/** True when the program lists an option such as `--enable-v2` in its `--help`. */
export function etcdTakes(release, option) {
  const words = [...sayingOf(release, '--help').matchAll(/--[a-z0-9-]+/g)];
  return words.some(([word]) => word === option);
}

/** The release that a test runs which needs an option: the default one where it has that, else the first that does. */
export function releaseThatTakes(option) {
  const found = [DEFAULT_RELEASE, ...ETCD_RELEASES].find((release) => etcdTakes(release, option));
  if (found === undefined) throw new Error(`No etcd here takes ${option}: run test/setup.sh`);
  return found;
}

/** Options of a test that list it as not run where a release is missing. */
export function needsRelease(release) {
  return { skip: !ETCD_RELEASES.includes(release) && `needs etcd ${release}` };
}

/** Options of a test that list it as not run where no etcd takes `option`. */
export function needsEtcdOption(option) {
  return {
    skip: !ETCD_RELEASES.some((release) => etcdTakes(release, option)) && `needs an etcd with ${option}`,
  };
}

/** The exact version for people: that of the Debian package, such as `3.4.23-4+b4`, else the program's own. */
export function etcdPackageVersion(release) {
  const folder = join(CACHE, release);
  if (FOLDERS.has(release) || !existsSync(folder)) return etcdVersion(release);
  return realpathSync(folder).split('/').at(-1) ?? release;
}
