/** Keeps outdated bundles out. A node that has joined knows its last one. A new machine has to ask etcd. */
import { X509Certificate } from 'node:crypto';
import { errorText, SetupError } from '../../base/errors.ts';
import { clientUrl, type Cluster, membersOf, type Node, nodeText, parseNodes } from '../../bundle/cluster.ts';
import type { Bundle } from '../../bundle/format.ts';
import { callGateway } from '../../etcd/gateway.ts';
import { FILES } from '../../setup/node/layout.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { readIfPresent } from '../../setup/node/read.ts';
import { memberOf, memberText, survey, type View } from './live-cluster.ts';

/** The list of nodes since its last change, as on the command line of `init`. etcd's members do not show `ctdb-only` nodes. */
const LIST_KEY = '/_ctdb_etcd_lock/nodes';

const listText = ({ nodes }: Cluster): string => nodes.map(nodeText).join(' ');

/**
 * Refuses a bundle that is older than what the last `join` installed.
 * @returns `installed`, if that is the same cluster with this node in the same role
 */
export async function checkSuccession(
  installed: Cluster | undefined,
  { cluster, node, client }: Bundle,
  nowMs: number,
): Promise<Cluster | undefined> {
  if (installed?.id !== cluster.id) return undefined;
  if (installed.caFingerprint !== cluster.caFingerprint)
    throw new SetupError(
      'join-stale',
      'the bundle has another CA than this node',
      "run init on the cluster's own directory, and use the new bundle",
    );
  const remedy = `run init on the latest directory; if that is lost, first copy this node's ${FILES.installed} into the old one`;
  const [forgotten] = installed.nodes.flatMap((old) => forgottenChange(old, cluster) ?? []);
  if (forgotten !== undefined)
    throw new SetupError(
      'join-stale',
      `the bundle is from an outdated copy of init's directory: ${forgotten}`,
      remedy,
    );
  // A bundle without a serial has only the clock to go by. A certificate from the future must not keep its correction out.
  const installedAtMs = issuedAtMs(await readIfPresent(FILES.client));
  const isOlder =
    cluster.serial > 0
      ? cluster.serial < installed.serial
      : installedAtMs <= nowMs && installedAtMs > issuedAtMs(client);
  if (isOlder)
    throw new SetupError('join-stale', 'the bundle is older than the one that is installed', remedy);
  const hasSameRole = installed.nodes.some(
    ({ name, runsCtdb }) => name === node.name && runsCtdb === node.runsCtdb,
  );
  return hasSameRole ? installed : undefined;
}

/** What `cluster` takes back of a node, although no run of `init` can. */
function forgottenChange({ name, isRetired, runsEtcd }: Node, cluster: Cluster): string | undefined {
  const node = cluster.nodes.find((one) => one.name === name);
  if (node === undefined) return `it lacks ${name}`;
  if (node.isRetired) return undefined;
  if (isRetired) return `it does not know that ${name} is retired`;
  return runsEtcd && !node.runsEtcd ? `it lacks the member of ${name}` : undefined;
}

/** 0 for a certificate that is missing or damaged, which any bundle may replace. */
function issuedAtMs(pem: Buffer | string = ''): number {
  try {
    return Date.parse(new X509Certificate(pem).validFrom);
  } catch {
    return 0;
  }
}

/** What `cluster` takes back of the list in etcd. */
async function forgottenOfList(cluster: Cluster, { gateway }: View): Promise<string | undefined> {
  const request = { key: btoa(LIST_KEY), serializable: true };
  const { kvs = [] } = await callGateway(gateway, '/v3/kv/range', request);
  const nodes = kvs.flatMap(({ value = '' }) => parseNodes(atob(value).split(' ')));
  return nodes.flatMap((old) => forgottenChange(old, cluster) ?? [])[0];
}

/**
 * For a new machine, and for a member without its data.
 * @throws {SetupError} when the running cluster has nodes that the bundle does not know
 */
export async function refuseOutdatedList({ cluster }: Bundle, view: View | undefined): Promise<void> {
  if (view === undefined) return;
  const unknown = view.members.find(
    (member) => !cluster.nodes.some((node) => memberOf(node, view) === member),
  );
  const forgotten =
    unknown === undefined
      ? await forgottenOfList(cluster, view).catch((error: unknown) => {
          const message = `cannot read ${LIST_KEY} in etcd: ${errorText(error)}`;
          throw new SetupError('join-quorum', message, 'repeat the command');
        })
      : `it lacks the member ${memberText(unknown)}`;
  if (forgotten !== undefined)
    throw new SetupError(
      'join-stale',
      `the bundle is older than the running cluster: ${forgotten}`,
      `run init on the latest directory; if that is lost, first copy ${FILES.installed} of a running node into the old one`,
    );
}

/** Plans to record a changed list in etcd, where a new machine finds it. The node itself does not depend on that. */
export async function planListRecord(plan: Plan, bundle: Bundle, installed: Cluster): Promise<void> {
  const { cluster } = bundle;
  if (listText(cluster) === listText(installed)) return;
  const [view] = (await survey(membersOf(cluster).map(clientUrl), bundle)).views;
  if (view?.hasQuorum !== true) return;
  const apply = async (): Promise<void> => {
    // Other nodes may be a step ahead.
    if ((await forgottenOfList(cluster, view)) === undefined)
      await callGateway(view.gateway, '/v3/kv/put', { key: btoa(LIST_KEY), value: btoa(listText(cluster)) });
  };
  const warn = (error: unknown): void => {
    const message = `etcd has not recorded the list of nodes: ${errorText(error)}`;
    plan.warnings.push({ id: 'join-quorum', message, remedy: 'join on the next node tries again' });
  };
  plan.steps.push({
    text: `record the list of nodes in etcd, as ${LIST_KEY}`,
    apply: () => apply().catch(warn),
  });
}
