// The static code of etcd's messages in the binary, beside what @grpc/proto-loader makes of the same file.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { loadSync } from '@grpc/proto-loader';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { rpcMessages } from '../../../packaging/build/rpc-messages.mjs';
import { values } from '../../support/properties.ts';

const PROTO_FILE = fileURLToPath(new URL('../../../node_modules/etcd3/proto/rpc.proto', import.meta.url));
const OPTIONS = { keepCase: true, longs: String, enums: String, defaults: true, oneofs: true };

const root = new protobuf.Root().loadSync(PROTO_FILE, { keepCase: true }).resolveAll();
const library = loadSync(PROTO_FILE, OPTIONS);
const code = { exports: {} };
new Function('require', 'module', 'exports', await rpcMessages())(
  createRequire(import.meta.url),
  code,
  code.exports,
);
const built = code.exports.loadSync(PROTO_FILE, OPTIONS);

const SCALARS = {
  bool: fc.boolean(),
  string: fc.string({ unit: 'grapheme' }),
  bytes: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  int32: fc.integer(),
  uint32: fc.nat(),
  int64: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(String),
  uint64: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map(String),
};

/** Any message of that type, at most `depth` messages deep, and with at most one field of each `oneof`. */
function messageOf(type, depth = 4) {
  const fields = type.fieldsArray.flatMap((field) => {
    const { resolvedType } = field;
    if (resolvedType instanceof protobuf.Type && depth === 0) return [];
    const one =
      resolvedType instanceof protobuf.Type
        ? messageOf(resolvedType, depth - 1)
        : resolvedType === null
          ? SCALARS[field.type]
          : fc.constantFrom(...Object.keys(resolvedType.values));
    return [[field.name, field.repeated ? fc.array(one, { maxLength: 3 }) : one]];
  });
  return fc.record(Object.fromEntries(fields), { requiredKeys: [] }).map((message) => {
    for (const { oneof } of type.oneofsArray)
      for (const name of oneof.filter((one) => one in message).slice(1)) delete message[name];
    return message;
  });
}

for (const [service, methods] of Object.entries(built)) {
  for (const [name, ours] of Object.entries(methods)) {
    test(`${service}.${name} has the messages and the path of the library`, async () => {
      const theirs = library[service][name];
      for (const key of ['path', 'requestStream', 'responseStream', 'originalName'])
        assert.equal(ours[key], theirs[key], key);
      const method = root.lookupService(service).methods[name];
      for (const side of ['request', 'response']) {
        const type = method[`resolved${side === 'request' ? 'Request' : 'Response'}Type`];
        await fc.assert(
          fc.property(messageOf(type), (message) => {
            const read = (bytes) => ({ ...theirs[`${side}Deserialize`](bytes) });
            const wanted = read(theirs[`${side}Serialize`](message));
            // The bytes differ: like etcd, the static code leaves out a field that has its default.
            for (const writer of [ours, theirs]) {
              const bytes = writer[`${side}Serialize`](message);
              assert.deepEqual(read(bytes), wanted);
              const { dbSizeQuota, ...decoded } = ours[`${side}Deserialize`](bytes);
              assert.ok([undefined, '0'].includes(dbSizeQuota));
              assert.deepEqual(decoded, wanted);
            }
          }),
          values(50),
        );
      }
    });
  }
}

test('the binary has the methods that the program calls', () => {
  const source = globSync(`${import.meta.dirname}/../../../src/etcd/*.ts`)
    .map((file) => readFileSync(file))
    .join('');
  const calls = source.matchAll(/\b(?:kv|lease|watch|auth|cluster|maintenance)\.(\w+)\(/g);
  const methods = Object.values(built).flatMap(Object.values);
  assert.deepEqual(
    new Set(methods.map(({ originalName }) => originalName)),
    new Set(calls.map(([, name]) => name)),
  );
});

test('the quota in the status of etcd 3.6 is read', () => {
  const { responseSerialize, responseDeserialize } = built['etcdserverpb.Maintenance'].Status;
  const status = responseDeserialize(responseSerialize({ dbSizeQuota: '2147483648' }));
  assert.equal(status.dbSizeQuota, '2147483648');
});
