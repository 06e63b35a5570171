import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, note, warning } from '../finding.ts';

const MOST_NAMED = 3;

/** libcephfs caches writes inside smbd's session, and the fence can have to kill that. */
export function* checkCachingShares({ config, ctdb, fenceRisks, fenceReport }: Facts): Findings {
  if (config?.fence !== true || ctdb?.lockString.kind !== 'helper' || fenceRisks === undefined) return;
  const { caching, unknown } = fenceRisks.shares;
  for (const [cephConf, shares] of Map.groupBy(caching, (one) => one.cephConf)) {
    const names = shares.slice(0, MOST_NAMED).map(({ share }) => `[${share}]`);
    const more = shares.length > MOST_NAMED ? ` and ${shares.length - MOST_NAMED} more` : '';
    yield warning(
      'samba-ceph-cache',
      `sessions of ${names.join(', ')}${more} keep acknowledged writes in Ceph's client cache, and lose them if the fence stops this node while Ceph is out of reach`,
      `set client_oc = false under [client] in ${cephConf}; accept this warning if ceph config set has done that`,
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
      ? 'run testparm -s as root to see why; it cannot read the registry during a recovery'
      : 'make that file readable';
  // Such a node cannot read Samba's registry, and has no sessions. Other findings tell its state.
  yield isOutOfService
    ? note('samba-unknown', `${message}; run check again when this node serves`)
    : warning('samba-unknown', message, remedy);
}
