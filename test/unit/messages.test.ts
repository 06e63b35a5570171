import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { GUIDE_IDS } from '../support/failure-guide.ts';

const SRC = new URL('../../src/', import.meta.url);

/** Where the source names the identifier of a message. */
const NAMED = [
  /\b(?:ok|note|warning|problem)\(\s*'([^']+)'/g,
  /\bid: '([^']+)'/g,
  /\b(?:new (?:TlsFile|Setup|Usage)Error|problem|configError|warnOnce|formatLine)\(\s*'([a-z0-9-]+)'/g,
  /\b(?:log|complain)\.\w+\(\s*'([^']+)'/g,
  /'((?:conf|name|warn|net|tls|auth|etcd)-[a-z0-9-]+)'/g,
];

test('the failure guide explains every identifier that the source names, each once', () => {
  const source = readdirSync(SRC, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => readFileSync(new URL(name, SRC), 'utf8'))
    .join('\n');
  const named = new Set(NAMED.flatMap((pattern) => [...source.matchAll(pattern)].map(([, id]) => id)));
  assert.ok(named.size > 80, `${named.size} identifiers were found`);
  assert.deepEqual(
    [...named].filter((id) => !GUIDE_IDS.includes(id)),
    [],
  );
  assert.deepEqual(
    GUIDE_IDS.filter((id, index) => GUIDE_IDS.indexOf(id) !== index),
    [],
  );
});
