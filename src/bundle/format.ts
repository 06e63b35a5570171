/**
 * The files of `init`: JSON with a checksum. The checksum is over the values, so it detects damage and survives other
 * line endings and encodings. A bundle holds facts only. `join` makes every path and every line of configuration itself.
 */
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { errorText, SetupError } from '../base/errors.ts';
import { quote } from '../base/quote.ts';
import { readFileInTime } from '../base/read-file.ts';
import { utf8Of } from '../config/text-file.ts';
import { type Cluster, type Node, nodeText, parseName, parseNodes, parseProfile } from './cluster.ts';

/** All that one node needs. */
export interface Bundle {
  readonly cluster: Cluster;
  readonly node: Node;
  /** The CA's certificate, PEM. */
  readonly ca: string;
  /** Certificate and private key in one PEM text, so that one rename renews both. */
  readonly client: string;
  /** The same for the node's member; undefined when it runs none. */
  readonly member: string | undefined;
}

const FORMAT = 'ctdb_etcd_lock 1';
// A bundle for three nodes has 3 KiB.
const LARGEST_FILE_BYTES = 65_536;

type Field = (name: string, pattern?: RegExp) => string;

const checksumOf = (fields: object): string =>
  createHash('sha256').update(JSON.stringify(fields)).digest('hex');

/** The text of a file that describes the cluster, and has `more` fields. */
export function formatCluster(
  { name, profile, token, id, caFingerprint, nodes }: Cluster,
  more: object = {},
): string {
  const fields = {
    format: FORMAT,
    name,
    profile,
    token,
    id,
    caFingerprint,
    nodes: nodes.map(nodeText).join(' '),
    ...more,
  };
  return `${JSON.stringify({ ...fields, sha256: checksumOf(fields) }, undefined, 2)}\n`;
}

export const formatBundle = ({ cluster, node, ca, client, member }: Bundle): string =>
  formatCluster(cluster, { node: node.name, ca, client, member });

/** The day on which a certificate expires. */
export const expiryOf = (pem: string): string =>
  new Date(new X509Certificate(pem).validTo).toISOString().slice(0, 10);

function fieldsOf(text: string): Field {
  let all: Record<string, unknown>;
  try {
    all = { ...(JSON.parse(text) as object) };
  } catch {
    // The parser's message quotes the text, which has private keys in it.
    throw new Error('it is truncated, or init did not write it');
  }
  const { sha256, ...fields } = all;
  if (fields['format'] !== FORMAT) throw new Error('this version does not know its format');
  if (sha256 !== checksumOf(fields)) throw new Error('its checksum is wrong');
  return (name, pattern = /./) => {
    const value = fields[name];
    if (typeof value !== 'string' || !pattern.test(value)) throw new Error(`it has no valid "${name}"`);
    return value;
  };
}

const clusterOf = (field: Field): Cluster => ({
  name: parseName(field('name')).toUpperCase(),
  profile: parseProfile(field('profile')),
  token: field('token', /^[0-9a-f]{32}$/),
  id: field('id', /^\d{1,20}$/),
  caFingerprint: field('caFingerprint'),
  nodes: parseNodes(field('nodes').split(' ')),
});

function bundleOf(field: Field): Bundle {
  const cluster = clusterOf(field);
  const node = cluster.nodes.find(({ name }) => name === field('node'));
  if (node === undefined) throw new Error('its node is not in its cluster');
  const ca = new X509Certificate(field('ca'));
  if (ca.fingerprint256 !== cluster.caFingerprint) throw new Error('its CA is not that of its cluster');
  const credentials = (name: string): string => {
    const pem = field(name);
    const certificate = new X509Certificate(pem);
    if (certificate.verify(ca.publicKey) && certificate.checkPrivateKey(createPrivateKey(pem))) return pem;
    throw new Error(`its ${name} certificate does not match its key or its CA`);
  };
  const member = node.runsEtcd ? credentials('member') : undefined;
  return { cluster, node, ca: ca.toString(), client: credentials('client'), member };
}

async function read<T>(path: string, parse: (field: Field) => T, remedy: string): Promise<T> {
  try {
    const { bytes } = await readFileInTime(path, LARGEST_FILE_BYTES);
    return parse(fieldsOf(utf8Of(bytes).toString()));
  } catch (error) {
    throw new SetupError('setup-damaged', `cannot use ${quote(path)}: ${errorText(error)}`, remedy);
  }
}

/** @throws {SetupError} */
export const readCluster = (path: string): Promise<Cluster> =>
  read(path, clusterOf, 'copy any bundle of this cluster to that name');

/** @throws {SetupError} */
export const readBundle = (path: string): Promise<Bundle> =>
  read(path, bundleOf, 'copy NODE.bundle again from the directory that init wrote');
