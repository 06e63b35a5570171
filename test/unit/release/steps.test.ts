// The table of `.ci/run --release`, held to the files of this checkout. test/integration/release.test.ts runs steps.
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { SETUPS, stepsOf } from '../../release/steps.ts';
import { PAGES } from '../../support/page-blocks.ts';

const CHECKOUT = join(import.meta.dirname, '../../..');
const STEPS = stepsOf(globSync('test/**/*.ts', { cwd: CHECKOUT }));
const read = (path) => readFileSync(join(CHECKOUT, path), 'utf8');

/** These files, and all that they import or name by a relative path. One page stands for the whole manual. */
function reachedFrom(entries) {
  const files = new Set(entries);
  for (const file of files) {
    // The table of pauses only writes its page, and no step asks for that.
    if (!/^(test|src)\/.*\.ts$/.test(file) || file.endsWith('/pauses-table.ts')) continue;
    for (const [, name] of read(file).matchAll(/['`](\.\.?\/[\w./-]+|[\w-]+\.(?:ts|py|sh))['`]/g)) {
      const path = join(dirname(file), name);
      if (existsSync(join(CHECKOUT, path))) files.add(path === 'docs/' ? 'README.md' : path);
    }
  }
  return [...files];
}

const voidedBy = (path, steps = STEPS) => [
  ...new Set(steps.filter(({ dependsOn }) => dependsOn(path)).map(({ name }) => name.split('/')[0])),
];

void describe('the steps of a release', () => {
  test('depend on each file that their programs reach', () => {
    for (const { name, entries, dependsOn } of STEPS)
      assert.deepEqual(
        reachedFrom(entries).filter((path) => !dependsOn(path)),
        [],
        name,
      );
  });

  test('are all voided by the source, the build, the libraries and a file of a new kind', () => {
    for (const path of ['src/main.ts', 'build.mjs', 'packaging/build/boot.cjs', 'package-lock.json', 'new'])
      assert.ok(
        STEPS.every(({ dependsOn }) => dependsOn(path)),
        path,
      );
  });

  test('are voided by a command, except those of the simulation and the model', () => {
    const kept = STEPS.filter(({ dependsOn }) => !dependsOn('src/commands/run.ts'));
    assert.deepEqual([...new Set(kept.map(({ name }) => name.split('/')[0]))], ['sim', 'model']);
  });

  test('are voided by a page only if they read or install it, and by a test only if they run it', () => {
    const withoutGluster = STEPS.filter(({ name }) => !name.startsWith('ctdb/gluster'));
    assert.deepEqual(voidedBy('README.md', withoutGluster), [
      'tests',
      'check',
      'systemd',
      'packages',
      'containers',
    ]);
    assert.deepEqual(voidedBy('docs/reference/pauses.md'), ['tests', 'check', 'packages']);
    const voided = STEPS.filter(({ dependsOn }) => dependsOn('test/ctdb/handover.test.ts'));
    assert.deepEqual(
      voided.map(({ name }) => name),
      ['tests/real-time', 'tests/parallel', 'tests/plain-container', 'check', 'ctdb/handover'],
    );
  });

  test('are voided by each page that has a block which a test runs', () => {
    const withBlocks = [...PAGES].filter(([, text]) => /^```\w+ \S/m.test(text));
    assert.ok(withBlocks.length > 0);
    for (const [page] of withBlocks) assert.ok(voidedBy(`docs/${page}`).includes('systemd'), page);
  });

  test('leave out no file of tests', () => {
    const started = new Set(STEPS.flatMap(({ entries }) => entries));
    const left = globSync('test/**/*.test.ts', { cwd: CHECKOUT }).filter(
      (path) => !started.has(path) && !/^test\/(unit|integration|conformance)\//.test(path),
    );
    assert.deepEqual(left, []);
  });

  test('name scripts and set-ups that exist', () => {
    const { scripts } = JSON.parse(read('package.json'));
    for (const command of [...STEPS.map(({ command }) => command), ...Object.values(SETUPS)]) {
      for (const [, name] of command.matchAll(/npm run (\S+)/g)) assert.ok(name in scripts, command);
      for (const [path] of command.matchAll(/\btest\/\S+/g))
        assert.ok(existsSync(join(CHECKOUT, path)), path);
    }
    for (const need of STEPS.flatMap(({ needs }) => needs)) assert.ok(need in SETUPS, need);
  });
});
