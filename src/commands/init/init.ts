/** `init`: makes a CA and a bundle for each node. It writes only into its directory, and contacts no machine. */
import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readdir, rm, stat } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { paste } from '../../base/diagnostic.ts';
import { errorText, SetupError, systemReason } from '../../base/errors.ts';
import { clusterIdText } from '../../base/ids.ts';
import { quote } from '../../base/quote.ts';
import { AS_OWNER, isForbidden, readFileInTime } from '../../base/read-file.ts';
import {
  bootstrapIdOf,
  CLIENT_PORT,
  type Cluster,
  CTDB_PORT,
  parseName,
  parseNodes,
  parseProfile,
  PEER_PORT,
} from '../../bundle/cluster.ts';
import { expiryOf, formatBundle, formatCluster, readCluster } from '../../bundle/format.ts';
import { formatFields } from '../../cli/layout.ts';
import { type Args, PROGRAM } from '../../cli/table.ts';
import { makeDirectory, onPath, writeAtomically } from '../../setup/node/files.ts';
import { statIfPresent } from '../../setup/node/read.ts';
import { type CommandContext, type CommandStatus, warnOn } from '../context.ts';
import {
  CA_REQUEST,
  clientRequest,
  issue,
  type Issuer,
  type KeyPair,
  memberRequest,
  removeLeftovers,
} from './certificates.ts';
import { checkChange, quorumWeakness, stepsAfter, withEarlierNumbers } from './changes.ts';

/** The CA's key and certificate are one file, so that an interruption cannot leave one without the other. */
const CA_FILE = 'ca-key.pem';
const CLUSTER_FILE = 'cluster.json';
const LARGEST_CA_BYTES = 65_536;

export async function run(args: Args<'init'>, context: CommandContext): Promise<CommandStatus> {
  const directory = args.options.out;
  const nowMs = context.clock.wallNow();
  requireWorkingDirectory(directory);
  // Bad arguments create no directory.
  clusterOf(args, (await readEarlierRun(directory, nowMs)).cluster);
  await onPath(directory, () => makeDirectory(directory, 0o700));
  using untilEnd = new DisposableStack();
  untilEnd.use(await lockDirectory(directory));

  const earlier = await readEarlierRun(directory, nowMs);
  const cluster = clusterOf(args, earlier.cluster);
  const issuer = { run: context.run, nowMs, directory };
  const written = await onPath(directory, async () => {
    await removeLeftovers(directory);
    const ca = earlier.ca ?? (await createCa(issuer));
    const signed = { ...cluster, caFingerprint: new X509Certificate(ca).fingerprint256 };
    await writeAtomically(join(directory, CLUSTER_FILE), formatCluster(signed), { mode: 0o600 });
    return writeBundles(signed, ca, { ...issuer, caFile: join(directory, CA_FILE) });
  });
  context.out.write(
    formatFields(context.out, [
      [
        'Cluster',
        `${cluster.name}, etcd cluster ID ${clusterIdText(cluster.id)}, profile ${cluster.profile}`,
      ],
      [earlier.ca === undefined ? 'Wrote' : 'Kept', `${join(directory, CA_FILE)}: the CA; no node needs it`],
      ...written.map((line) => ['Wrote', line] as const),
      ['Keep', `${directory} in a safe place, to renew certificates and to change the nodes`],
      [
        'Open',
        `TCP port ${CLIENT_PORT} from all nodes to the etcd members, ${PEER_PORT} between the members, ${CTDB_PORT} between the CTDB nodes`,
      ],
      // Some of these are conditions of the next line.
      ...stepsAfter(earlier.cluster ?? cluster, cluster).map((step) => ['Note', step] as const),
      ['Next', ['copy each bundle to its node, and run there:', paste(`${PROGRAM} join NODE.bundle`)]],
    ]),
  );
  const message = quorumWeakness(cluster);
  const remedy = 'aim for three or five; NAME=ADDRESS,etcd-only is a machine that only votes';
  if (message !== undefined) warnOn(context)({ id: 'init-quorum', message, remedy });
  return 0;
}

/** The kernel would only say that a relative path does not exist. */
function requireWorkingDirectory(directory: string): void {
  try {
    resolve(directory);
  } catch (error) {
    const message = `${quote(directory)}: the working directory is gone (${systemReason(error).code})`;
    throw new SetupError('setup-file', message, 'change into another one, and repeat the command');
  }
}

/**
 * Keeps a second `init` on this machine out of the directory. The lock is an abstract socket: it ends with the process,
 * and needs nothing of the file system.
 */
