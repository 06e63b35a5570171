import assert from 'node:assert/strict';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { FENCE_TITLE } from '../../src/fence/launcher.ts';
import { inspectFenceProgram } from '../../src/inspect/fence-program.ts';
import { PREVIOUS } from '../support/previous-release.ts';
import { waitFor } from '../support/wait.ts';
import { Bed, startEtcdWithV2 } from './support/bed.ts';
import { CtdbCluster, HELPER } from './support/cluster.ts';
import { Judge } from './support/judge.ts';
import { OUR_BINARY } from './support/node.ts';

void it('a node that was upgraded leaves the lock to the Python helper, and takes it when that has gone', async () => {
  await using etcd = await startEtcdWithV2();
  // Nodes 0 and 1 still run the Python helper, node 2 runs ours; the lock string is the same.
  await using ctdb = await CtdbCluster.boot({ etcd, lockOf: (pnn) => (pnn === 2 ? 'ours' : 'python') });
  const [first, second, upgraded] = [ctdb.node(0), ctdb.node(1), ctdb.node(2)];
  const judge = new Judge(ctdb);
  await first.startCtdb();
  await judge.awaitLine(/^Took cluster lock/, [first]);
  await Promise.all([second.startCtdb(), upgraded.startCtdb()]);
  assert.equal(await ctdb.allOk(), first);

  await upgraded.ctdb('recover');
  await ctdb.allOk();
  const [said] = upgraded.log.grep(/\[warn-python\]$/);
  assert.match(said?.text ?? '', /node 0\b.*\/_locks\/_ctdb\/FSCLUSTER\/\d+/);
  assert.deepEqual(upgraded.log.grep(/Took cluster lock|able to take recovery lock/), []);
  // Neither does it leave anything behind in v3.
  await delay(500);
  assert.deepEqual(await etcd.keys('/_locks/'), []);
  assert.deepEqual(await etcd.leases(), []);

  await Promise.all([first.ctdb('shutdown'), second.ctdb('shutdown')]);
  // The key in v2 ends with its 9 s at the latest, CTDB's next round comes within 5 s.
  await judge.awaitLine(/^Took cluster lock/, [upgraded], 30_000);
  assert.equal(await ctdb.allOk([upgraded]), upgraded);
});

void it('after an upgrade, check warns until CTDB is restarted', { skip: PREVIOUS.lacking }, async () => {
  const old = await PREVIOUS.build();
  await using bed = await Bed.make({ nodes: 1, binaryOf: () => old });
  const node = bed.ctdb.node(0);
  const aboutFence = async () => {
    await waitFor('the fence runs', () => node.processes().some(({ title }) => title === FENCE_TITLE));
    const { results } = JSON.parse((await node.run(HELPER, ['check', '--json'], 60_000)).stdout);
    // This process is in another mount namespace, where the lock string leads to another file or to none.
    const { state } = await inspectFenceProgram(node.fences()[0].pid, HELPER, assert.fail);
    return [...results.map(({ id }) => id).filter((id) => /^fence-(ok|outdated|unknown)/.test(id)), state];
  };
  // The program is a mount point on these nodes.
  const install = async (name) => {
    await copyFile(OUR_BINARY, join(bed.ctdb.shared, name));
    assert.equal((await node.run('mount', ['--bind', `/shared/${name}`, HELPER])).status, 0);
  };
  await install('upgraded');
  assert.deepEqual(await aboutFence(), ['fence-ok', 'fence-outdated', 'outdated']);
  await node.ctdb('shutdown');
  await waitFor('CTDB has exited', () => node.ctdbd() === undefined && node.fences().length === 0);
  await node.startCtdb();
  await bed.ctdb.allOk();
  assert.deepEqual(await aboutFence(), ['fence-ok', 'installed']);
  await install('reinstalled');
  assert.deepEqual(await aboutFence(), ['fence-ok', 'installed']);
});
