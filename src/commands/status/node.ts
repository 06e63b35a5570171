/** This node: whether it serves, its fence, and the nodes that it misses. */
import type { RunCommand } from '../../base/command.ts';
import { type Output, paint, printable, type Style } from '../../cli/output.ts';
import type { FenceReport } from '../../ctdb/fence-report.ts';
import { type NodeState, readNodeState } from '../../ctdb/tool/node-state.ts';
import { type FenceProcess, findFence, findFenceReport } from '../../inspect/fence.ts';
import { type NodeStatus, readNodeStatus } from '../../ctdb/tool/node-status.ts';
import type { KnownNode } from '../../ctdb/tool/nodes.ts';
import type { Lock } from '../../inspect/lock.ts';
import { readKnownNodes } from '../node-name.ts';
import { describeNodesDown, downStateOf } from '../nodes-down.ts';

/** Where CTDB does not run, only `isFenceEnabled` is defined. */
export interface NodeView {
  readonly state: NodeState | undefined;
  readonly fenced: FenceReport['fenced'];
  readonly fence: FenceProcess | undefined;
  /** Why the fence would miss smbd's sessions. */
  readonly blind: string | undefined;
  readonly isFenceEnabled: boolean;
  readonly nodes: readonly NodeStatus[] | undefined;
  readonly known: readonly KnownNode[];
}

export async function readNode({ config }: Lock, run: RunCommand): Promise<NodeView> {
  const [told, report, fence, nodes, known] = await Promise.all([
    readNodeState(run),
    findFenceReport(run),
    findFence(run),
    readNodeStatus(run),
    readKnownNodes(run),
  ]);
  const fenced = report?.fenced;
  // To ctdbd a fenced node is only banned, and it may hang.
  const state = fenced === undefined || told === 'stopped' ? told : 'fenced';
  return { state, fenced, fence, blind: report?.sight?.blind, isFenceEnabled: config.fence, nodes, known };
}

const NODE_STATES: Readonly<Record<NodeState, string>> = {
  serving: 'not fenced',
  fenced: 'fenced: serves no files until a leader recovers it',
  banned: "banned, by the fence, by CTDB or by ctdb ban; CTDB's log says why",
  stopped: 'not fenced, but stopped until ctdb continue',
  starting: 'not fenced, but waiting for its first recovery',
};

function fenceText(fence: FenceProcess, { isFenceEnabled: isEnabled, blind }: NodeView): [Style, string] {
  switch (fence.state) {
    case 'running':
      if (isEnabled && blind !== undefined)
        return ['red', `runs, pid ${fence.pid}, but cannot find smbd's sessions; see ctdb_etcd_lock check`];
      return isEnabled
        ? ['green', `runs, pid ${fence.pid}`]
        : ['yellow', `runs, pid ${fence.pid}; with fence = no it never stops this node`];
    case 'pending':
      return ['yellow', `starts with the first recovery, and ${fence.reason}`];
    case 'absent':
      return ['red', `does not run: ${fence.reason}; see ctdb_etcd_lock check`];
    case 'unknown':
      return ['yellow', `unknown: ${fence.reason}`];
  }
}

function nodesText({ nodes, known }: NodeView): [Style, string] {
  if (nodes === undefined) return ['yellow', 'unknown: a node is silent, or this one is cut off'];
  const down = describeNodesDown(nodes, known);
  return down === '' ? ['green', `${nodes.length} of ${nodes.length} active`] : ['yellow', down];
}

export function nodeFields(node: NodeView, out: Output): [label: string, value: string][] {
  const { state, fenced, fence } = node;
  const why = fenced && `fenced since ${fenced.since}: ${fenced.reason} [${fenced.cause}]`;
  const field = (label: string, [style, text]: [Style, string]): [string, string] => [
    label,
    paint(out, style, printable(text)),
  ];
  return [
    ...(state
      ? [
          field('Nodes', nodesText(node)),
          field('Node', [
            state === 'serving' ? 'green' : 'red',
            (state === 'fenced' ? why : undefined) ?? NODE_STATES[state],
          ]),
        ]
      : []),
    ...(fence ? [field('Fence', fenceText(fence, node))] : []),
  ];
}

export function nodeJson({ state, fenced, fence, isFenceEnabled, nodes }: NodeView): object {
  return {
    node_state: state ?? null,
    fenced: fenced ? { cause: fenced.cause, reason: fenced.reason, since: fenced.since } : null,
    fence: fence ? { pid: null, reason: null, ...fence, enabled: isFenceEnabled } : null,
    nodes:
      nodes?.map((node) => ({
        pnn: node.pnn,
        address: node.address,
        state: downStateOf(node) ?? 'active',
      })) ?? null,
  };
}
