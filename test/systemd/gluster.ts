import { temporaryDirectory } from '../support/processes.ts';
import { follow } from './first-share.ts';

export const GLUSTER_PORTS = ['24007', '49152:60999'];

/** The three nodes serve a replicated volume from /srv/disk/brick, and mount it as docs/storage.md says. */
export async function serveVolume(nodes) {
  const [first, ...others] = nodes;
  // Gluster keeps its state in extended attributes, which the overlay of a node's root would filter.
  for (const node of nodes) await node.bind(await temporaryDirectory('brick'), '/srv/disk');
  const install = `apt-get install --yes --no-install-recommends glusterfs-server
    systemctl enable --now glusterd`;
  await Promise.all(nodes.map((node) => node.run(install)));
  for (const { address } of others) await first.until(`gluster peer probe ${address}`);
  for (const node of nodes)
    await node.until("[ $(gluster peer status | grep -c 'in Cluster (Connected)') = 2 ]");
  const bricks = nodes.map(({ address }) => `${address}:/srv/disk/brick`);
  await first.run(`gluster volume create vol replica 3 ${bricks.join(' ')}`);
  await follow(first, 'gluster-settings');
  await first.run('gluster volume start vol');
  for (const node of nodes) await follow(node, 'gluster-mount');
}
