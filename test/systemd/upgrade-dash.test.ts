// "Upgrade" and "Upgrade etcd" of docs/jobs.md, given to /bin/sh as Ansible does. The nodes' private addresses are IPv6.
// The site has the previous release, and root's profile still has ETCDCTL_API=2 from the Python helper.
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { built, DEB, VERSION } from '../package/built.ts';
import { etcdProgram } from '../support/etcd-programs.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { PREVIOUS } from '../support/previous-release.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { firstLoggedAtMs } from './machine.ts';
import { previousDeb } from './previous-deb.ts';
import { setUp, Site, typeIn } from './site.ts';
import { Writer } from './writer.ts';

const LIST = ['fs1=fd00::1', 'fs2=fd00::2', 'fs3=fd00::3'];
// CTDB gives an event script 30 s.
const SLOW_START = `printf '#!/bin/sh\\n[ $1 != startup ] || sleep 25\\n' |
  install /dev/stdin /etc/ctdb/events/legacy/45.slow.script`;
const INSTALLED = 'dpkg-query --show ctdb-etcd-lock; systemctl show -p MainPID ctdb';

let site, writer;

const installed = () => Promise.all(site.nodes.map((node) => node.run(INSTALLED)));

/** Clients keep the IPv4 network. */
function useIPv6(node) {
  node.address = node.address.replace('10.0.0.', 'fd00::');
  return node.run(`ip address add ${node.address}/64 dev eth0 nodad`);
}

/** The block's output goes to a file, so that the command returns without any job that dash has left in the background. */
function underDash(node, block) {
  writeFileSync(join(node.root, 'root/block'), block);
  return typeIn(node, 'ETCDCTL_API=2 timeout 600 dash block >output 2>&1 || { cat output; false; }\n');
}

describe(`a cluster of release ${PREVIOUS.version}`, { skip: PREVIOUS.lacking }, () => {
  before(async () => {
    // So that a mount below a machine's root appears in the running machine.
    await runChecked('mount', ['--make-shared', '/run']);
    site = await Site.create('bookworm', 3, await temporaryDirectory('storage'), await previousDeb());
    await setUp(site, LIST, useIPv6);
    await site.nodes[0].until('ctdb nodestatus all');
    for (const { root } of site.nodes)
      cpSync(join(site.admin.root, 'root/cluster-keys'), join(root, 'root/cluster-keys'), {
        recursive: true,
      });
    await site.nodes[1].run('rm ctdb-etcd-lock_*.deb');
    site.nodes[1].receive(process.env.DEB ?? built(DEB));
    writer = await Writer.start(site);
  });
  after(() => site.destroyAll());

  test('with a member down, the upgrade names it and changes nothing', async () => {
    const [, fs2, fs3] = site.nodes;
    const earlier = await installed();
    await fs3.run('systemctl stop ctdb-etcd');
    await fs2.until('ctdb nodestatus all; HOME=/root onnode all ctdb_etcd_lock status');
    await assert.rejects(underDash(fs2, pageBlock('sh upgrade')), /fd00::3\]:2379 is unhealthy/);
    assert.deepEqual(await installed(), earlier);
    await fs3.run('systemctl start ctdb-etcd');
    await fs2.until(pageBlock('sh endpoint'));
  });

  test('two nodes always serve during an upgrade, although a start takes 25 s', async (t) => {
    for (const node of site.nodes) await node.run(SLOW_START);
    const startMs = Date.now();
    await writer.during(t, () => underDash(site.nodes[1], pageBlock('sh upgrade')));
    for (const text of await installed()) assert.ok(text.includes(`\t${VERSION}-`), text);

    let backMs = startMs;
    for (const node of site.nodes) {
      const outMs = await firstLoggedAtMs([node], /^Stopping ctdb\.service/, startMs);
      assert.ok(
        outMs > backMs,
        `${node.name} has stopped ${backMs - outMs} ms before the previous node served`,
      );
      backMs = await firstLoggedAtMs([node], /node re-enabled/, outMs);
      assert.ok(backMs - outMs > 25_000, 'the start is slow');
      const [out, back] = [outMs, backMs].map((ms) => Math.round((ms - startMs) / 1_000));
      t.diagnostic(`${node.name} is out from ${out} to ${back} s`);
    }
  });

  test('the members run an etcd from /usr/local/bin afterwards, with the lock kept', async () => {
    const old = await site.state();
    const countNewer = async (node) =>
      (await node.until('ctdb_etcd_lock status')).match(/ running +3\.5\./g)?.length ?? 0;
    for (const [index, node] of site.nodes.entries()) {
      node.receive(etcdProgram('3.5-trixie', 'etcd'));
      await node.run('install etcd /usr/local/bin');
      await underDash(node, pageBlock('sh upgrade-etcd').replace('fs1', `cluster-keys/${node.name}`));
      await node.until(`export ETCDCTL_API=2\n${pageBlock('sh endpoint')}`);
      assert.equal(await countNewer(node), index + 1);
    }
    assert.deepEqual(await site.state(), old);
  });

  test('no record is lost', (t) => writer.finish(t));
});
