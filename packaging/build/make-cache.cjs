// Runs the program under the runtime and the options that are shipped, and writes V8's code cache of all that was run.
// Arguments: the program, and the cache to write.
'use strict';
const childProcess = require('node:child_process');
const { readFileSync, writeFileSync } = require('node:fs');
const { Script } = require('node:vm');

// Time stands still, because what the program does after a delay differs on a busy machine, and the cache with it. So the run
// ends when etcd has refused the connection, and only timers are left.
const start = setTimeout;
globalThis.setTimeout = globalThis.setInterval = () => start(() => {}, 2 ** 31 - 1).unref();
Date.now = process.uptime = () => 0;

const [program, cache] = process.argv.splice(2);

// No program can be started, because the cache would differ with what the host has installed, such as `ctdb`.
const { spawn } = childProcess;
childProcess.spawn = (_file, args, options) => spawn(`${program}.missing`, args, options);

const script = new Script(readFileSync(program, 'latin1'), { filename: 'ctdb_etcd_lock.cjs' });
process.on('exit', () => {
  writeFileSync(cache, script.createCachedData());
});
script.runInThisContext()(require);
