// Compares what names the version of a release: the sources, what is built in dist/, and the tag on HEAD, if any. Also asks the
// npm registry whether the built-in Node.js is the latest of its major release, because no distribution updates it for us.
// Exits with 1 when anything differs, or a step of `.ci/run --release` has not passed for HEAD.
// CONTRIBUTING.md says how a release is made.
//
// Usage: npm run release:check [-- --root DIR]
//   --root: another checkout than this one
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Commit, RECORD } from '../test/release/commit.ts';
import { stepsOf } from '../test/release/steps.ts';

const { values } = parseArgs({
  options: { root: { type: 'string', default: fileURLToPath(new URL('..', import.meta.url)) } },
});
const read = (name) => readFileSync(join(values.root, name), 'utf8');
const output = (program, ...args) =>
  execFileSync(program, args, { cwd: values.root, encoding: 'utf8' }).trim();
const find = (text, pattern) => pattern.exec(text)?.[1] ?? 'none';

/** The highest published version of a package within the major release of `pinned`. */
function latestOf(name, pinned) {
  const major = new RegExp(`^${parseInt(pinned)}\\.\\d+\\.\\d+$`);
  try {
    const versions = JSON.parse(output('npm', 'view', name, 'versions', '--json'));
    const byNumber = (a, b) => a.localeCompare(b, 'en', { numeric: true });
    return versions
      .filter((one) => major.test(one))
      .sort(byNumber)
      .at(-1);
  } catch {
    return 'the latest, but "npm view" failed';
  }
}

const { version, optionalDependencies: runtimes } = JSON.parse(read('package.json'));
const commit = output('git', 'rev-parse', '--short=12', 'HEAD');
const day = find(read('CHANGELOG.md'), /^## \S+ \((\S+)\)$/m);
const dayOf = (text) => new Date(`${text.slice(0, 16)} UTC`).toISOString().slice(0, 10);

/** Each place, what it says, and what it has to say. */
const found = [
  ['package-lock.json', JSON.parse(read('package-lock.json')).version, version],
  ['CHANGELOG.md', find(read('CHANGELOG.md'), /^## (\S+) \(/m), version],
  ['packaging/debian/changelog', find(read('packaging/debian/changelog'), /\((\S+)-\d+\)/), version],
  ['its date', dayOf(find(read('packaging/debian/changelog'), /^ -- .*> {2}(.*)$/m)), day],
  [
    'packaging/rpm/ctdb-etcd-lock.spec',
    find(read('packaging/rpm/ctdb-etcd-lock.spec'), /upstream_version (\S+)\}/),
    version,
  ],
  ['its date', dayOf(find(read('packaging/rpm/ctdb-etcd-lock.spec'), /date_of_change (.*)\}/)), day],
  [
    'its earlier releases',
    read('packaging/rpm/ctdb-etcd-lock.spec')
      .match(/(?<=> - )[\d.]+/g)
      .join(' '),
    read('packaging/debian/changelog')
      .match(/(?<=^\S+ \()[\d.]+/gm)
      .slice(1)
      .join(' '),
  ],
];
const binary = join(values.root, 'dist/ctdb_etcd_lock');
const said = existsSync(binary)
  ? output(binary, '--version').split('\n')[0]
  : 'nothing; run "npm run package"';
found.push(['dist/ctdb_etcd_lock --version', said, `ctdb_etcd_lock ${version} (commit ${commit})`]);
const packages = readdirSync(join(values.root, 'dist')).filter((name) =>
  /\.(deb|rpm|tar|tar\.xz)$/.test(name),
);
for (const name of packages) found.push([`dist/${name}`, find(name, /[_-](\d[^-]*?)(?:-|\.tar)/), version]);
for (const tag of output('git', 'tag', '--points-at', 'HEAD', 'v[0-9]*').split('\n').filter(Boolean))
  found.push(['the tag of HEAD', tag, `v${version}`]);
for (const [name, pinned] of Object.entries(runtimes)) found.push([name, pinned, latestOf(name, pinned)]);
const head = new Commit(values.root);
const steps = stepsOf(head.paths);
const missing = steps.filter((step) => head.passOf(step) === undefined);
const names = missing.map(({ name }) => name).join(' ');
found.push(['steps of .ci/run --release that have not passed', names || 'none', 'none']);
found.push([RECORD, output('git', 'status', '--porcelain', RECORD) ? 'changed' : 'committed', 'committed']);

for (const [place, is, want] of found) {
  console.log(is === want ? `${place}: ${is}` : `${place}: ${is}, want ${want}`);
  if (is !== want) process.exitCode = 1;
}
// Only a person can tell whether the cause of a failure lets the release go out.
for (const step of steps)
  for (const log of head.failuresOf(step)) console.log(`${step.name} has failed: ${log}`);
