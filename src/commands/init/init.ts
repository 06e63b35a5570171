/** `init`: makes a CA and a bundle for each node. It writes only into its directory, and contacts no machine. */
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText, SetupError } from '../../base/errors.ts';
import { clusterIdText } from '../../base/ids.ts';
import { quote } from '../../base/quote.ts';
import { readFileInTime } from '../../base/read-file.ts';
import {
  bootstrapIdOf,
  type Cluster,
  membersOf,
  parseName,
  parseNodes,
  parseProfile,
} from '../../bundle/cluster.ts';
import { expiryOf, formatBundle, formatCluster, readCluster } from '../../bundle/format.ts';
import { onPath, writeAtomically } from '../../bundle/system.ts';
import { formatFields } from '../../cli/output.ts';
import { type Args, PROGRAM } from '../../cli/table.ts';
import { type CommandContext, type CommandStatus } from '../context.ts';
import { diagnosticLine } from '../../base/diagnostic.ts';
import {
  CA_REQUEST,
  clientRequest,
  issue,
  type Issuer,
  type KeyPair,
  memberRequest,
} from './certificates.ts';
import { checkChange, movedNodes, stepsAfterMove } from './changes.ts';

/** The CA's key and certificate are one file, so that an interruption cannot leave one without the other. */
const CA_FILE = 'ca-key.pem';
const CLUSTER_FILE = 'cluster.json';
const LARGEST_CA_BYTES = 65_536;

export async function run(args: Args<'init'>, context: CommandContext): Promise<CommandStatus> {
  const directory = args.options.out;
  const earlier = await readEarlierRun(directory, context.clock.wallNow());
  const cluster = clusterOf(args, earlier.cluster);
  const issuer = { run: context.run, nowMs: context.clock.wallNow(), directory };
  const written = await onPath(directory, async () => {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const ca = earlier.ca ?? (await createCa(issuer));
    const signed = { ...cluster, caFingerprint: new X509Certificate(ca.certificate).fingerprint256 };
    await writeAtomically(join(directory, CLUSTER_FILE), formatCluster(signed), { mode: 0o600 });
    return writeBundles(signed, { ...issuer, ca });
  });
  context.out.write(
    formatFields([
      [
        'Cluster',
        `${cluster.name}, etcd cluster ID ${clusterIdText(cluster.id)}, profile ${cluster.profile}`,
      ],
      [earlier.ca === undefined ? 'Wrote' : 'Kept', `${join(directory, CA_FILE)}: the CA; no node needs it`],
      ...written.map((line) => ['Wrote', line] as const),
      ['Keep', `${directory} in a safe place, to renew certificates and to replace a node`],
      ['Next', `copy each bundle to its node, and run there: ${PROGRAM} join NODE.bundle`],
      ...movedNodes(earlier.cluster ?? cluster, cluster)
        .flatMap(stepsAfterMove)
        .map((step) => ['Note', step] as const),
    ]),
  );
  if (membersOf(cluster).length < 3) {
    const message = 'with fewer than three etcd members, the loss of one stops the lock';
    const remedy = 'add NAME=ADDRESS,etcd-only for a machine that only votes, and use a new directory';
    context.err.write(`Warning: ${diagnosticLine({ id: 'init-quorum', message, remedy })}\n`);
  }
  return 0;
}

async function readEarlierRun(
  directory: string,
  nowMs: number,
): Promise<{ ca?: KeyPair; cluster?: Cluster | undefined }> {
  // If the directory is unusable rather than missing, the first write says why.
  const names = await readdir(directory).catch((): string[] => []);
  const hasCluster = names.some((name) => name === CLUSTER_FILE || name.endsWith('.bundle'));
  if (!hasCluster && !names.includes(CA_FILE)) return {};
  const cluster = hasCluster ? await readCluster(join(directory, CLUSTER_FILE)) : undefined;
  return { cluster, ca: await readCa(join(directory, CA_FILE), cluster, nowMs) };
}

async function readCa(path: string, cluster: Cluster | undefined, nowMs: number): Promise<KeyPair> {
  try {
    const pem = (await readFileInTime(path, LARGEST_CA_BYTES)).bytes.toString();
    const certificate = new X509Certificate(pem);
    if (!certificate.ca || !certificate.checkPrivateKey(createPrivateKey(pem)))
      throw new Error('it is not a CA certificate with its key');
    if (cluster !== undefined && cluster.caFingerprint !== certificate.fingerprint256)
      throw new Error('it belongs to another cluster');
    if (Date.parse(certificate.validTo) < nowMs) throw new Error(`it expired on ${certificate.validTo}`);
    return { certificate: certificate.toString(), key: pem };
  } catch (error) {
    const remedy = 'restore that file, or use a new directory for a new cluster';
    throw new SetupError('init-ca', `cannot use the CA in ${quote(path)}: ${errorText(error)}`, remedy);
  }
}

/** The cluster of the command line. What that leaves out, and the cluster's identity, are those of the earlier run. */
function clusterOf(
  { options, operands }: Args<'init'>,
  earlier: Cluster | undefined,
): Omit<Cluster, 'caFingerprint'> {
  const givenName = options.name ?? earlier?.name;
  if (givenName === undefined)
    throw new SetupError(
      'init-argument',
      `there is no cluster in ${quote(options.out)}`,
      'correct the directory, or give --name and the nodes for a new cluster',
    );
  const name = parseName(givenName).toUpperCase();
  const profile = parseProfile(options.profile ?? earlier?.profile ?? 'default');
  const isProfileGiven = options.profile !== undefined || earlier?.isProfileGiven === true;
  const nodes = earlier !== undefined && operands.length === 0 ? earlier.nodes : parseNodes(operands);
  if (earlier === undefined) {
    const token = randomBytes(16).toString('hex');
    return { name, profile, isProfileGiven, nodes, token, id: bootstrapIdOf({ nodes, token }) };
  }
  checkChange(earlier, { name, nodes });
  return { ...earlier, profile, isProfileGiven, nodes };
}

const pemOf = ({ certificate, key }: KeyPair): string => certificate + key;

async function createCa(issuer: Issuer): Promise<KeyPair> {
  const ca = await issue(CA_REQUEST, issuer);
  await writeAtomically(join(issuer.directory, CA_FILE), pemOf(ca), { mode: 0o600, exclusive: true });
  return ca;
}

/** @returns a line about each bundle */
async function writeBundles(cluster: Cluster, issuer: Required<Issuer>): Promise<string[]> {
  const lines = [];
  for (const node of cluster.nodes) {
    const client = pemOf(await issue(clientRequest(node), issuer));
    const member = node.runsEtcd ? pemOf(await issue(memberRequest(node), issuer)) : undefined;
    const path = join(issuer.directory, `${node.name}.bundle`);
    const bundle = { cluster, node, ca: issuer.ca.certificate, client, member };
    await writeAtomically(path, formatBundle(bundle), { mode: 0o600 });
    const roles = [node.runsCtdb && 'CTDB', node.runsEtcd && 'etcd'].filter(Boolean).join(' and ');
    lines.push(`${path}: ${roles} on ${node.address}, expires ${expiryOf(client)}`);
  }
  return lines;
}
