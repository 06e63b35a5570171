// Each command of the packed binary once, for `npm test`. test/integration and test/ctdb have the details.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAdmin } from '../support/admin-command.ts';
import { checkLock } from '../support/check-lock.ts';
import { makeSandbox } from '../support/join-sandbox.ts';
import { LockBench } from '../support/lock-bench.ts';
import { lacks } from '../support/namespaces.ts';

test('status shows a holder, check and handover leave it alone, and release ends it', async () => {
  await using bench = await LockBench.alone();
  const holder = await bench.hold();
  const status = await runAdmin(['status', '--json'], bench.environment);
  assert.deepEqual([status.status, JSON.parse(status.stdout).holder.pid], [0, holder.pid]);

  const verdicts = (await checkLock(bench)).findings.map(({ verdict }) => verdict);
  assert.deepEqual([...new Set(verdicts.filter((verdict) => verdict !== 'note'))], ['ok']);

  const bin = await bench.script('ctdb', 'echo "connect() failed, errno=2" >&2; exit 1');
  const env = { ...bench.environment, PATH: `${bin}:${bench.environment.PATH}` };
  const handover = await runAdmin(['handover'], env);
  assert.equal(handover.status, 1);
  assert.match(handover.stderr, /\[handover-ctdb\]/);
  assert.equal((await bench.key()).value.pid, holder.pid);

  assert.equal((await runAdmin(['release', '--force'], bench.environment)).status, 0);
  assert.equal((await holder.exited()).status, 4);
  assert.deepEqual(await bench.leftovers(), []);
});

test(
  'init and join make a member that serves the lock, and leave takes it away',
  { skip: lacks('sandbox') },
  async () => {
    using node = await makeSandbox('10.0.0.1');
    const lockString = () => node.run("grep -s 'cluster lock' /etc/ctdb/ctdb.conf || true");
    await node.run('ctdb_etcd_lock init --name FILES --out bundles fs1=10.0.0.1');
    await node.run('ctdb_etcd_lock join bundles/fs1.bundle');
    assert.match(await lockString(), /= !\/usr\/libexec\/ctdb\/ctdb_etcd_lock /);
    assert.equal(JSON.parse((await node.try('ctdb_etcd_lock status --json')).stdout).state, 'free');

    await node.run('ctdb_etcd_lock leave --force; test ! -e /run/ctdb-etcd.pid -a ! -e /etc/ctdb-etcd');
    assert.equal(await lockString(), '');
  },
);
