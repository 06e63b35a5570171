// What the packed binary runs after priority.cjs: it loads the program together with its code cache.
'use strict';
const { getRawAsset } = require('node:sea');
const { Script } = require('node:vm');

// gRPC would trace into CTDB's log.
for (const name of Object.keys(process.env)) if (name.startsWith('GRPC_')) delete process.env[name];

// The runtime and its library libuv obey such variables before any program can forbid it. So the helper starts once more in
// the same process, without them, which costs one start of the runtime. docs/reference/security.md names those that act
// before this line. (NODE_CHANNEL_FD is gone from the environment by now, but the channel is open.)
const meantForNode = Object.keys(process.env).filter((name) => /^(NODE|UV)_/.test(name));
if (meantForNode.length > 0 || process.connected !== undefined) {
  const env = { ...process.env };
  for (const name of meantForNode) delete env[name];
  process.execve(process.execPath, [process.argv0, ...process.argv.slice(2)], env);
}

// Under our V8 options Node.js compiles each of its modules from source, so two that a start seldom needs are loaded at
// their first use. grpc-js requires zlib for compressed messages, and that alone is 3 % of the instructions of a start.
const requireLazily = (name) =>
  /^(node:)?(zlib|dns)$/.test(name) ? new Proxy({}, { get: (_, key) => require(name)[key] }) : require(name);

const script = new Script(Buffer.from(getRawAsset('program.cjs')).latin1Slice(), {
  filename: 'ctdb_etcd_lock.cjs',
  cachedData: Buffer.from(getRawAsset('program.cache')),
});
// For the build only: is the code cache of any use to this binary?
if (process.argv[2] === '--code-cache') process.stdout.write(script.cachedDataRejected ? 'rejected' : 'used');
else script.runInThisContext()(requireLazily);
