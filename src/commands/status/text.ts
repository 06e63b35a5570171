import { clusterIdText } from '../../base/ids.ts';
import { formatAdvice, formatFields } from '../../cli/layout.ts';
import { formatColumns, formatDuration, paint, printable } from '../../cli/output.ts';
import { describeContender } from '../contender.ts';
import type { CommandContext } from '../context.ts';
import { isDown } from '../../ctdb/tool/daemon.ts';
import type { CtdbLeader } from '../../ctdb/tool/leader.ts';
import type { KnownNode } from '../../ctdb/tool/nodes.ts';
import { type Contender, isRenewalOverdue, leaseText, type LockView } from '../../inspect/lock-view.ts';
import { sinceRenewalMs } from '../../lock/contention.ts';
import { nodeName } from '../node-name.ts';
import { nodeFields, type NodeView } from './node.ts';

/** The lock in one line. The line changes only when the lock changes hands. */
export function changeLine({ contenders }: LockView, known?: readonly KnownNode[]): string {
  const [holder, ...others] = contenders;
  if (holder === undefined) return 'free';
  const waiting = others.length === 0 ? '' : `, ${others.length} waiting`;
  return `held by ${describeContender(holder, known)}, revision ${holder.createRevision.toString()}${waiting}`;
}

/** `8 of 9 s left, renewed 1 s ago` */
function leaseLine(contender: Contender): string {
  const hex = leaseText(contender);
  if (hex === '') return 'none: this key stays until it is deleted';
  const { lease } = contender;
  if (lease === null) return `${hex}, has expired, or etcd did not tell`;
  const sinceMs = sinceRenewalMs(lease, { ttlMs: lease.grantedTtlMs });
  const left = `${lease.remainingMs / 1000} of ${lease.grantedTtlMs / 1000} s left`;
  return `${hex}, ${left}, renewed ${sinceMs <= 0 ? 'within the last second' : `about ${sinceMs / 1000} s ago`}${isRenewalOverdue(contender) ? ', overdue' : ''}`;
}

function sinceLine(since: string, context: CommandContext): string {
  const atMs = Date.parse(since);
  if (Number.isNaN(atMs)) return printable(since);
  const agoMs = context.clock.wallNow() - atMs;
  const ago = agoMs < -1_000 ? "by a clock ahead of this host's" : `${formatDuration(agoMs)} ago`;
  return `${printable(since)} (${ago})`;
}

/** True when CTDB's leader is the node that holds the lock; undefined when that is unknown. */
export function agrees(leader: CtdbLeader | undefined, view: LockView): boolean | undefined {
  const [holder] = view.contenders;
  if (leader === undefined || leader.kind === 'silent') return undefined;
  if (leader.kind === 'none') return holder === undefined;
  if (holder === undefined) return false;
  const pnn = holder.record?.pnn;
  return pnn === undefined ? undefined : pnn === leader.pnn;
}

function leaderLine(
  leader: CtdbLeader,
  view: LockView,
  { known }: NodeView,
  { out }: CommandContext,
): string {
  if (leader.kind === 'silent')
    return isDown(leader)
      ? 'does not run here'
      : paint(out, 'yellow', `unknown: ${printable(leader.reason)}`);
  const said =
    leader.kind === 'none' ? 'knows no leader' : `leader is ${nodeName({ pnn: leader.pnn }, known)}`;
  const doesAgree = agrees(leader, view);
  if (doesAgree === undefined) return `${said}; the holder's node number is not known`;
  if (doesAgree) return `${said}, which agrees`;
  const differs = `${said}, which does not agree; this is normal for some seconds during an election; if it lasts, run check`;
  return paint(out, 'yellow', differs);
}

/** The lock as text for people: whole lines. */
export function statusText(
  view: LockView & { readonly isHeldInV2: boolean },
  leader: CtdbLeader,
  node: NodeView,
  context: CommandContext,
): string {
  const { host, out } = context;
  const [holder, ...others] = view.contenders;
  const record = holder?.record ?? null;
  const dead = 'that process is dead; the next helper on this host reclaims the lock';
  const free = view.isHeldInV2 ? 'free in etcd v3, but held by the Python helper' : 'free';
  const fields: (readonly [label: string, value: string])[] = [
    ['Lock', view.directory.slice(0, -1)],
    ['State', holder === undefined ? paint(out, 'yellow', free) : paint(out, 'green', 'held')],
  ];
  if (holder !== undefined) fields.push(['Holder', describeContender(holder, node.known)]);
  if (record !== null) {
    if (host.isDead(record.process)) fields.push(['', paint(out, 'red', dead)]);
    fields.push(['Since', sinceLine(record.since, context)], ['Version', printable(record.version)]);
  }
  if (holder !== undefined) {
    fields.push(
      ['Lease', leaseLine(holder)],
      ['Revision', `${holder.createRevision.toString()} (the fencing token)`],
      ['Key', printable(holder.key)],
    );
  }
  const text = formatFields(out, [
    ...fields,
    ['CTDB', leaderLine(leader, view, node, context)],
    ...nodeFields(node, out),
    ['etcd', `cluster ID ${clusterIdText(view.clusterId)}`],
  ]);
  if (others.length === 0) return text;
  const rows = others.map((other) => [
    '',
    describeContender(other, node.known),
    `revision ${other.createRevision.toString()}`,
    leaseLine(other),
  ]);
  const lines = formatColumns(rows).map((line) => formatAdvice(out, '  ', line.trimStart(), 4));
  return `${text}Waiting\n${lines.join('')}`;
}

/** What is left to say when etcd does not show the lock. */
export function unknownText(directory: string, node: NodeView, { out }: CommandContext): string {
  return formatFields(out, [
    ['Lock', directory.slice(0, -1)],
    ['State', paint(out, 'red', 'unknown')],
    ...nodeFields(node, out),
  ]);
}
