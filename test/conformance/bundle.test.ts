import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

test('the binary has the packages as npm installed them, apart from the static messages', () => {
  const file = fileURLToPath(new URL('../../dist/build/x64/program.cjs.inputs.json', import.meta.url));
  const modules = JSON.parse(readFileSync(file, 'utf8'));
  assert.ok(modules.includes('node_modules/@grpc/grpc-js/build/src/transport.js'));
  assert.ok(modules.includes('node_modules/etcd3/lib/rpc.js'));
  assert.deepEqual(
    modules.filter((path) => !/^(src|node_modules)\//.test(path)),
    ['static:@grpc/proto-loader'],
  );
});
