// What `status`, `check` and the monitors say about the fence, with the real ctdbd, testparm and kernel.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { waitFor } from '../support/wait.ts';
import { Bed, optionsOf } from './support/bed.ts';
import { HELPER } from './support/cluster.ts';
import { sendSignal } from './support/node.ts';

const SMB_CONF = `ceph:config_file = /tmp/ceph.conf
[cached]
path = /
vfs objects = acl_xattr ceph
[direct]
path = /
vfs objects = ceph
ceph:user_id = direct
[new]
path = /
vfs objects = ceph_new
[mounted]
path = /
vfs objects = ceph_snapshots`;

void describe('a follower in the fast profile', () => {
  let bed;
  let node;
  before(async () => {
    bed = await Bed.make({ ...optionsOf('fast'), lockArguments: '--name FSCLUSTER' });
    [node] = bed.ctdb.others(await bed.ctdb.allOk());
  });
  after(() => bed[Symbol.asyncDispose]());

  const say = async (...args) => (await node.run(HELPER, args, 60_000)).stdout;

  /** Resolves to the texts of the findings with that identifier, after a script has run. */
  async function checkAfter(script, id) {
    const { stdout, stderr } = await node.run('sh', ['-ec', `${script}\n${HELPER} check --json`], 60_000);
    assert.ok(stdout, stderr);
    return JSON.parse(stdout).results.flatMap((one) => (one.id === id ? one.text : []));
  }

  void it('is warned of the shares that cache writes', async () => {
    const texts = await checkAfter(
      `printf '[client.direct]\\nclient oc = false\\n' >/tmp/ceph.conf
      printf '[global]\\n%s\\n' '${SMB_CONF}' >/tmp/smb.conf
      export SMB_CONF_PATH=/tmp/smb.conf`,
      'samba-ceph-cache',
    );
    assert.deepEqual(texts.join().match(/\[\w+\]/g), ['[cached]', '[new]']);
  });

  void it('is warned of each limit that undercuts the keepalive', async () => {
    const limits = (retries, timeoutS) =>
      checkAfter(
        `sysctl -q net.ipv4.tcp_retries2=${retries}; ctdb setvar ControlTimeout ${timeoutS}`,
        'ctdb-undercut',
      );
    assert.deepEqual((await limits(3, 5)).join().match(/tcp_retries2|ControlTimeout/g), [
      'tcp_retries2',
      'ControlTimeout',
    ]);
    assert.deepEqual(await limits(15, 60), []);
  });

  void it('is warned of a large database', async () => {
    const path = '$(ctdb getdbstatus large.tdb | sed -n "s/^path: //p")';
    const resize = (change) => checkAfter(`truncate -s ${change} ${path}`, 'ctdb-long-recovery');
    await node.ctdb('attach', 'large.tdb');
    assert.match((await resize('+600M')).join(), /large\.tdb has 6\d\d/);
    assert.doesNotMatch((await resize('-600M')).join(), /large\.tdb/);
  });

  void it("is not warned that testparm cannot read Samba's registry while it is stopped", async (t) => {
    const script = `printf '[global]\\nclustering = yes\\ninclude = registry\\n' >/tmp/smb.conf
      ctdb stop; SMB_CONF_PATH=/tmp/smb.conf ${HELPER} check --json; ctdb continue`;
    const { stdout } = await node.run('sh', ['-c', script], 90_000);
    await bed.ctdb.allOk();
    const found = JSON.parse(stdout).results.find(({ id }) => id === 'samba-unknown');
    t.diagnostic(found?.text ?? stdout);
    assert.equal(found?.verdict, 'note');
  });

  void it('is shown as fenced while its ctdbd hangs, and no longer when it is back', async () => {
    const metrics = () => say('status', '--openmetrics');
    assert.match(await metrics(), /^ctdb_etcd_lock_fenced 0$/m);
    const { pid } = node.ctdbd();
    sendSignal(pid, 'SIGSTOP');
    try {
      const isFenced = async () => JSON.parse(await say('status', '--json')).fenced?.cause === 'fence-ctdbd';
      await waitFor('status says so', isFenced, { withinMs: 60_000 });
      const [text, plugin, published] = await Promise.all([
        say('status'),
        say('check', '--plugin'),
        metrics(),
      ]);
      assert.match(text, /^Node +fenced since .*\[fence-ctdbd\]$/m);
      assert.match(plugin, /^CTDB LOCK CRITICAL .*fence-ctdbd.*\[ctdb-fenced\]/);
      assert.match(published, /^ctdb_etcd_lock_fenced 1$/m);
    } finally {
      sendSignal(pid, 'SIGCONT');
    }
    await bed.ctdb.allOk();
    await waitFor('the metric is 0', async () => /^ctdb_etcd_lock_fenced 0$/m.test(await metrics()));
  });
});
