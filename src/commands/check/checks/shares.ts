import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, note, warning } from '../finding.ts';

const MOST_NAMED = 3;

/** libcephfs caches writes inside smbd's session, and the fence can have to kill that. */
export function* checkCachingShares({ config, ctdb, fenceRisks }: Facts): Findings {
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
  const message = `cannot find out whether a share keeps writes in Ceph's client cache: ${unknown}`;
  // Samba's registry can be read only while CTDB runs.
  yield ctdb.daemon?.state === 'running'
    ? warning('samba-unknown', message, 'run testparm -s as root, when CTDB has a leader')
    : note('samba-unknown', message);
}
