import type { RunCommand } from '../base/command.ts';
import { findCtdbd } from '../ctdb/locate.ts';
import { askCtdbd } from '../ctdb/socket/talk.ts';
import type { DaemonState } from '../ctdb/socket/control-port.ts';
import { isLoneStart } from '../election/lone-start.ts';

const TIMEOUT_MS = 1_000;

/** The state of a ctdbd that has started alone. Undefined also if it does not answer: then the helper does not wait either. */
export async function findLoneStart(run: RunCommand): Promise<DaemonState | undefined> {
  const state = await askCtdbd(await findCtdbd(run), TIMEOUT_MS);
  return state && isLoneStart(state) ? state : undefined;
}
