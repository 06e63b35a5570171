import { writeFileSync } from 'node:fs';

// resolv.conf(5): seconds that one name server is waited for, and how often all of them are asked. The default of 5 s
// is longer than the whole time for an answer. One dead name server before a good one would then be an error.
const RESOLVER_OPTIONS = 'timeout:1 attempts:2';

// Half of the threads serve look-ups, two for each name. Two names can wait for a silent name server while a third is found.
const THREADS = '12';

/** Prepares the process. Must be called before the first look-up and the first read of a file in a thread. */
export function prepareRuntime(env: NodeJS.ProcessEnv): void {
  env['RES_OPTIONS'] = `${env['RES_OPTIONS'] ?? ''} ${RESOLVER_OPTIONS}`;
  env['UV_THREADPOOL_SIZE'] = THREADS;
  // When the runtime closes a socket it compares it with `process.stderr`, and creates that stream to do so. This would
  // make CTDB's log non-blocking for every process that shares it.
  Object.defineProperty(process, 'stderr', { value: undefined });
  setProcessName();
}

/** Sets what `ps` and `pkill` show. The runtime calls its main thread `node-MainThread`. */
export function setProcessName(name = 'ctdb_etcd_lock'): void {
  try {
    writeFileSync('/proc/self/comm', name);
  } catch {
    // Ignored: the name has no effect on the lock.
  }
}
