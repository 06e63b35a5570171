import type { RunCommand } from '../base/command.ts';
import { readFileInTime } from '../base/read-file.ts';
import { outputOf } from '../ctdb/tool.ts';

export const POLICY_MODULE = 'ctdb_etcd_lock';
const TIMEOUT_MS = 5_000;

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
  const records = outputOf(
    await run('ausearch', ['-m', 'AVC', '-ts', 'today', '-c', POLICY_MODULE], TIMEOUT_MS),
  );
  return {
    isModuleLoaded: modules?.split(/\s+/).includes(POLICY_MODULE),
    denial: records?.match(/denied\s+\{[^}]*\}.*/g)?.at(-1),
  };
}
