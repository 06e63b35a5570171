/**
 * The files of `init`: JSON with a checksum. The checksum is over the values, so it detects damage and survives other
 * line endings, encodings and orders of the keys. A bundle holds facts only. `join` makes every path and every line of
 * configuration itself.
 */
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { constants, openSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { Socket } from 'node:net';
import { errorText, SetupError } from '../base/errors.ts';
import { quote } from '../base/quote.ts';
import { AS_OWNER, isForbidden, readFileInTime } from '../base/read-file.ts';
import { shellWord } from '../base/shell-word.ts';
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

/** Format 1 is read in the same way. It has no retired node, and no member but the first ones. */
const LATEST_FORMAT = 2;
/** The keys in the order in which they are written and summed. */
const KEYS =
  'format name profile profileCount token id caFingerprint nodes node ca client member serial'.split(' ');
// A bundle for three nodes has 3 KiB.
const LARGEST_FILE_BYTES = 65_536;

/** A missing field is the empty text. */
type Field = (name: string, pattern?: RegExp) => string;

class LaterFormat extends Error {}

const checksumOf = (fields: object): string =>
  createHash('sha256')
    .update(JSON.stringify(fields, [...KEYS, ...Object.keys(fields)]))
    .digest('hex');

/** The count of a file that has none. Any profile but the default can only have been given. */
const leastCountOf = (profile: string): number => (profile === 'default' ? 0 : 1);

/** The text of a file that describes the cluster, and has `more` fields. */
export function formatCluster(cluster: Cluster, more: object = {}): string {
  const { name, profile, profileCount, serial, token, id, caFingerprint, nodes } = cluster;
  const fields = {
    format: `ctdb_etcd_lock ${LATEST_FORMAT}`,
    name,
    profile,
    ...(profileCount > leastCountOf(profile) && { profileCount: String(profileCount) }),
    token,
    id,
    caFingerprint,
    nodes: nodes.map(nodeText).join(' '),
    ...more,
    ...(serial > 0 && { serial: String(serial) }),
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
  const format = /^ctdb_etcd_lock ([1-9]\d{0,5})$/.exec(String(fields['format']))?.[1];
  if (format === undefined) throw new Error('init did not write it');
  if (Number(format) > LATEST_FORMAT) throw new LaterFormat(`it has format ${format}, from a later release`);
  if (sha256 !== checksumOf(fields)) throw new Error('its checksum is wrong');
  return (name, pattern = /./) => {
    const value = fields[name] ?? '';
    if (typeof value !== 'string' || !pattern.test(value)) throw new Error(`it has no valid "${name}"`);
    return value;
  };
}

const clusterOf = (field: Field): Cluster => ({
  name: parseName(field('name')).toUpperCase(),
  profile: parseProfile(field('profile')),
  profileCount: Math.max(Number(field('profileCount', /^\d{0,9}$/)), leastCountOf(field('profile'))),
  serial: Number(field('serial', /^\d{0,9}$/)),
  token: field('token', /^[0-9a-f]{32}$/),
  id: field('id', /^\d{1,20}$/),
  caFingerprint: field('caFingerprint'),
  nodes: parseNodes(field('nodes').split(' ')),
});

function bundleOf(field: Field): Bundle {
  const cluster = clusterOf(field);
  const node = cluster.nodes.find(({ name }) => name === field('node'));
  if (node === undefined || node.isRetired) throw new Error('its node is not in its cluster');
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

/** A secret store hands a bundle over through a pipe, so that it is on no disk. It may first ask for a password. */
async function bytesOf(path: string, signal?: AbortSignal): Promise<Buffer> {
  const found = await stat(path).catch(() => undefined);
  // Under some remote shells, standard input is a socket, which cannot be opened by its name.
  const isSocket = path === '/dev/stdin' && found?.isSocket() === true;
  if (!isSocket && found?.isFIFO() !== true) return (await readFileInTime(path, LARGEST_FILE_BYTES)).bytes;
  // A blocking read would not end with Ctrl-C.
  const fd = isSocket ? 0 : openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  let bytes = Buffer.alloc(0);
  for await (const part of new Socket({ fd, writable: false, ...(signal && { signal }) })) {
    bytes = Buffer.concat([bytes, part as Buffer]);
    if (bytes.length > LARGEST_FILE_BYTES) throw new Error(`it is larger than ${LARGEST_FILE_BYTES} bytes`);
  }
  return bytes;
}

async function read<T>(
  path: string,
  parse: (field: Field) => T,
  remedy: string,
  signal?: AbortSignal,
): Promise<T> {
  try {
    return parse(fieldsOf(utf8Of(await bytesOf(path, signal)).toString()));
  } catch (error) {
    const message = `cannot use ${quote(path)}: ${errorText(error)}`;
    if (error instanceof LaterFormat)
      throw new SetupError('setup-format', message, 'upgrade ctdb_etcd_lock on this machine');
    if (isForbidden(error)) throw new SetupError('setup-file', message, AS_OWNER);
    throw new SetupError('setup-damaged', message, remedy);
  }
}

/** @throws {SetupError} */
export const readCluster = (path: string): Promise<Cluster> =>
  read(
    path,
    clusterOf,
    `restore it from the latest bundle of any node: install -m 600 NODE.bundle ${shellWord(path)}`,
  );

/** @throws {SetupError} */
export const readBundle = (path: string, signal?: AbortSignal): Promise<Bundle> =>
  read(path, bundleOf, 'copy NODE.bundle again from the directory that init wrote', signal);
