import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const SRC = new URL('../../src/', import.meta.url);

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
