import { outputOf, type RunCommand } from '../base/command.ts';
import { readFileInTime } from '../base/read-file.ts';

export const POLICY_MODULE = 'ctdb_etcd_lock';
const TIMEOUT_MS = 5_000;

// A record names the thread. Files are read and names are resolved by threads that every Node.js program has, so these count
// only in CTDB's domain.
const OUR_DENIAL =
  'denied +[{].* comm="(ctdb_etcd_lock|(libuv-worker|node-MainThread|node-V8Worker)".* scontext=[^ ]*:ctdbd_t).*';

export interface SelinuxFacts {
  /** Undefined for a user who may not list the modules. */
  readonly isModuleLoaded: boolean | undefined;
  /** The last of today: `denied { name_connect } for …`. */
  readonly denial: string | undefined;
}

/** Undefined unless SELinux is enforcing. */
export async function inspectSelinux(run: RunCommand): Promise<SelinuxFacts | undefined> {
  const enforce = await readFileInTime('/sys/fs/selinux/enforce', 16).catch(() => undefined);
  if (enforce?.bytes.toString().trim() !== '1') return undefined;
  const modules = outputOf(await run('semodule', ['-l'], TIMEOUT_MS));
  return {
    isModuleLoaded: modules?.split(/\s+/).includes(POLICY_MODULE),
    denial: await lastDenial(run),
  };
}

/** The log is filtered outside this process, because that of one day can be longer than the output that `run` keeps. */
export async function lastDenial(run: RunCommand): Promise<string | undefined> {
  // Only `check` connects to the port of etcd's peers, and it does without.
  const script = 'ausearch -m AVC -ts today | grep -av " dest=2380 " | grep -aoE "$1" | tail -n 1';
  return outputOf(await run('sh', ['-c', script, 'sh', OUR_DENIAL], TIMEOUT_MS)) || undefined;
}
