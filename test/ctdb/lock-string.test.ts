import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { startEtcd } from './support/bed.ts';
import { CtdbCluster, HELPER, LOCK_DIRECTORY } from './support/cluster.ts';
import { Judge } from './support/judge.ts';
import { forceRecoveries } from './support/recoveries.ts';
import { waitFor } from '../support/wait.ts';

void describe('the lock string of CTDB 4.17', () => {
  for (const [lockArguments, further] of [
    ['-v', []],
    ['-vv', ['info-config']],
    ['-vvv', ['info-config', 'info-call']],
  ]) {
    void it(`may end in ${lockArguments}, and what the helper says stands whole in the log`, async (t) => {
      await using etcd = await startEtcd();
      await using ctdb = await CtdbCluster.start({ etcd, lockArguments });
      await ctdb.allOk();
      const judge = new Judge(ctdb);
      await forceRecoveries(ctdb, 5);
      // `ctdb recover` waits only for the leader. A node that still checks the lock would find it free after the stop.
      const old = await ctdb.allOk();
      // Not a SIGTERM from here: CTDB sends another one as soon as it reads the end of file, and a second one ends the
      // helper before it has told anything.
      await old.ctdb('stop');
      await judge.awaitLine(/^Took cluster lock/, ctdb.others(old));
      await ctdb.allOk(ctdb.others(old));
      await old.ctdb('continue');
      await judge.assertTidy(await ctdb.allOk());
      judge.assertNoComplaint();
      const said = ctdb.nodes.flatMap((node) => node.log.grep(/ \[[a-z-]+\]$/));
      for (const id of ['info-took', 'info-released', 'info-held', ...further]) {
        const lines = said.filter(({ text }) => text.endsWith(`[${id}]`));
        assert.notDeepEqual(lines, [], id);
        for (const { text } of lines.slice(0, 3)) t.diagnostic(text);
      }
      for (const { text } of said) assert.ok(text.length < 1_000, text);
    });
  }

  void it('may name another configuration file with -c', async () => {
    await using etcd = await startEtcd();
    await using ctdb = await CtdbCluster.start({
      etcd,
      lockArguments: '-c /shared/etcd.conf',
      configFile: 'etcd.conf',
    });
    const leader = await ctdb.allOk();
    await new Judge(ctdb).assertTidy(leader);
  });

  void it('of a helper that cannot take the lock leads to one line that says why, and to a leader once it can', async () => {
    await using etcd = await startEtcd();
    await using ctdb = await CtdbCluster.boot({
      etcd,
      lockArguments: '-c /shared/etcd.conf',
      configFile: 'etcd.conf',
    });
    const config = join(ctdb.node(0).plan.shared, 'etcd.conf');
    const right = readFileSync(config, 'utf8');
    writeFileSync(config, `${right}lock_ttl = soon\n`);
    const judge = new Judge(ctdb);
    await Promise.all(ctdb.nodes.map((node) => node.startCtdb()));
    await judge.awaitLine(/^Unable to take cluster lock - unknown error/);
    const said = judge.lines(/\[conf-[a-z]+\]$/);
    assert.match(said[0] ?? '', /\/shared\/etcd\.conf.*line \d+.*lock_ttl.*"soon"/);
    assert.deepEqual(judge.lines(/Took cluster lock/), []);
    writeFileSync(config, right);
    const leader = await ctdb.allOk();
    await judge.assertTidy(leader);
    assert.deepEqual(judge.lines(/Banning node/), []);
  });

  void it('may leave the name of the lock to the configuration file', async () => {
    await using etcd = await startEtcd();
    await using ctdb = await CtdbCluster.start({
      etcd,
      settings: { netbios_name: 'OTHER', lock_prefix: '/cluster', locks_dir: 'ctdb' },
    });
    const leader = await ctdb.allOk();
    assert.deepEqual(await etcd.keys(LOCK_DIRECTORY), []);
    const [key] = await etcd.keys('/cluster/ctdb/OTHER/');
    assert.equal(JSON.parse(key?.value ?? '{}').host, `fs${leader.pnn}`);
  });

  void it('of a second cluster with the same name is told by check, and status knows the number of the holder', async () => {
    await using etcd = await startEtcd();
    await using ctdb = await CtdbCluster.start({ etcd, nodes: 2 });
    let leader = await ctdb.allOk();
    // The node of the other cluster is called fs0 too.
    if (leader.pnn === 0) {
      await leader.ctdb('stop');
      leader = await ctdb.allOk(ctdb.others(leader));
    }
    const { stdout: status } = await leader.run(HELPER, ['status', '--json'], 30_000);
    const { holder, ctdb: said } = JSON.parse(status);
    assert.deepEqual([holder.pnn, said.agrees], [leader.pnn, true]);
    await using rival = await CtdbCluster.boot({ etcd, nodes: 1 });
    const [node] = rival.nodes;
    await node.startCtdb();
    const ids = async () => {
      const { stdout } = await node.run(HELPER, ['check', '--json'], 60_000);
      return JSON.parse(stdout).results.map(({ id }) => id);
    };
    await waitFor('check tells of the other cluster', async () => (await ids()).includes('ctdb-rival'), {
      withinMs: 120_000,
      everyMs: 2_000,
    });
  });
});
