import { type Paste, paste } from '../../../base/diagnostic.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { PROGRAM } from '../../../cli/table.ts';
import type { Config } from '../../../config/config.ts';
import { isRenewalOverdue, type LockView } from '../../../inspect/lock-view.ts';
import { sinceRenewalMs } from '../../../lock/contention.ts';
import { describeContender } from '../../contender.ts';
import { WITH_ALL_STOPPED } from '../../nodes-down.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Finding, type Findings, finding, ok, problem, warning } from '../finding.ts';

/** A helper that asked now would get the lock: it also gives way to Samba's Python helper. */
export const isFree = ({ view, pythonLock }: Facts): boolean =>
  view?.contenders.length === 0 && pythonLock?.id !== 'warn-python';

/** Without its options, `release` would take CTDB's lock away, whichever one was checked. */
const releaseCommand = ({ file }: Config, { directory }: LockView): Paste =>
  paste(
    `${PROGRAM} release${file === undefined ? '' : ` -c ${shellWord(file)}`} --directory ${shellWord(directory)}`,
  );

export function* checkHolder(facts: Facts): Findings {
  const { config, view, ownMember, knownNodes } = facts;
  if (config === undefined || view === undefined) return;
  const [holder] = view.contenders;
  if (isFree(facts)) yield ok('holder-none', 'nobody holds the lock');
  else if (holder?.record && holder.leaseId !== '0')
    yield ok('holder-ok', `held by ${describeContender(holder, knownNodes)}`);
  if (holder?.record && holder.record.ttlMs !== config.ttlMs && ownMember === undefined)
    yield warning(
      'holder-ttl',
      `the holder has lock_ttl ${holder.record.ttlMs / 1_000}, and this node ${config.ttlMs / 1_000}: if the holder dies, failover waits for its TTL`,
      'set the same lock_ttl on all nodes',
    );
  for (const contender of view.contenders) {
    const { key, leaseId, record } = contender;
    const holds = contender === holder;
    if (leaseId === '0')
      yield problem(
        'holder-forever',
        `${key} has no lease, so ${holds ? 'the lock is never released' : 'no node gets the lock after this holder'}`,
        ['where etcdctl reaches this etcd, run', paste(`etcdctl del ${shellWord(key)}`)],
      );
    else if (record === null)
      yield problem(
        'holder-foreign',
        `the lock is ${holds ? 'held' : 'wanted'} by ${describeContender(contender)}: no node can become leader while that program holds it`,
        holds && ownMember === undefined
          ? ['stop that program, or run', releaseCommand(config, view)]
          : 'stop that program',
      );
  }
}

/** A warning only: the lease expires by itself, and another node then takes the lock. */
export function* checkRenewing({ view, isHolderDead, knownNodes }: Facts): Findings {
  const holder = view?.contenders[0];
  if (holder === undefined) return;
  const stalled = (what: string): Finding =>
    warning(
      'holder-stalled',
      `the holder, ${describeContender(holder, knownNodes)}, ${what}`,
      "see CTDB's log on that node; the lock is free when the lease expires",
    );
  if (isHolderDead) yield stalled('has exited without releasing the lock');
  else if (holder.lease && holder.record && isRenewalOverdue(holder))
    yield stalled(`has not renewed its lease for ${sinceRenewalMs(holder.lease, holder.record) / 1_000} s`);
}

export function* checkPythonLock({ pythonLock, view }: Facts): Findings {
  if (pythonLock?.id === 'python-unknown') {
    // Where etcd shows no lock at all, other findings say why.
    if (view !== undefined) yield finding('warning', pythonLock);
  } else if (pythonLock) {
    const remedy = 'run the same helper on all nodes, and stop CTDB where the Python helper runs';
    // Alone, that holder is to be expected while a cluster changes its helper.
    if (view?.contenders[0] === undefined)
      yield warning('python-lock', pythonLock.message, `${WITH_ALL_STOPPED}, give each the same helper`);
    else yield problem('python-lock', `${pythonLock.message}, and also in etcd v3: split brain`, remedy);
  }
}
