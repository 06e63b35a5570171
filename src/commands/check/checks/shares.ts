import { paste } from '../../../base/diagnostic.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { namesOf } from '../../../inspect/storage/shares.ts';
import { explainWriteBehind } from '../../write-behind.ts';
import { finding, type Findings, note, warning } from '../finding.ts';

/** libcephfs caches writes inside smbd's session, and the fence can have to kill that. */
export function* checkCachingShares({ config, ctdb, fenceRisks, fenceReport }: Facts): Findings {
  if (config?.fence !== true || ctdb?.lockString.kind !== 'helper' || fenceRisks === undefined) return;
  const { caching, unknown } = fenceRisks.shares;
  for (const [cephConf, shares] of Map.groupBy(caching, (one) => one.cephConf)) {
    yield warning(
      'samba-ceph-cache',
      `sessions of ${namesOf(shares)} keep acknowledged writes in Ceph's client cache, and lose them if the fence stops this node while Ceph is out of reach`,
      [
        `accept this warning if ceph config set has turned that cache off; otherwise set under [client] in ${cephConf}:`,
        paste('client_oc = false'),
      ],
    );
  }
  if (unknown === undefined) return;
  const message = `cannot find out whether a share keeps writes in Ceph's client cache: ${unknown.clause}`;
  const isOutOfService =
    ctdb.daemon?.state !== 'running' ||
    fenceReport?.fenced !== undefined ||
    ctdb.roles?.some(({ isThisNode, isInactive }) => isThisNode && isInactive) === true;
  const remedy =
    unknown.source === 'testparm'
      ? [
          'testparm cannot read the registry during a recovery; to see why it fails, run as root:',
          paste('testparm -s'),
        ]
      : 'make that file readable';
  // Such a node cannot read Samba's registry, and has no sessions. Other findings tell its state.
  yield isOutOfService
    ? { ...note('samba-unknown', message), remedy: 'run check again when this node serves' }
    : warning('samba-unknown', message, remedy);
}

/** Also without the fence, and before the lock is changed: the cache loses writes by itself. */
export function* checkWriteBehind({ writeBehind, config, configPath }: Facts): Findings {
  if (writeBehind === undefined || config === undefined || configPath === undefined) return;
  const { risk, doubt } = explainWriteBehind(writeBehind, configPath, config.acceptWarnings);
  if (risk) yield finding('warning', risk);
  // A healthy site could not end a warning about a bind mount, or about [homes].
  if (doubt) yield finding('note', doubt);
}
