// What the pages say of the program, and where their links lead.
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { defaultRefreshMs, longestRefreshMs, marginMsOf } from '../../src/config/timing.ts';
import { WATCHDOG_GRACE_MS } from '../../src/lock/watchdog.ts';
import { anchorsIn, PAGES } from '../support/page-blocks.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const textOf = (path) => readFileSync(join(ROOT, path), 'utf8');

test('links lead somewhere', () => {
  const pages = [
    ...[...PAGES.keys()].map((name) => `docs/${name}`),
    'README.md',
    'CHANGELOG.md',
    'CONTRIBUTING.md',
    'packaging/README.md',
  ];
  const anchorsOf = (page) => anchorsIn(textOf(page));
  const broken = pages.flatMap((page) =>
    [...textOf(page).matchAll(/\]\(([^)#:]*)(?:#([^)]+))?\)/g)]
      .filter(([, to, anchor]) => {
        const target = to === '' ? page : normalize(join(dirname(page), to));
        return (
          !existsSync(join(ROOT, target)) || (anchor !== undefined && !anchorsOf(target).includes(anchor))
        );
      })
      .map(([link]) => `${page}: ${link}`),
  );
  assert.deepEqual(broken, []);
});

test('the pages that code, tests and packages name are there', () => {
  const files = ['src/**/*.ts', 'test/**/*.{ts,sh}', 'packaging/**/*.{ts,cjs,mjs,in,yml}', 'CONTRIBUTING.md'];
  const gone = globSync(files, { cwd: ROOT }).flatMap((file) =>
    [...textOf(file).matchAll(/\bdocs\/([\w/\\-]+\.md)/g)]
      // A manual page escapes its hyphens.
      .filter(([, page]) => !PAGES.has(page.replaceAll('\\', '')))
      .map(([path]) => `${file}: ${path}`),
  );
  assert.deepEqual(gone, []);
});

test('the files that CONTRIBUTING names are there', () => {
  const files = [...textOf('CONTRIBUTING.md').matchAll(/`((?:src|test|packaging)\/[^\s`]+)`/g)].map(
    ([, file]) => file,
  );
  assert.ok(files.length > 0);
  assert.deepEqual(
    files.filter((file) => !existsSync(join(ROOT, file))),
    [],
  );
});

test('the table of times in tuning.md has the numbers of timing.ts', () => {
  const [, table = ''] = /<!-- table of times.*\n([^]*?)<!-- end/.exec(PAGES.get('tuning.md')) ?? [];
  const rows = table
    .match(/^\| \d.*$/gm)
    .map((row) => [...row.matchAll(/([\d.]+) s/g)].map(([, s]) => s * 1000));
  for (const [ttlMs, ...times] of rows) {
    const marginMs = marginMsOf(ttlMs);
    // etcd notices the end of a lease within 1 s.
    const wanted = [
      marginMs,
      ttlMs - marginMs,
      ttlMs - marginMs - defaultRefreshMs(ttlMs),
      ttlMs + 1000,
      defaultRefreshMs(ttlMs),
      longestRefreshMs(ttlMs),
    ];
    assert.deepEqual(times, wanted, `lock_ttl of ${ttlMs} ms`);
  }
});

test('the diagram of a failover has the default times of the program', () => {
  const deadlineMs = 9_000 - marginMsOf(9_000);
  for (const ms of [deadlineMs, deadlineMs + WATCHDOG_GRACE_MS])
    assert.ok(textOf('docs/design/failover.svg').includes(`${ms / 1_000} s`), `${ms} ms`);
});
