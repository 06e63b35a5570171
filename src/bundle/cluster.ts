/**
 * The folder `bundle` is what `init` hands to `join`. Whether a description of a cluster comes from the command line or
 * from a file, it passes the same checks. Its names and addresses then need no quoting in a unit, a certificate, a file
 * name or a lock string.
 */
import { createHash } from 'node:crypto';
import { isIP, isIPv6, SocketAddress } from 'node:net';
import { SetupError } from '../base/errors.ts';
import { quote } from '../base/quote.ts';
import { type ProfileName, PROFILES } from '../ctdb/profiles.ts';

export const CLIENT_PORT = 2379;
export const PEER_PORT = 2380;
export const CTDB_PORT = 4379;

/** The common name of every member's certificate. Members accept no other from a peer, so a client cannot pose as one. */
export const MEMBER_CN = 'ctdb-etcd-member';

export const CA_CN = 'ctdb-etcd CA';

export interface Node {
  readonly name: string;
  /** In canonical form, without brackets. */
  readonly address: string;
  readonly runsCtdb: boolean;
  readonly runsEtcd: boolean;
  /** A retired node runs nothing. It stays in the list for good, so that the others keep their numbers. */
  readonly isRetired: boolean;
  /** It has a line in CTDB's nodes file. That of a retired node is a comment. */
  readonly hasPnn: boolean;
}

export interface Cluster {
  /** The name of the lock, in upper case. */
  readonly name: string;
  readonly profile: ProfileName;
  /** How many runs of `init` had --profile. After each, the profile replaces values that a site has set, once. */
  readonly profileCount: number;
  /** Counts the runs of `init`, and so orders their bundles. 0 up to release 1.3. */
  readonly serial: number;
  /** etcd's --initial-cluster-token. It is random, so that a later cluster on the same addresses has another ID. */
  readonly token: string;
  /** A decimal uint64. It follows from the first members, and stays when members come and go. */
  readonly id: string;
  /** SHA-256 of the CA's certificate. A node with another CA would be cut off from the rest. */
  readonly caFingerprint: string;
  /** In the order of CTDB's nodes file. */
  readonly nodes: readonly Node[];
}

// 64 characters is the limit of a certificate's common name (RFC 5280).
const NAME = /^[a-z0-9][\w.-]{0,63}$/i;
// Unspecified, loopback, multicast, broadcast, IPv4-mapped and IPv6 link-local addresses.
const UNREACHABLE = /^(?:(?:0|127|22[4-9]|23\d|255)\.|::|ff\w\w:|fe[89ab]\w:)/;

const invalid = (message: string, remedy: string): SetupError =>
  new SetupError('init-argument', message, remedy);

/** @throws {SetupError} */
export function parseName(text: string): string {
  if (NAME.test(text) && text !== MEMBER_CN) return text;
  const remedy = 'use up to 64 letters, digits, ".", "-" and "_", with a letter or digit first';
  throw invalid(`${quote(text)} is not a valid name`, remedy);
}

/** @throws {SetupError} */
export function parseProfile(text: string): ProfileName {
  if (Object.hasOwn(PROFILES, text)) return text as ProfileName;
  throw invalid(`there is no profile ${quote(text)}`, `use ${Object.keys(PROFILES).join(' or ')}`);
}

/** The one spelling of an IP address; undefined for any other text. */
export function canonicalAddress(text: string): string | undefined {
  if (isIP(text) === 0 || text.includes('%')) return undefined;
  return new SocketAddress({ address: text, family: isIPv6(text) ? 'ipv6' : 'ipv4' }).address;
}

function parseNode(text: string): Node {
  const [, name, host = '', role, retired] =
    /^([^=]*)=([^,]*)(?:,(ctdb-only|etcd-only))?(,retired)?$/.exec(text) ?? [];
  if (name === undefined) {
    const remedy = 'write NAME=ADDRESS, and append ,ctdb-only or ,etcd-only or ,retired if that applies';
    throw invalid(`${quote(text)} does not describe a node`, remedy);
  }
  const address = canonicalAddress(host.replace(/^\[(.*)\]$/, '$1'));
  if (address === undefined || UNREACHABLE.test(address)) {
    const remedy = 'give the private IPv4 or IPv6 address of the node, without a port';
    throw invalid(`${quote(host)} is not an IP address that other nodes can reach`, remedy);
  }
  const [isRetired, hasPnn] = [retired !== undefined, role !== 'etcd-only'];
  const [runsCtdb, runsEtcd] = [!isRetired && hasPnn, !isRetired && role !== 'ctdb-only'];
  return { name: parseName(name), address, runsCtdb, runsEtcd, isRetired, hasPnn };
}

/** @throws {SetupError} */
export function parseNodes(texts: readonly string[]): Node[] {
  const nodes = texts.map(parseNode);
  for (const values of [nodes.map(({ name }) => name.toLowerCase()), nodes.map(({ address }) => address)]) {
    const repeated = values.find((value, index) => values.indexOf(value) !== index);
    if (repeated !== undefined)
      throw invalid(`${repeated} is given twice`, 'give each node its own name and address');
  }
  if (!nodes.some(({ runsCtdb }) => runsCtdb) || !nodes.some(({ runsEtcd }) => runsEtcd))
    throw invalid(
      'a cluster needs a CTDB node and an etcd member',
      'list all nodes as NAME=ADDRESS, also those of an earlier run',
    );
  // A member refuses a peer that connects from an address that is not in the peer's certificate.
  if (new Set(nodes.map(({ address }) => isIP(address))).size > 1)
    throw invalid('IPv4 and IPv6 addresses are mixed', 'use one address family for all nodes');
  return nodes;
}

/** A node as it is written on the command line. */
export const nodeText = ({ name, address, runsEtcd, isRetired, hasPnn }: Node): string =>
  `${name}=${address}${hasPnn ? '' : ',etcd-only'}${isRetired ? ',retired' : runsEtcd ? '' : ',ctdb-only'}`;

/** The lines of CTDB's nodes file: the index is the PNN. */
export const numberedNodesOf = ({ nodes }: Pick<Cluster, 'nodes'>): Node[] =>
  nodes.filter(({ hasPnn }) => hasPnn);

export const membersOf = ({ nodes }: Pick<Cluster, 'nodes'>): Node[] =>
  nodes.filter(({ runsEtcd }) => runsEtcd);

const urlOf = ({ address }: Node, port: number): string =>
  `https://${isIPv6(address) ? `[${address}]` : address}:${port}`;
export const clientUrl = (node: Node): string => urlOf(node, CLIENT_PORT);
export const peerUrl = (node: Node): string => urlOf(node, PEER_PORT);

/**
 * The ID that etcd gives a new cluster of these members, so that the lock string can have it before etcd runs
 * (etcd, server/etcdserver/api/membership: `NewMember` and `genID`).
 */
export function bootstrapIdOf(cluster: Pick<Cluster, 'nodes' | 'token'>): string {
  const hash = (data: string | Buffer): Buffer => createHash('sha1').update(data).digest().subarray(0, 8);
  const memberIds = membersOf(cluster).map((member) => hash(peerUrl(member) + cluster.token));
  return hash(Buffer.concat(memberIds.sort((a, b) => a.compare(b))))
    .readBigUInt64BE()
    .toString();
}

/** Whether the members are still the first ones. Only those can start the cluster: others would give it another ID. */
export const hasFirstMembers = (cluster: Pick<Cluster, 'nodes' | 'token' | 'id'>): boolean =>
  bootstrapIdOf(cluster) === cluster.id;
