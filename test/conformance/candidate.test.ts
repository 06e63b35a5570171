// What the packed binary asks and tells a fake ctdbd in an election. test/ctdb has the real CTDB.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { connectTo } from '../fence/control-contract.ts';
import { FakeCtdbd } from '../fence/fake-ctdbd.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { isRunning } from '../support/processes.ts';
import { assertWithin, RELEASE_MS } from '../support/real-time.ts';

let etcd;
let locks = 0;
before(async () => (etcd = await EtcdCluster.start()));
after(() => etcd.stop());

/** A node with a lock of its own. */
async function startNode(changes = {}) {
  const name = `CANDIDATE${(locks += 1)}`;
  const ctdbd = await FakeCtdbd.start({ hosts: etcd.hosts, netbios_name: name, lock_ttl: 300 });
  ctdbd.set(changes);
  const record = async () => JSON.parse((await etcd.keys(`/_locks/_ctdb/${name}/`))[0]?.value ?? 'null');
  /** Resolves to the first byte of a helper in an election. */
  const elect = (env) => {
    const output = ctdbd.run([], { isElection: true, env });
    return ctdbd.until('the helper answers', () => output()[0]);
  };
  return Object.assign(ctdbd, { record, elect });
}

/** Resolves to the pid of a holder that has had two broadcasts to hear, if there are any. */
async function hold(ctdbd, heard) {
  assert.equal(await ctdbd.elect(), '0');
  const wanted = heard.leaders.length + 2;
  if (ctdbd.state.leader !== null) await ctdbd.until('broadcasts', () => heard.leaders.length >= wanted);
  return (await ctdbd.record()).pid;
}

/** Resolves when the holder has exited. */
async function release(ctdbd, pid) {
  process.kill(pid, 'SIGTERM');
  await ctdbd.until('the holder has exited', () => !isRunning(pid));
}

/** Resolves to the number of calls for an election, when ctdbd has read all that was written to it. */
async function callsOf({ heard, state }) {
  for (let round = 0; round < 3; round += 1) await state();
  return heard.leaders.filter((pnn) => pnn === undefined).length;
}

void describe('a holder that releases the lock [real time]', () => {
  test('calls the election', async () => {
    await using ctdbd = await startNode();
    using other = connectTo(ctdbd.socket);
    const pid = await hold(ctdbd, other.heard);
    assert.equal(await callsOf(other), 0);
    await release(ctdbd, pid);
    assert.deepEqual([await callsOf(other), await ctdbd.record()], [1, null]);
  });

  test('calls none where CTDB has no broadcasts', async () => {
    await using ctdbd = await startNode({ leader: null });
    using other = connectTo(ctdbd.socket);
    await release(ctdbd, await hold(ctdbd, other.heard));
    assert.equal(await callsOf(other), 0);
  });

  test('exits in time while ctdbd hangs, and leaves it no call for later', async () => {
    await using ctdbd = await startNode();
    using other = connectTo(ctdbd.socket);
    const pid = await hold(ctdbd, other.heard);
    ctdbd.process.kill('SIGSTOP');
    const fromMs = performance.now();
    await release(ctdbd, pid);
    assertWithin(RELEASE_MS, performance.now() - fromMs);
    ctdbd.process.kill('SIGCONT');
    assert.deepEqual([await callsOf(other), await ctdbd.record()], [0, null]);
  });
});
