/**
 * `join`: sets this node up from its bundle. It first makes a plan, which is where every refusal comes from, and then
 * applies it. A plan has only the steps that are missing, so the command can be repeated at any point.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import type { RunCommand } from '../../base/command.ts';
import { diagnosticLine } from '../../base/diagnostic.ts';
import { SetupError } from '../../base/errors.ts';
import { clientUrl, type Cluster, membersOf } from '../../bundle/cluster.ts';
import { type Bundle, expiryOf, formatCluster, readBundle, readCluster } from '../../bundle/format.ts';
import { mustRun } from '../../bundle/system.ts';
import type { Args } from '../../cli/table.ts';
import { outputOf } from '../../ctdb/tool.ts';
import type { CommandContext, CommandStatus } from '../context.ts';
import { planCtdbNode } from './ctdb-node.ts';
import { FILES, HEADER } from '../../setup/layout.ts';
import { planMember } from './member.ts';
import { Plan, readIfPresent } from '../../setup/plan.ts';

const etcdctlText = (cluster: Cluster): string => `${HEADER}
export ETCDCTL_ENDPOINTS='${membersOf(cluster).map(clientUrl).join(',')}'
export ETCDCTL_CACERT=${FILES.ca} ETCDCTL_CERT=${FILES.client} ETCDCTL_KEY=${FILES.client}
`;

export async function run(
  { options, operands }: Args<'join'>,
  context: CommandContext,
): Promise<CommandStatus> {
  const { out, err } = context;
  const bundle = await readBundle(operands[0] ?? '');
  checkMachine(bundle, context.clock.wallNow());
  const installed = await readInstalled(bundle);

  const plan = new Plan(context.run);
  await plan.addFile(FILES.ca, bundle.ca);
  await plan.addFile(FILES.client, bundle.client, { isSecret: true });
  await plan.addFile(FILES.etcdctl, etcdctlText(bundle.cluster));
  await planMember(plan, bundle, options, context);
  await planCtdbNode(plan, bundle, installed, context);
  // Last, so that the next run completes an interrupted one.
  await plan.addFile(FILES.installed, formatCluster(bundle.cluster));
  if (bundle.node.runsEtcd) await warnOfRoutes(plan, bundle, context.run);

  const isDry = options['dry-run'];
  for (const { text, apply } of plan.steps) {
    if (context.interrupted.aborted)
      throw new SetupError('join-interrupted', 'interrupted', 'repeat the command to finish');
    if (!isDry) await apply();
    out.write(`${isDry ? 'Would' : 'Done:'} ${text}\n`);
  }
  // Also without steps: an earlier run may have been killed just before this.
  if (!isDry) await mustRun(context.run, 'systemctl', 'daemon-reload');
  if (plan.steps.length === 0) out.write('Nothing to change\n');
  out.write(`The bundle's certificates expire on ${expiryOf(bundle.client)}\n`);
  for (const warning of plan.warnings) err.write(`Warning: ${diagnosticLine(warning)}\n`);
  if (!isDry)
    for (const next of plan.next.length > 0 ? plan.next : ['run join on the remaining nodes'])
      out.write(`Next: ${next}\n`);
  return 0;
}

/** What the last `join` installed, if that was the same cluster with this node in the same role. */
async function readInstalled({ cluster, node, client }: Bundle): Promise<Cluster | undefined> {
  const installed = existsSync(FILES.installed) ? await readCluster(FILES.installed) : undefined;
  if (installed?.id !== cluster.id) return undefined;
  const remedy = "run init on the cluster's own directory, and use the new bundle";
  if (installed.caFingerprint !== cluster.caFingerprint)
    throw new SetupError('join-stale', 'the bundle has another CA than this node', remedy);
  if (issuedAtMs(await readIfPresent(FILES.client)) > issuedAtMs(client))
    throw new SetupError('join-stale', 'the bundle is older than the one that is installed', remedy);
  const hasSameRole = installed.nodes.some(
    ({ name, runsCtdb }) => name === node.name && runsCtdb === node.runsCtdb,
  );
  return hasSameRole ? installed : undefined;
}

/** 0 for a certificate that is missing or damaged, which any bundle may replace. */
function issuedAtMs(pem: Buffer | string = ''): number {
  try {
    return Date.parse(new X509Certificate(pem).validFrom);
  } catch {
    return 0;
  }
}

function checkMachine({ node, ca, client }: Bundle, nowMs: number): void {
  if (
    !Object.values(networkInterfaces())
      .flat()
      .some((one) => one?.address === node.address)
  )
    throw new SetupError(
      'join-address',
      `this is the bundle of ${node.name}, and ${node.address} is not an address of this machine`,
      'use the bundle of this node, or bring that address up',
    );
  for (const { validFrom, validTo } of [ca, client].map((pem) => new X509Certificate(pem)))
    if (nowMs < Date.parse(validFrom) || nowMs > Date.parse(validTo))
      throw new SetupError(
        'join-expired',
        `the bundle is valid from ${validFrom} to ${validTo}, and it is now ${new Date(nowMs).toUTCString()}`,
        'set the clock, or run init again for new certificates',
      );
  if (process.getuid?.() !== 0) throw new SetupError('join-system', 'it needs root', 'run it with sudo');
  // The test of sd_booted(3).
  if (!existsSync('/run/systemd/system'))
    throw new SetupError(
      'join-system',
      'systemd is not running',
      'set etcd and CTDB up by hand on this system',
    );
}

/** etcd refuses a peer whose source address is not in its certificate, and says so only in the other member's log. */
async function warnOfRoutes(plan: Plan, { cluster, node }: Bundle, run: RunCommand): Promise<void> {
  for (const peer of membersOf(cluster)) {
    const route = outputOf(await run('ip', ['route', 'get', peer.address], 3_000)) ?? '';
    const source = / src (\S+)/.exec(route)?.[1] ?? node.address;
    if (peer !== node && source !== node.address)
      plan.warnings.push({
        id: 'join-route',
        message: `${peer.name} will refuse this member, because it connects from ${source}`,
        remedy: `add a route to ${peer.address} with "src ${node.address}"`,
      });
  }
}
