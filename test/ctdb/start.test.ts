// Nodes that start without all the others.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { waitFor } from '../support/wait.ts';
import { optionsOf, startEtcd } from './support/bed.ts';
import { CtdbCluster, HELPER } from './support/cluster.ts';
import { BANNED } from './support/log.ts';

const WAITS = /for (\d+) s more.*\[take-alone\]$/;
const TOOK = /^Took cluster lock|^Recovery lock taken/;

let etcd;
let clusters = 0;
before(async () => (etcd = await startEtcd()));
after(() => etcd.stop());

const boot = (options) =>
  CtdbCluster.boot({ etcd, lockArguments: `--name START${(clusters += 1)}`, ...options });

// CTDB 4.13 has no leader timeout, and gets its tunables only after the start.
for (const release of ['bookworm', 'trixie', 'bullseye'])
  void it(`${release}: one node of three waits as long as it says, and then leads without a ban`, async () => {
    const fast = optionsOf('fast');
    await using ctdb = await boot({ release, ...fast });
    const node = ctdb.node(0);
    await node.startCtdb();
    const first = await node.log.awaitLine(WAITS, 0);
    const waitS = Number(WAITS.exec(first.text)[1]);
    const { KeepaliveInterval, KeepaliveLimit } = fast.tunables;
    if (release !== 'bullseye')
      assert.equal(waitS, KeepaliveInterval * (KeepaliveLimit + 1) + 2 * fast.leaderTimeoutS + 4);
    const { results: findings } = JSON.parse((await node.run(HELPER, ['check', '--json'], 60_000)).stdout);
    assert.ok(
      findings.some(({ id }) => id === 'ctdb-alone'),
      JSON.stringify(findings),
    );

    const took = await node.log.awaitLine(TOOK, 0, { withinMs: 120_000 });
    assert.ok(took.atMs - first.atMs > (waitS - 1) * 1_000);
    await ctdb.allOk([node]);
    assert.deepEqual(node.log.grep(BANNED), []);
    const [{ value }] = await etcd.keys(`/_locks/_ctdb/START${clusters}/`);
    assert.equal(JSON.parse(value).addresses, node.address);
  });

void describe('a cold start with the default profile', () => {
  for (const count of [3, 2, 1])
    void it(`of ${count} of three nodes ${count === 1 ? 'waits' : 'does not wait'}`, async (test) => {
      await using ctdb = await boot({ files: true, ...optionsOf('default') });
      const nodes = ctdb.nodes.slice(0, count);
      // Of two smbd that are the first of a cluster, each can take the other for another release, and end.
      for (const { plan } of nodes.slice(1))
        await rm(join(plan.directory, 'etc/events/legacy/50.samba.script'));
      const fromMs = Date.now();
      await Promise.all(nodes.map((node) => node.startCtdb()));
      const put = [`//${nodes[0].address}/data`, '-N', '-c', 'put /etc/ctdb/nodes first'];
      const isWritten = async () => (await ctdb.clientMachine.run('smbclient', put)).status === 0;
      const hasLeader = () => nodes.flatMap(({ log }) => log.grep(TOOK))[0];
      const took = await waitFor('a node leads', hasLeader, { withinMs: 120_000 });
      await waitFor('a file is written', isWritten, { withinMs: 120_000, everyMs: 500 });
      test.diagnostic(
        `lock after ${Math.round(took.atMs - fromMs) / 1_000} s, first file after ${(Date.now() - fromMs) / 1_000} s`,
      );
      assert.equal(
        nodes.some(({ log }) => log.grep(/\[take-alone\]$/).length > 0),
        count === 1,
      );
    });
});
