import { loneWaitMs } from '../../../election/lone-start.ts';
import { PROFILES } from '../../../ctdb/profiles.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { UNLESS_SPLIT } from '../../nodes-down.ts';
import { type Findings, warning } from '../finding.ts';
import { usesAnotherLock } from './fence.ts';

export function* checkLoneStart({ ctdb, loneStart }: Facts): Findings {
  if (ctdb === undefined || loneStart === undefined || usesAnotherLock(ctdb)) return;
  const { nodes } = loneStart;
  const reached = nodes.filter(({ isDisconnected }) => !isDisconnected).length;
  const waitMs = loneWaitMs(loneStart, (ctdb.conf.leaderTimeoutS ?? PROFILES.default.leaderTimeoutS) * 1_000);
  yield warning(
    'ctdb-alone',
    `CTDB has just started here with ${reached} of its ${nodes.length} nodes, and the others may be serving without it, so it takes the lock only when that has been free for ${waitMs / 1_000} s`,
    `${UNLESS_SPLIT} start the other nodes, or wait; if they run, compare ctdb listnodes here and there`,
  );
}
