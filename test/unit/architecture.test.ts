import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const SRC = new URL('../../src/', import.meta.url);

/** The files that `entry` imports, directly or not, with the text of each. */
function closureOf(entry) {
  const files = new Map();
  const add = (url) => {
    if (files.has(url.href)) return;
    const text = readFileSync(url, 'utf8');
    files.set(url.href, text);
    for (const [, path] of text.matchAll(/(?:from|import\()\s*'(\.[^']+)'/g)) add(new URL(path, url));
  };
  add(new URL(entry, SRC));
  return files;
}

test('the helper loads none of the commands', () => {
  const files = [...closureOf('helper.ts').keys()].map((url) => url.slice(SRC.href.length));
  assert.ok(files.includes('lock/lifecycle.ts'));
  assert.deepEqual(
    files.filter((file) => /^(commands|inspect)\//.test(file)),
    [],
  );
});

test('what the simulation runs reads neither process nor a timer of its own', () => {
  for (const folder of ['lock', 'cluster', 'config']) {
    for (const file of readdirSync(new URL(folder, SRC), { recursive: true, encoding: 'utf8' })) {
      if (!file.endsWith('.ts')) continue;
      const text = readFileSync(new URL(`${folder}/${file}`, SRC), 'utf8').replace(
        /\/\*[^]*?\*\/|\/\/.*$/gm,
        '',
      );
      assert.doesNotMatch(
        text,
        /(?<![.\w])process\.\w+|\bset(Timeout|Interval|Immediate)\(/,
        `${folder}/${file}`,
      );
    }
  }
});
