/**
 * The folder `inspect` finds facts for the commands: about the configuration, the endpoints, the cluster, the lock and this
 * node. It returns them as data, and a failure with its cause. It gives no verdict and prints nothing. A fact was true when
 * it was read; nothing keeps it true.
 */
import type { Clock } from '../base/clock.ts';
import type { RunCommand } from '../base/command.ts';
import type { ConfigFile } from '../config/file.ts';
import type { Installation } from '../ctdb/installation.ts';
import type { LocalHost } from '../lock/local-host.ts';

/** The machine that is inspected. `main.ts` passes the real one, tests pass another. */
export interface System extends Installation {
  readonly clock: Clock;
  readonly host: LocalHost;
  readonly run: RunCommand;
  readonly memberOnly?: MemberOnly | undefined;
}

/** A machine that runs an etcd member and no CTDB. */
export interface MemberOnly {
  /** Its member, as `host:port`. */
  readonly endpoint: string;
  /** Takes the place of the helper's file, which the machine does not have. */
  readonly configFile: ConfigFile;
}
