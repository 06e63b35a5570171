/** Real GlusterFS with a brick on each node, set up by the blocks of the manual. */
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
mkdir /srv/files
glusterd`;

const shell = (node, script) =>
  runChecked('nsenter', node.entry('bash', ['-ec', script]), { limitMs: LIMIT_MS });

const onAll = ({ nodes }, scriptOf) => Promise.all(nodes.map((node) => shell(node, scriptOf(node))));

/** After a cut, Gluster's servers can take longer than CTDB to find each other. */
function untilConnected(ctdb) {
  const hasAll = (said) => said.match(/Peer in Cluster \(Connected\)/g)?.length === ctdb.nodes.length - 1;
  const look = async () => (await onAll(ctdb, () => 'gluster peer status')).every(hasAll);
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

/** The options of a stage whose nodes are Gluster's servers. Each scene begins with `serveVolume`. */
export const onGluster = (release) => ({
  root: fileURLToPath(new URL(`../../../.cache/ctdb/${release}-gluster`, import.meta.url)),
  prepare: async (ctdb) => {
    const [first, ...others] = ctdb.nodes;
    await configureSamba(ctdb);
    await onAll(ctdb, () => START);
    for (const { address } of others) await shell(first, `gluster peer probe ${address}`);
    const copy = (from, to) => async (files) => {
      await untilConnected(ctdb);
      // The last node is never a trial's `other`, so its mount has had no fault.
      await shell(ctdb.nodes.at(-1), `cd ${from}; cp ${files.join(' ')} ${to}`);
    };
    ctdb.storage = { put: copy('/shared/data', '/srv/files'), get: copy('/srv/files', '/shared/data') };
  },
});

/** The commands for the manual's settings, but for that named `without`. */
export const manualSettings = (without) => [
  // With the default of 42 s, the other nodes' clients come close to their own timeout.
  'gluster volume set vol network.ping-timeout 10',
  ...pageBlock('sh gluster-settings')
    .split('\n')
    .filter((line) => !line.split(' ').includes(without)),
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
  const bricks = ctdb.nodes.map(({ address }) => `${address}:/srv/brick`);
  await untilConnected(ctdb);
  await onAll(ctdb, () => 'if mountpoint -q /srv/files; then umount --lazy /srv/files; fi; : > /etc/fstab');
  await shell(
    ctdb.node(0),
    'if gluster volume info vol; then for step in stop delete; do gluster --mode=script volume $step vol; done; fi',
  );
  await onAll(ctdb, () => 'rm -rf /srv/brick');
  await shell(
    ctdb.node(0),
    `gluster --mode=script volume create vol ${layout} ${bricks.join(' ')} force
    ${settings.join('\n')}
    gluster volume start vol`,
  );
  await onAll(ctdb, (node) => editMount(pageBlock('sh gluster-mount'), node));
  await writeFile(join(ctdb.shared, 'share.conf'), ['path = /srv/files', ...share, ''].join('\n'));
  await onAll(ctdb, () => 'smbcontrol smbd reload-config');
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
