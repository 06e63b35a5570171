/** A mount of GlusterFS keeps a write that waits in a cut. Only its bricks can keep that off the data of the file's next owner. */
import { type Advice, paste } from '../../../base/diagnostic.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { isFromPacemaker } from '../../../ctdb/files/conf.ts';
import { giveUpMs } from '../../../ctdb/give-up.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Bricks, type BrickTimeouts, brickWaitMs } from '../../../inspect/storage/bricks.ts';
import type { GlusterClient } from '../../../inspect/storage/gluster-mounts.ts';
import { namesOf } from '../../../inspect/storage/shares.ts';
import { ONCE_ETCD_WORKS } from '../../nodes-down.ts';
import { type Findings, note, warning } from '../finding.ts';
import { silenceLimitsOf } from './silence.ts';

// A client that waits less for a brick would take a busy one for dead.
const LEAST_PING_TIMEOUT_S = 10;

interface LateShare {
  readonly share: string;
  readonly isSynced: boolean;
  readonly client: GlusterClient;
  readonly bricks: Bricks;
}

/** The options for a cluster in which CTDB gives a silent node up after `limitMs`. docs/tuning.md has those of the profiles. */
export function brickTimeoutsFor(limitMs: number, hasUpcalls = false): BrickTimeouts {
  const timeoutS = Math.floor((limitMs * 4) / 5 / 1_000);
  return {
    'server.tcp-user-timeout': Math.max(1, hasUpcalls ? Math.floor(timeoutS / 2) : timeoutS),
    // The timeout counts from the last packet. With rarer probes, a much shorter fault would end an idle connection.
    'server.keepalive-time': 1,
    'server.keepalive-interval': 1,
    'network.ping-timeout': Math.max(timeoutS, LEAST_PING_TIMEOUT_S),
  };
}

const cachesWrites = ({ client, isSynced }: LateShare): boolean => client.hasWriteBehind && !isSynced;

/** What the site has set shorter stays. */
function commandsFor(share: LateShare, limitMs: number): string[] {
  const { client, bricks } = share;
  const wanted = brickTimeoutsFor(limitMs, bricks.hasUpcalls);
  const changes = (Object.keys(wanted) as (keyof BrickTimeouts)[])
    .filter((name) => (bricks.timeouts[name] || Infinity) > wanted[name])
    .map((name) => `${name} ${wanted[name]}`);
  if (cachesWrites(share)) changes.unshift('performance.write-behind off');
  if (!bricks.hasKeepalive) changes.push('transport.keepalive on');
  return changes.map((change) => `gluster volume set ${shellWord(client.volume)} ${change}`);
}

function remedyFor(late: readonly LateShare[], limitMs: number, { ctdb }: Facts): Advice {
  const points = new Set(late.flatMap(({ client }) => client.points).map(shellWord));
  // A bind mount that stays keeps the old process, and its connections. Pacemaker does not use CTDB's unit.
  const needsReboot =
    late.some(({ client }) => client.points.length > 1) || (ctdb !== undefined && isFromPacemaker(ctdb.conf));
  const because = late.some(cachesWrites)
    ? 'with write-behind, a shorter timeout loses more writes. So, '
    : '';
  return [
    `${because}on a server of GlusterFS, run`,
    [...new Set(late.flatMap((one) => commandsFor(one, limitMs)))].map(paste),
    `which ends this warning, but holds only for new mounts. So, ${ONCE_ETCD_WORKS},`,
    needsReboot
      ? 'reboot one node after the other, each when all are OK and the volume has healed'
      : [
          'with each mount in /etc/fstab, run this on one node after the other, each when all are OK:',
          paste(`systemctl stop ctdb && systemctl restart ${[...points].join(' ')} && systemctl start ctdb`),
        ],
  ];
}

/** Also without the fence, and with a lock file: CTDB gives the node up all the same. */
export function* checkBricks(facts: Facts): Findings {
  const tunables = facts.ctdb?.tunables;
  // Another finding says why the tunables are unknown.
  if (facts.bricks === undefined || tunables === undefined) return;
  const limitMs = giveUpMs(silenceLimitsOf(tunables, facts));
  const late: LateShare[] = [];
  const unknown: { clause: string; volume: string }[] = [];
  for (const { share, isSynced, client, bricks, doubt } of facts.bricks) {
    if (typeof bricks === 'string')
      unknown.push({
        clause: doubt ?? bricks,
        volume: typeof client === 'string' ? 'VOLUME' : client.volume,
      });
    else if (typeof client === 'string' || brickWaitMs(bricks) <= limitMs) continue;
    else if (doubt === undefined) late.push({ share, isSynced, client, bricks });
    else unknown.push({ clause: doubt, volume: client.volume });
  }

  if (late.length > 0) {
    const waitMs = late.reduce((most, { bricks }) => Math.max(most, brickWaitMs(bricks)), 0);
    const upcalls = late.some(({ bricks }) => bricks.hasUpcalls) ? ' with features.cache-invalidation' : '';
    yield warning(
      'samba-gluster-timeout',
      `CTDB gives a silent node up after ${limitMs / 1_000} s, and the bricks of ${namesOf(late)} ${waitMs === Infinity ? 'have no such timeout' : `only after ${waitMs / 1_000} s${upcalls}`}, so a write that waits in a cut can later overwrite another node's data`,
      remedyFor(late, limitMs, facts),
    );
  }
  if (unknown[0] === undefined) return;
  const mostS = (hasUpcalls: boolean): number =>
    brickTimeoutsFor(limitMs, hasUpcalls)['server.tcp-user-timeout'];
  // A site whose bricks are on other machines could not end a warning.
  yield {
    ...note(
      'samba-unknown',
      `cannot find out whether GlusterFS's bricks give a silent node up before CTDB does: ${unknown[0].clause}`,
    ),
    remedy: [
      `on a server of GlusterFS, this has to show 1 to ${mostS(false)} for tcp-user-timeout (to ${mostS(true)} if cache-invalidation is on), and 1 for keepalive-time and keepalive-interval; a change holds only for new mounts:`,
      [...new Set(unknown.map(({ volume }) => shellWord(volume)))].map((volume) =>
        paste(
          `gluster volume get ${volume} all | grep -E '^server.(tcp|keep)|^features.cache-invalidation '`,
        ),
      ),
    ],
  };
}
