/** Real GlusterFS with a brick on each node, or all on another machine, set up by the blocks of the manual. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pageBlock } from '../../support/page-blocks.ts';
import { runChecked } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';

/** The lines of a share that smbd opens through libgfapi. */
export const WITHOUT_MOUNT = ['path = /', 'vfs objects = glusterfs', 'glusterfs:volume = vol'];
export const DISPERSED = 'disperse 3 redundancy 1';

// Gluster's own limit for a command is 120 s.
const LIMIT_MS = 150_000;

// All nodes have the same root, so each gets its own copy of what Gluster and the manual write to.
const START = `
for directory in /var/lib/glusterd /var/log/glusterfs /srv; do mkdir -p $directory; mount -t tmpfs tmpfs $directory; done
touch /tmp/fstab; mount --bind /tmp/fstab /etc/fstab
echo 127.0.0.1 localhost > /tmp/hosts; touch /etc/hosts; mount --bind /tmp/hosts /etc/hosts
mkdir /srv/files`;

// `mountpoint` would ask the mount, which fails while that has no connection.
const UNMOUNT = "if grep -q ' /srv/files ' /proc/mounts; then umount --lazy /srv/files; fi; : > /etc/fstab";

const shell = (node, script) =>
  runChecked('nsenter', node.entry('bash', ['-ec', script]), { limitMs: LIMIT_MS });

const onAll = (machines, scriptOf) => Promise.all(machines.map((one) => shell(one, scriptOf(one))));

/** After a cut, Gluster's servers can take longer than CTDB to find each other. */
function untilConnected({ storage: { servers } }) {
  const hasAll = (said) => said.split('Peer in Cluster (Connected)').length === servers.length;
  const look = async () => (await onAll(servers, () => 'gluster peer status')).every(hasAll);
  return waitFor("Gluster's servers are connected", look, { withinMs: LIMIT_MS, everyMs: 1_000 });
}

/** Takes only `fileid` from the guide's smb.conf: `sync always` would hide whether Gluster's settings work. */
async function configureSamba({ nodes, shared }) {
  const identity = pageBlock('sh share-samba').match(/^ +(vfs objects|fileid:\w+) = .*\n/gm) ?? [];
  await writeFile(join(shared, 'share.conf'), '');
  for (const { plan } of nodes) {
    const file = join(plan.directory, 'smb.conf');
    const text = (await readFile(file, 'utf8')).replace('[global]\n', `$&${identity.join('')}`);
    // The file ends in the section of the share, whose last `path` counts.
    await writeFile(file, `${text}  include = /shared/share.conf\n`);
  }
}

/**
 * The options of a stage on GlusterFS. Each scene begins with `serveVolume`.
 * @param isApart one other machine has all bricks; otherwise the nodes are Gluster's servers
 */
export const onGluster = (release, { isApart = false } = {}) => ({
  root: fileURLToPath(new URL(`../../../.cache/ctdb/${release}-gluster`, import.meta.url)),
  prepare: async (ctdb) => {
    const servers = isApart ? [await ctdb.bootStorageMachine()] : ctdb.nodes;
    const [first, ...others] = servers;
    await configureSamba(ctdb);
    await onAll([...new Set([...ctdb.nodes, ...servers])], () => START);
    await onAll(servers, () => 'glusterd');
    for (const { address } of others) await shell(first, `gluster peer probe ${address}`);
    const copy = (from, to) => async (files) => {
      await untilConnected(ctdb);
      // The last node is never a trial's `other`, so its mount has had no fault.
      await shell(ctdb.nodes.at(-1), `cd ${from}; cp ${files.join(' ')} ${to}`);
    };
    ctdb.storage = {
      servers,
      put: copy('/shared/data', '/srv/files'),
      get: copy('/srv/files', '/shared/data'),
    };
  },
});

/** The commands for the manual's settings, but for those named `without`. */
export const manualSettings = (...without) =>
  pageBlock('sh gluster-settings')
    .split('\n')
    .filter((line) => !without.some((name) => line.split(' ').includes(name)));

/** The same for one of the timing profiles that `join` writes. */
export const settingsOf = (profile, ...without) => [
  ...manualSettings(...without),
  ...(profile === 'fast' ? [pageBlock('sh gluster-fast')] : []),
];

/**
 * Puts the share on a new volume, in place of the last one.
 * @param layout as `gluster volume create` takes it
 * @param settings the commands that change its defaults
 * @param editMount changes the manual's commands for the mount; gets them and the node
 * @param share more lines for the share's section
 */
export async function serveVolume(
  ctdb,
  { layout = 'replica 3', settings = manualSettings(), editMount = (text) => text, share = [] } = {},
) {
  const { nodes, storage } = ctdb;
  const [first] = storage.servers;
  const bricks = [0, 1, 2].map((nth) => `${(storage.servers[nth] ?? first).address}:/srv/brick${nth}`);
  const source = nodes.includes(first) ? 'localhost' : first.address;
  await untilConnected(ctdb);
  await onAll(nodes, () => UNMOUNT);
  await shell(
    first,
    'if gluster volume info vol; then for step in stop delete; do gluster --mode=script volume $step vol; done; fi',
  );
  await onAll(storage.servers, () => 'rm -rf /srv/brick?');
  await shell(
    first,
    `gluster --mode=script volume create vol ${layout} ${bricks.join(' ')} force
    ${settings.join('\n')}
    gluster volume start vol`,
  );
  await onAll(nodes, (node) => editMount(pageBlock('sh gluster-mount').replace('localhost', source), node));
  const lines = ['path = /srv/files', `glusterfs:volfile_server = ${source}`, ...share, ''];
  await writeFile(join(ctdb.shared, 'share.conf'), lines.join('\n'));
  await onAll(nodes, () => 'smbcontrol smbd reload-config');
}

/** Runs these commands for the volume, and mounts it again on each node. No client may be connected. */
export async function changeVolume({ nodes, storage }, settings) {
  await shell(storage.servers[0], settings.join('\n'));
  await onAll(nodes, () => 'umount /srv/files; mount /srv/files');
}

/** Ends with the fault. Until then the node's brick is as silent as the node. */
export async function powerOff(trial, node) {
  await trial.powerOff(node);
  // The last to be deferred is the first to be undone, and CTDB's monitor needs the mount.
  trial.defer(async () => {
    await node.cable.mend();
    await shell(node, 'umount --lazy /srv/files; glusterd');
    await untilConnected(trial.ctdb);
    await shell(node, 'mount /srv/files');
  });
}

/** Resolves when the mount of a node that is cut off has given the other bricks up. A write blocks until then. */
export async function untilMountFails(node) {
  const { stderr } = await node.run('touch', ['/srv/files/probe'], LIMIT_MS);
  assert.match(stderr, /not connected|Read-only/);
}

/** Plays a fault of `trial.other`, whose sessions have to end by it. Resolves to the witnesses' outcomes. */
export async function playOnOther(trial, play, { hasRivals = true, ...script }) {
  const { other, leader } = trial;
  // A rival can make Gluster write a file back, so some files have none.
  const plans = [...(hasRivals ? trial.plansOf(other, leader) : []), ...trial.plansOf(other)];
  const { outcomes } = await play({ ...script, plans });
  // A session that lives on proves nothing: it writes its cache back later.
  for (const { witness } of outcomes.filter(({ witness }) => witness.address === other.address))
    assert.notEqual(witness.endedMs, undefined, `the session of ${witness.name} lives on`);
  return outcomes;
}
