// What the helper and the fence need on a busy node. test/ctdb/fence-busy.test.ts has the load itself.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { childrenOf, spawnTied } from '../support/processes.ts';

const HIGHEST = -20;
const OWN = getPriority();
const skip =
  spawnSync('nice', ['-n', '-40', 'nice']).stdout.toString() !== `${HIGHEST}\n` && 'needs CAP_SYS_NICE';

const threadsOf = (pid) => readdirSync(`/proc/${pid}/task`).map(Number);
const prioritiesOf = (...pids) => [...new Set(pids.flatMap(threadsOf).map((thread) => getPriority(thread)))];

void describe('on a busy node', () => {
  let etcd;
  before(async () => (etcd = await EtcdCluster.start()));
  after(() => etcd.stop());

  /** Resolves to the pid of a helper that holds the lock for the recovery daemon. */
  async function hold(ctdbd, options) {
    const output = ctdbd.run([], { isElection: true, ...options });
    await ctdbd.until('the helper answers', () => output() !== '');
    assert.equal(output(), '0');
    return childrenOf(ctdbd.process.pid).flatMap(childrenOf)[0];
  }
  const start = (name) => FakeCtdbd.start({ hosts: etcd.hosts, netbios_name: name });

  test(
    'all threads of the holder, its watchdog and the fence have the highest priority',
    { skip },
    async () => {
      await using ctdbd = await start('HOLDER');
      const holder = await hold(ctdbd, { mayRaisePriority: true });
      const [watchdog] = childrenOf(holder).filter((pid) =>
        readlinkSync(`/proc/${pid}/exe`).endsWith('/bash'),
      );
      assert.deepEqual(prioritiesOf(holder, watchdog, (await ctdbd.fence()).pid), [HIGHEST]);
    },
  );

  test('so has the helper of a recovery, and a fence whose shell has not', { skip }, async () => {
    await using ctdbd = await start('RECOVERY');
    ctdbd.run([], { mayRaisePriority: true });
    const first = await ctdbd.fence();
    assert.equal(getPriority(first.parentPid), HIGHEST, 'the shell inherits it from the helper');
    setPriority(first.parentPid, OWN);
    process.kill(first.pid, 'SIGKILL');
    assert.deepEqual(prioritiesOf((await ctdbd.fence(first)).pid), [HIGHEST]);
  });

  test('a refusal of the priority changes nothing', async () => {
    await using ctdbd = await start('REFUSED');
    const holder = await hold(ctdbd);
    assert.deepEqual([prioritiesOf(holder, (await ctdbd.fence()).pid), ctdbd.log], [[OWN], '']);
  });

  test('a process that CTDB has not started keeps its priority', async () => {
    await using bench = await LockBench.make(etcd);
    assert.deepEqual(prioritiesOf((await bench.hold()).pid), [OWN]);
  });

  for (const isElection of [true, false])
    test(`the helper of ${isElection ? 'an election' : 'a recovery'} looks at no descriptor of ctdbd's clients`, async () => {
      await using ctdbd = await start(isElection ? 'ELECTION' : 'CHECK');
      const { pid } = ctdbd.process;
      ctdbd.run();
      await ctdbd.fence(); // or it would start under strace
      const countDescriptors = () => readdirSync(`/proc/${pid}/fd`).length;
      const own = countDescriptors();
      const clients = Array.from({ length: 200 }, () => connect(ctdbd.socket).on('error', () => undefined));
      await ctdbd.until('all are connected', () => countDescriptors() >= own + 190);

      const trace = join(ctdbd.base.base, 'trace');
      const strace = spawnTied('strace', ['-f', '-e', 'trace=%file', '-o', trace, '-p', String(pid)], {
        stdio: 'pipe',
      });
      await new Promise((resolve) => strace.stderr.once('data', resolve));
      const output = ctdbd.run([], { isElection });
      await ctdbd.until('the helper answers', () => output() !== '');
      // After SIGTERM strace detaches thread by thread, and hangs for good if the helper calls execve just then.
      strace.kill('SIGKILL');
      await new Promise((resolve) => strace.once('close', resolve));
      for (const client of clients) client.destroy();

      const count = (path) => readFileSync(trace, 'utf8').split(`"/proc/${pid}/${path}`).length - 1;
      // A check looks for the socket only if it is slow, to hear of an election.
      assert.ok((isElection ? [1] : [0, 1]).includes(count('net/unix')), `${count('net/unix')} searches`);
      assert.ok(count('fd/') > 0 && count('fd/') < 2 * own, `${count('fd/')} of ${own} descriptors`);
    });
});
