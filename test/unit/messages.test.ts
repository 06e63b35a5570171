import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GUIDE_IDS } from '../support/failure-guide.ts';
import { codeOf, namedIn } from '../support/identifiers.ts';

const source = codeOf('src/**/*.ts');

/** Where the source names the identifier of a message. */
const NAMED = [
  /\b(?:ok|note|warning|problem)\(\s*'([^']+)'/g,
  /\bid: '([^']+)'/g,
  /\b(?:new (?!Etcd|File)\w+Error|problem|configError|warnOnce|formatLine)\(\s*'([a-z0-9-]+)'/g,
  /\b(?:log|complain)\.\w+\(\s*'([^']+)'/g,
  /'((?:conf|name|warn|net|tls|auth|etcd)-[a-z0-9-]+)'/g,
];

test('the failure guide explains every identifier that the source names, each once', () => {
  const named = new Set(NAMED.flatMap((pattern) => [...source.matchAll(pattern)].map(([, id]) => id)));
  named.delete('etcd-only'); // a role of a node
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

test('the source names every identifier of the failure guide', () =>
  assert.deepEqual(namedIn(source, GUIDE_IDS), GUIDE_IDS));
