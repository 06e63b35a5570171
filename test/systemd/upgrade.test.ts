// "Upgrade" and "Downgrade" of docs/jobs.md, between the packages of the previous release and this one, while a client writes.
// The programs are told apart by their content, because this one has the version of the previous release until it is released.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { FENCED, GIVEN_UP } from '../ctdb/support/log.ts';
import { built, DEB } from '../package/built.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { PREVIOUS } from '../support/previous-release.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { firstLoggedAtMs } from './machine.ts';
import { previousDeb } from './previous-deb.ts';
import {
  memberRestartMs,
  PUBLIC_ADDRESS,
  sendFromPublicAddresses,
  setUp,
  Site,
  sourceOf,
  typeIn,
} from './site.ts';
import { Writer } from './writer.ts';

const UPGRADE = pageBlock('sh upgrade');
// No node has its host name here, and one has that of another.
const LIST = ['nas-a=10.0.0.1', 'nas.b=10.0.0.2', 'fs1=10.0.0.3'];
// Without the backups that `join` keeps.
const UNITS = 'cd /etc/systemd/system; grep -r --exclude "*~" . ctdb* | sort';
const PACKAGE_AND_CTDB = 'sha256sum /usr/libexec/ctdb/ctdb_etcd_lock; systemctl show -p MainPID ctdb';

const newDeb = () => process.env.DEB ?? built(DEB);

async function checksumOfProgramIn(deb) {
  const directory = await temporaryDirectory('package');
  await runChecked('dpkg-deb', ['--extract', deb, directory], { limitMs: 120_000 });
  const program = readFileSync(join(directory, 'usr/libexec/ctdb/ctdb_etcd_lock'));
  return createHash('sha256').update(program).digest('hex');
}

// So that a mount below a machine's root appears in the running machine.
before(() => runChecked('mount', ['--make-shared', '/run']));

describe(`a cluster of release ${PREVIOUS.version}`, { skip: PREVIOUS.lacking }, () => {
  let site, writer, oldDeb, oldUnits;

  before(async () => {
    oldDeb = await previousDeb();
    site = await Site.create('bookworm', 3, await temporaryDirectory('storage'), oldDeb);
    await setUp(site, LIST, sendFromPublicAddresses);
    await site.nodes[0].until('ctdb nodestatus all');
    for (const { root } of site.nodes)
      cpSync(join(site.admin.root, 'root/cluster-keys'), join(root, 'root/cluster-keys'), {
        recursive: true,
      });
    oldUnits = await site.nodes[0].run(UNITS);
    writer = await Writer.start(site);
  });
  after(() => site.destroyAll());

  /** Runs a block of the page on one node, with that package. */
  async function follow(t, deb, block, workplace) {
    await workplace.run('rm ctdb-etcd-lock_*.deb');
    workplace.receive(deb);
    await writer.during(t, () => typeIn(workplace, block));
  }

  /** Afterwards all nodes run the program of that package, serve, and are well. */
  async function install(t, deb, workplace) {
    for (const node of site.nodes) await sourceOf(node);
    const leader = site.node((await site.state()).holder);
    const startMs = Date.now();
    await follow(t, deb, UPGRADE, workplace);
    t.diagnostic(`${Math.round((Date.now() - startMs) / 1_000)} s for three nodes`);
    const restartsMs = await Promise.all(site.nodes.map((node) => memberRestartMs(node, startMs)));
    t.diagnostic(`the members restart in ${restartsMs.map((ms) => (ms / 1_000).toFixed(1)).join(', ')} s`);

    const checksum = await checksumOfProgramIn(deb);
    for (const node of site.nodes) {
      assert.equal(await node.run('sha256sum </proc/$(pgrep -x ctdb_etcd_fence)/exe'), `${checksum}  -\n`);
      assert.equal(await node.run('systemctl list-units --quiet --failed "ctdb*" "smbd*"'), '');
      await site.writeThrough(node);
      await node.until('ctdb_etcd_lock check --brief | grep "^All is well"');
    }

    const others = site.nodes.filter((node) => node !== leader);
    const takenMs = await firstLoggedAtMs(others, /Took cluster lock/, startMs);
    const stoppingMs = await firstLoggedAtMs([leader], /^Stopping ctdb/, startMs);
    assert.ok(takenMs < stoppingMs, 'the lead has moved before the leader stops');
    return restartsMs;
  }

  test('is not upgraded while a node cannot read the lock', async () => {
    const [fs1, fs2] = site.nodes;
    const look = () => Promise.all(site.nodes.map((node) => node.run(PACKAGE_AND_CTDB)));
    const earlier = await look();
    await fs2.run('rm ctdb-etcd-lock_*.deb');
    fs2.receive(newDeb());
    await fs1.run(
      'cp -p /etc/ctdb/etcd etcd.good; sed -i "s,^hosts.*,hosts = https://127.0.0.1:1," /etc/ctdb/etcd',
    );
    const { status, output } = await fs2.try(`export HOME=/root\n${UPGRADE}`);
    await fs1.run('mv etcd.good /etc/ctdb/etcd');
    assert.notEqual(status, 0, output);
    assert.match(output, /\[net-refused\]/);
    assert.deepEqual(await look(), earlier);
  });

  test('serves on when it is half upgraded, and the old node leads and is cut off', async (t) => {
    const [fs1, fs2, old] = site.nodes;
    const half = UPGRADE.replace('$(ctdb listnodes)', `${fs1.address} ${fs2.address}`);
    await follow(t, newDeb(), half, fs2);
    await fs2.until(`ctdb_etcd_lock handover --to ${old.address}`);
    // Otherwise CTDB would spread the addresses evenly again.
    const failBack = (no) => fs2.run(`for n in 0 1 2; do ctdb -n $n setvar NoIPFailback ${no}; done`);
    await failBack(1);
    await fs2.run(`ctdb moveip ${PUBLIC_ADDRESS} 2`);
    await old.until(`ip address show to ${PUBLIC_ADDRESS} | grep .`);

    const cutMs = Date.now();
    await writer.during(t, async () => {
      await runChecked('ip', ['link', 'set', old.name, 'nomaster']);
      await fs1.until(`ctdb -T 5 ip | grep -x '${PUBLIC_ADDRESS} [01]'`);
    });
    const stoppedMs = await firstLoggedAtMs([old], FENCED, cutMs);
    const givenUpMs = await firstLoggedAtMs([fs1, fs2], GIVEN_UP, cutMs);
    assert.ok(stoppedMs < givenUpMs, 'the old node has stopped before the others gave it up');
    for (const node of [fs1, fs2]) assert.deepEqual(await node.loggedAtMs(FENCED, cutMs), [], node.name);

    await runChecked('ip', ['link', 'set', old.name, 'master', 'hub']);
    await site.untilHealthy();
    await fs2.until('ctdb -T 5 nodestatus all');
    await failBack(0);
    await fs2.until('ctdb ipreallocate');
  });

  test('is upgraded, and no member sits out the 90 s that systemd gives by default', async (t) => {
    const restartsMs = await install(t, newDeb(), site.node('fs2'));
    assert.ok(Math.max(...restartsMs) < 45_000);
  });

  test('is downgraded, with bundles of this release, and has its old units again', async (t) => {
    await site.node('fs3').run('ctdb_etcd_lock init --out cluster-keys');
    await install(t, oldDeb, site.node('fs3'));
    assert.equal(await site.nodes[0].run(UNITS), oldUnits);
  });

  test('has lost no record', (t) => writer.finish(t));
});
