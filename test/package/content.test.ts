import assert from 'node:assert/strict';
import {
  existsSync,
  globSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { sampleConfig } from '../../packaging/release/sample-config.ts';
import { componentIn, components } from '../../packaging/release/third-party.ts';
import { DESCRIBED_KEYS } from '../../packaging/release/key-texts.ts';
import { configOf } from '../support/config-text.ts';
import { run, runChecked, temporaryDirectory } from '../support/processes.ts';
import { built, DEB, RPM, SELINUX_RPM } from './built.ts';
import { CHECKOUT, CONFIG, HELPER } from './root.ts';

const DOC = 'usr/share/doc/ctdb-etcd-lock';
const MEGABYTE = 1_000_000;

let directory = '';
/** The same files as each format unpacks them. */
let trees = [];

before(async () => {
  directory = await temporaryDirectory('content');
  const [deb, rpm] = [join(directory, 'deb'), join(directory, 'rpm')];
  mkdirSync(rpm);
  await runChecked('dpkg-deb', ['--extract', built(DEB), deb]);
  await runChecked('sh', ['-c', 'rpm2cpio "$1" | cpio --quiet -id', 'sh', built(RPM)], {
    cwd: rpm,
    limitMs: 120_000,
  });
  trees = [
    ['DEB', deb],
    ['RPM', rpm],
  ];
});

after(() => {
  rmSync(directory, { recursive: true, force: true });
});

describe('the packages', () => {
  test('are small enough', () => {
    assert.ok(lstatSync(built(DEB)).size <= 34 * MEGABYTE);
    assert.ok(lstatSync(built(RPM)).size <= 34 * MEGABYTE);
    assert.ok(lstatSync(join(CHECKOUT, 'dist/ctdb_etcd_lock')).size <= 124 * MEGABYTE);
  });

  test('carry the binary that was built, bit by bit', () => {
    const binary = readFileSync(join(CHECKOUT, 'dist/ctdb_etcd_lock'));
    for (const [format, root] of trees)
      assert.ok(binary.equals(readFileSync(join(root, HELPER))), `${format} carries another binary`);
  });

  test('carry the licences and a bill of everything that was bundled', () => {
    const all = components('x64');
    assert.ok(['Node.js', '@grpc/grpc-js'].every((one) => all.some(({ name }) => name === one)));
    for (const [format, root] of trees) {
      const text = gunzipSync(readFileSync(join(root, DOC, 'THIRD-PARTY-LICENSES.gz'))).toString();
      const bill = gunzipSync(readFileSync(join(root, DOC, 'sbom.spdx.json.gz'))).toString();
      const { packages: billed } = JSON.parse(bill);
      for (const component of all) {
        assert.ok(text.includes(component.text), `${format} lacks the licence of ${component.name}`);
        const item = billed.find(({ name }) => name === component.name);
        assert.equal(item?.versionInfo, component.version, `${format}: ${component.name}`);
      }
      const ids = billed.map(({ SPDXID }) => SPDXID);
      assert.equal(new Set(ids).size, ids.length);
      assert.ok(ids.every((id) => /^SPDXRef-[A-Za-z0-9.-]+$/.test(id)));
    }
  });

  test('carry the manual with its rare cases, and no link there leads nowhere', () => {
    for (const [format, root] of trees) {
      const targets = globSync(join(root, DOC, '**/*.md')).flatMap((page) =>
        [...readFileSync(page, 'utf8').matchAll(/\]\(([^)#:]+)[#)]/g)].map(([, to]) =>
          join(dirname(page), to),
        ),
      );
      assert.ok(targets.includes(join(root, DOC, 'docs/design/rare-cases.md')), format);
      assert.deepEqual(
        targets.filter((target) => !existsSync(target)),
        [],
      );
    }
  });

  test('pass lintian', async () => {
    const args = ['--tag-display-limit', '0', '--allow-root', '--fail-on', 'error,warning,info', built(DEB)];
    const { status, stdout, stderr } = await run('lintian', args, { limitMs: 300_000 });
    assert.equal(`${stdout}${stderr}`, '');
    assert.equal(status, 0);
  });

  test('pass rpmlint', async () => {
    const rpmDirectory = join(CHECKOUT, 'packaging/rpm');
    const files = [built(RPM), built(SELINUX_RPM), join(rpmDirectory, 'ctdb-etcd-lock.spec')];
    const args = ['--config', join(rpmDirectory, 'rpmlint.toml'), ...files];
    const { stdout, stderr } = await run('rpmlint', args, { limitMs: 300_000 });
    assert.match(stdout, / 2 packages and 1 specfiles checked; 0 errors, 0 warnings/, stdout + stderr);
  });
});

test('a bundled package needs a licence text, and a licence that was decided about', () => {
  const check = (license, text) => {
    writeFileSync(join(directory, 'package.json'), JSON.stringify({ name: 'thing', version: '1', license }));
    writeFileSync(join(directory, 'LICENSE'), text);
    return componentIn(directory);
  };
  assert.throws(() => check('MIT', ' \n'), /has no licence text/);
  assert.throws(() => check('BUSL-1.1', 'Do what you like.'), /under the licence "BUSL-1\.1"/);
  assert.equal(check('MIT', 'Do what you like.').name, 'thing');
});

describe('the configuration that is installed', () => {
  const lines = sampleConfig().split('\n');

  test('has every key, and sets none', () => {
    assert.deepEqual(configOf(sampleConfig()), configOf(''));
    for (const { name, standard } of DESCRIBED_KEYS)
      assert.ok(lines.includes(`#${name} =${standard === undefined ? '' : ` ${standard}`}`), name);
    assert.ok(lines.every((line) => line.length <= 80 && /^(#|$)/.test(line)));
  });

  test('shows as a value what an absent key means', () => {
    const shown = lines.filter((line) => /^#\w+ = ./.test(line)).map((line) => line.slice(1));
    assert.ok(shown.length >= 10);
    assert.deepEqual(configOf(shown.join('\n')).config, configOf('').config);
  });

  test('is the same in both formats', () => {
    const paths = { DEB: '/usr/share/ctdb-etcd-lock/etcd.sample', RPM: CONFIG };
    for (const [format, root] of trees)
      assert.equal(readFileSync(join(root, paths[format]), 'utf8'), sampleConfig());
  });
});

test('the dependencies of both formats fit the symbols that the binary asks for', async () => {
  const symbols = await runChecked('objdump', ['-p', join(CHECKOUT, 'dist/ctdb_etcd_lock')]);
  const newest = (prefix) =>
    [...symbols.matchAll(new RegExp(` ${prefix}_([\\d.]+)$`, 'gm'))]
      .map(([, version]) => version)
      .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
      .at(-1);
  // GCC 7 brought GLIBCXX_3.4.24 and CXXABI_1.3.11 (libstdc++ manual, "ABI Policy and Guidelines").
  const limits = { GLIBC: '2.28', GCC: '4.3.0', LIBATOMIC: '1.0', GLIBCXX: '3.4.24', CXXABI: '1.3.11' };
  for (const [prefix, limit] of Object.entries(limits))
    assert.ok(
      newest(prefix).localeCompare(limit, 'en', { numeric: true }) <= 0,
      `${prefix}_${newest(prefix)}`,
    );
  assert.match(
    await runChecked('dpkg-deb', ['--field', built(DEB), 'Pre-Depends']),
    /^libatomic1, libc6 \(>= 2\.28\), .*libstdc\+\+6 \(>= 7\)$/m,
  );
  const requires = await runChecked('rpm', ['--query', '--package', '--requires', built(RPM)]);
  assert.match(requires, /^libc\.so\.6\(GLIBC_2\.28\)\(64bit\)$/m);
  assert.match(requires, /^libatomic\.so\.1\(\)\(64bit\)$/m);
  assert.match(requires, /^ctdb$/m);
});

test('the maintainer scripts are plain POSIX shell', async () => {
  const scripts = join(CHECKOUT, 'packaging/debian');
  for (const name of readdirSync(scripts).filter((file) => /^(pre|post)(inst|rm)$/.test(file))) {
    await runChecked('dash', ['-n', join(scripts, name)]);
    assert.match(readFileSync(join(scripts, name), 'utf8'), /^#!\/bin\/sh\n[^]*^set -e$/m);
  }
});
