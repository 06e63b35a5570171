/**
 * An esbuild plugin that puts static code in the place of `@grpc/proto-loader`, which reads etcd's `rpc.proto` and makes its
 * messages at each start: that takes 100 ms and 8 MB. Here `pbjs` of protobufjs makes them once. A test compares the two.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import protobuf from 'protobufjs';
import pbjs from 'protobufjs-cli/pbjs.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** The methods of etcd that the program calls. The others are left out, with their messages. */
export const METHODS = {
  KV: ['Range', 'Txn'],
  Watch: ['Watch'],
  Lease: ['LeaseGrant', 'LeaseRevoke', 'LeaseKeepAlive', 'LeaseTimeToLive'],
  Cluster: ['MemberList'],
  Maintenance: ['Status', 'Alarm'],
  Auth: ['Authenticate'],
};

/** What the bundle gets for `loadSync`; it is written into the bundle as text. */
function makeLoadSync(messages, methods) {
  return (file, options) => {
    const definition = {};
    for (const { service, name, requestType, responseType, ...streams } of methods) {
      const [request, response] = [messages[requestType], messages[responseType]];
      const path = `/etcdserverpb.${service}/${name}`;
      (definition[`etcdserverpb.${service}`] ??= {})[name] = {
        ...{ path, originalName: name[0].toLowerCase() + name.slice(1), ...streams },
        requestSerialize: (value) => request.encode(request.fromObject(value)).finish(),
        requestDeserialize: (bytes) => request.toObject(request.decode(bytes), options),
        responseSerialize: (value) => response.encode(response.fromObject(value)).finish(),
        responseDeserialize: (bytes) => response.toObject(response.decode(bytes), options),
      };
    }
    return definition;
  };
}

/** The source of a CommonJS module that exports `loadSync`. */
export async function rpcMessages() {
  const root = new protobuf.Root().loadSync(join(ROOT, 'node_modules/etcd3/proto/rpc.proto'), {
    keepCase: true,
  });
  // Sent since etcd 3.6; etcd3's rpc.proto is older.
  root.lookupType('etcdserverpb.StatusResponse').add(new protobuf.Field('dbSizeQuota', 12, 'int64'));
  const methods = Object.entries(METHODS).flatMap(([service, names]) =>
    names.map((name) => {
      const {
        requestType,
        responseType,
        requestStream = false,
        responseStream = false,
      } = root.lookupService(`etcdserverpb.${service}`).methods[name];
      return { service, name, requestType, responseType, requestStream, responseStream };
    }),
  );
  const messageNames = methods.flatMap(({ requestType, responseType }) =>
    [requestType, responseType].map((type) => `etcdserverpb.${type}`),
  );
  const work = mkdtempSync(join(tmpdir(), 'rpc-'));
  try {
    const [schema, filter] = [join(work, 'rpc.json'), join(work, 'filter.json')];
    writeFileSync(schema, JSON.stringify(root));
    writeFileSync(filter, JSON.stringify({ messageNames }));
    const without = ['create', 'verify', 'delimited', 'typeurl', 'service', 'comments'].map(
      (part) => `--no-${part}`,
    );
    const options = ['--target', 'static-module', '--wrap', 'commonjs', '--filter', filter, ...without];
    const code = await promisify(pbjs.main)([...options, schema]);
    // Long.js writes a number by divisions. Without WebAssembly, which --jitless forbids, they are a tenth of a renewal.
    const quick = code.replace(
      /\$util\.Long\.prototype\.toString\.call\(([^)]+)\)/g,
      '$1.toBigInt().toString()',
    );
    return `${quick}
      module.exports = { loadSync: (${makeLoadSync})($root.etcdserverpb, ${JSON.stringify(methods)}) };`;
  } finally {
    rmSync(work, { recursive: true });
  }
}

export const staticMessages = {
  name: 'static-messages',
  setup(build) {
    // src/etcd/rpc.ts finds rpc.proto by `import.meta`. A script has none, and needs no file.
    build.initialOptions.define = { ...build.initialOptions.define, 'import.meta.dirname': '""' };
    build.onResolve({ filter: /^@grpc\/proto-loader$/ }, ({ path }) => ({ path, namespace: 'static' }));
    build.onLoad({ filter: /./, namespace: 'static' }, async () => ({
      contents: await rpcMessages(),
      resolveDir: ROOT,
    }));
  },
};
