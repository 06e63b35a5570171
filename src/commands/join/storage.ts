/** A node that is cut off loses its cached writes sooner with this lock than with a lock file. So a site has to choose that. */
import { SetupError } from '../../base/errors.ts';
import { ctdbFile } from '../../ctdb/files/paths.ts';
import { findSharesOnGluster } from '../../inspect/storage/gluster-mounts.ts';
import { writeBehindOf } from '../../inspect/storage/write-behind.ts';
import { readInstalled } from '../../setup/journal/installed.ts';
import type { Journal } from '../../setup/journal/journal.ts';
import { findUnrecorded } from '../../setup/journal/unrecorded.ts';
import type { Plan } from '../../setup/node/plan.ts';
import type { CommandContext } from '../context.ts';
import { explainWriteBehind, WRITE_BEHIND_ID } from '../write-behind.ts';
import { acceptedIn } from './ctdb-contents.ts';

/**
 * Only before the first `join`: a renewal, a repair, a new start and the rest of an interrupted run have to work.
 * @param journal as the last run has left it. That of `--prepare` has none of CTDB's files
 */
export async function refuseWriteBehind(
  plan: Plan,
  journal: Journal,
  { run, env }: CommandContext,
): Promise<void> {
  const hasJoined =
    journal.files.etcd !== undefined ||
    (await readInstalled()) !== undefined ||
    (await findUnrecorded(env)) === 'lost';
  const configPath = ctdbFile(env, 'etcd');
  const accepted = acceptedIn(await plan.read(configPath));
  if (hasJoined || accepted.includes(WRITE_BEHIND_ID)) return;
  const writeBehind = writeBehindOf(await findSharesOnGluster(run));
  const { risk, doubt } = explainWriteBehind(writeBehind, configPath, accepted);
  if (doubt) plan.warnings.push(doubt);
  if (risk) throw new SetupError(risk.id, risk.message, risk.remedy);
}
