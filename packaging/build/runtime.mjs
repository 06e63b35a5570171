// The Node.js that the program is shipped with: where it comes from, and whether it is fit for that.
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';

/** The built-in options of V8, the tests and the packages' dependencies on glibc hold for this major release only. */
export const NODE_MAJOR = 26;

const FACTS = `JSON.stringify({
  version: process.versions.node,
  arch: process.arch,
  isShared: Object.entries(process.config.variables).some(([name, on]) => name.startsWith('node_shared') && on === true),
})`;

const sha256 = (file) => createHash('sha256').update(readFileSync(file)).digest('hex');

/**
 * Asks a binary what it is, and throws unless it is the Node.js that we support.
 * @param emulator the command that runs binaries of another architecture
 */
export function probeRuntime(binary, emulator = []) {
  const [command, ...args] = [...emulator, binary, '--print', FACTS];
  const { stdout, stderr, error } = spawnSync(command, args, {
    encoding: 'utf8',
    env: { PATH: process.env.PATH },
  });
  if (!stdout?.startsWith('{"version"')) {
    const reason = error?.code ?? (stderr.split('\n')[0] || 'it prints no version');
    throw new Error(`Cannot run ${binary} as Node.js: ${reason}`);
  }
  const facts = JSON.parse(stdout);
  if (!facts.version.startsWith(`${NODE_MAJOR}.`))
    throw new Error(`${binary} is Node.js ${facts.version}, want ${NODE_MAJOR}.x`);
  return facts;
}

function unpack(archive, directory) {
  mkdirSync(directory, { recursive: true });
  const members = ['--wildcards', '--no-wildcards-match-slash', '*/bin/node', '*/LICENSE'];
  try {
    execFileSync('tar', ['-xf', archive, '-C', directory, '--strip-components=1', ...members], {
      stdio: 'pipe',
    });
  } catch (cause) {
    const [reason] = String(cause.stderr ?? cause.message).split('\n');
    throw new Error(`Cannot unpack bin/node and LICENSE from ${archive}: ${reason}`, { cause });
  }
  return join(directory, 'bin/node');
}

/**
 * The base of a single executable, and a record of it for the bill of materials.
 * @param path a release archive of Node.js, which is unpacked into `directory`, or a binary
 */
export function openRuntime(path, { arch, emulator, directory }) {
  if (!statSync(path, { throwIfNoEntry: false })?.isFile())
    throw new Error(`${path} is not a file, want an archive or a binary of Node.js`);
  const isArchive = /\.(tar(\.\w+)?|tgz)$/.test(path);
  const binary = isArchive ? unpack(path, directory) : realpathSync(path);
  const facts = probeRuntime(binary, emulator);
  if (facts.arch !== arch) throw new Error(`${path} is for ${facts.arch}, want ${arch}`);
  if (facts.isShared) {
    throw new Error(
      `${path} is built with shared libraries and cannot make a single executable; use an archive from nodejs.org, or build the script form with --npm`,
    );
  }
  const licence = join(binary, '../../LICENSE');
  const record = {
    version: facts.version,
    sha256: sha256(binary),
    // No directory: the same runtime gives the same packages wherever it lies.
    source: isArchive ? `${basename(path)} (SHA-256 ${sha256(path)})` : 'a binary given to the build',
    licenceText: existsSync(licence) ? readFileSync(licence, 'utf8').trim() : '',
  };
  return { binary, record };
}