async function lockDirectory(directory: string): Promise<Disposable> {
  const { dev, ino } = await onPath(directory, () => stat(directory, { bigint: true }));
  const server = createServer((socket) => socket.destroy()).listen(`\0${PROGRAM} init ${dev} ${ino}`);
  await once(server, 'listening').catch((error: unknown) => {
    const { code } = systemReason(error);
    const message = code === 'EADDRINUSE' ? 'another init is writing into' : `cannot lock (${code})`;
    throw new SetupError('init-busy', `${message} ${quote(directory)}`, 'repeat the command');
  });
  return { [Symbol.dispose]: () => server.close() };
}

async function readEarlierRun(
  directory: string,
  nowMs: number,
): Promise<{ ca?: string; cluster?: Cluster | undefined }> {
  const names = (await statIfPresent(directory)) ? await onPath(directory, () => readdir(directory)) : [];
  const hasCluster = names.some((name) => name === CLUSTER_FILE || name.endsWith('.bundle'));
  if (!hasCluster && !names.includes(CA_FILE)) return {};
  const cluster = hasCluster ? await readCluster(join(directory, CLUSTER_FILE)) : undefined;
  return { cluster, ca: await readCa(join(directory, CA_FILE), cluster, nowMs) };
}

/** @returns the CA's certificate */
async function readCa(path: string, cluster: Cluster | undefined, nowMs: number): Promise<string> {
  let remedy = 'restore that file, or use a new directory for a new cluster';
  try {
    const pem = (await readFileInTime(path, LARGEST_CA_BYTES)).bytes.toString();
    const certificate = new X509Certificate(pem);
    if (!certificate.ca || !certificate.checkPrivateKey(createPrivateKey(pem)))
      throw new Error('it is not a CA certificate with its key');
    if (cluster !== undefined && cluster.caFingerprint !== certificate.fingerprint256)
      throw new Error('it belongs to another cluster');
    if (Date.parse(certificate.validTo) < nowMs) throw new Error(`it expired on ${certificate.validTo}`);
    if (Date.parse(certificate.validFrom) > nowMs) {
      remedy = 'set the clock; if it is right, it was ahead when the CA was made: use a new directory';
      throw new Error(`it is not valid before ${certificate.validFrom}`);
    }
    return certificate.toString();
  } catch (error) {
    const message = `cannot use the CA in ${quote(path)}: ${errorText(error)}`;
    if (isForbidden(error)) throw new SetupError('setup-file', message, AS_OWNER);
    throw new SetupError('init-ca', message, remedy);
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
  const profileCount = (earlier?.profileCount ?? 0) + (options.profile === undefined ? 0 : 1);
  const nodes = earlier !== undefined && operands.length === 0 ? earlier.nodes : parseNodes(operands);
  if (earlier === undefined) {
    const token = randomBytes(16).toString('hex');
    return { name, profile, profileCount, serial: 1, nodes, token, id: bootstrapIdOf({ nodes, token }) };
  }
  const changed = { ...earlier, name, profile, profileCount, nodes: withEarlierNumbers(nodes, earlier) };
  checkChange(earlier, changed);
  return { ...changed, serial: earlier.serial + 1 };
}

const pemOf = ({ certificate, key }: KeyPair): string => certificate + key;

async function createCa(issuer: Issuer): Promise<string> {
  const ca = await issue(CA_REQUEST, issuer);
  await writeAtomically(join(issuer.directory, CA_FILE), pemOf(ca), { mode: 0o600 });
  return ca.certificate;
}

/** @returns a line about each bundle */
async function writeBundles(cluster: Cluster, ca: string, issuer: Required<Issuer>): Promise<string[]> {
  const lines = [];
  for (const node of cluster.nodes) {
    const path = join(issuer.directory, `${node.name}.bundle`);
    if (node.isRetired) {
      // Its old bundle would put it back into the cluster.
      await rm(path, { force: true });
      continue;
    }
    const client = pemOf(await issue(clientRequest(node), issuer));
    const member = node.runsEtcd ? pemOf(await issue(memberRequest(node), issuer)) : undefined;
    const bundle = { cluster, node, ca, client, member };
    await writeAtomically(path, formatBundle(bundle), { mode: 0o600 });
    const roles = [node.runsCtdb && 'CTDB', node.runsEtcd && 'etcd'].filter(Boolean).join(' and ');
    lines.push(`${path}: ${roles} on ${node.address}, expires ${expiryOf(client)}`);
  }
  return lines;
}
