/**
 * The files that belong to `join` as a whole. `join` writes what these lists have, and `check` compares
 * the node with the same lists.
 */
import type { Cluster } from '../../bundle/cluster.ts';
import { DROP_IN_FILES } from '../../ctdb/files/drop-in.ts';
import {
  closedBootstrapText,
  etcdctlText,
  type EtcdProgram,
  type Place,
  settingsText,
  unitText,
} from '../member/files.ts';
import { ADDRESS_DROP_IN, FILES, HEADER, SYSTEMD_DIRECTORY } from '../node/layout.ts';

export interface NodeFile {
  readonly path: string;
  /** Its text, or the part of the bundle that it holds, which `check` cannot compare. Without either, only its rights count. */
  readonly content?: string | { readonly pem: 'ca' | 'client' | 'member' };
  /** `secrets.ts` says who may read it. */
  readonly isSecret?: true;
  /** A site may switch it off, by a link to /dev/null. */
  readonly mayBeMasked?: true;
}

/** Those of every node. */
export const commonFilesOf = (cluster: Cluster): NodeFile[] => [
  { path: FILES.ca, content: { pem: 'ca' } },
  { path: FILES.client, content: { pem: 'client' }, isSecret: true },
  { path: FILES.etcdctl, content: etcdctlText(cluster) },
  // It can have an old password in it, and a key that `join` has replaced.
  { path: FILES.journal, isSecret: true },
];

export const memberFilesOf = (place: Place, program: EtcdProgram): NodeFile[] => [
  // etcd reads this file for each connection, so a renewal needs no restart.
  { path: FILES.member, content: { pem: 'member' }, isSecret: true },
  { path: FILES.settings, content: settingsText(place, program) },
  { path: FILES.unit, content: unitText(program) },
];

const addressDropInOf = ({ node }: Place): string => `${HEADER}
# ctdbd exits if the address of the node is not there yet, and network-online.target does not wait for every address.
[Service]
ExecStartPre=/bin/sh -c 'until ip -o address show to ${node.address} -tentative | grep -q .; do sleep 1; done'
TimeoutStartSec=10min
`;

export const dropInsOf = (place: Place): NodeFile[] =>
  Object.entries({ ...DROP_IN_FILES, [ADDRESS_DROP_IN]: addressDropInOf(place) }).map(([name, content]) => ({
    path: `${SYSTEMD_DIRECTORY}/${name}`,
    content,
    mayBeMasked: true,
  }));

/** All that a node has after a complete `join`. */
export function filesOf(place: Place, program: EtcdProgram): NodeFile[] {
  // It gets this text only once the member has started.
  const bootstrap = { path: FILES.bootstrap, content: closedBootstrapText(place) };
  return [
    ...commonFilesOf(place.cluster),
    ...(place.node.runsEtcd ? [...memberFilesOf(place, program), bootstrap] : []),
    ...(place.node.runsCtdb ? dropInsOf(place) : []),
  ];
}
