// What sites do to nodes that are well: `check` warns, `join` mends it and restarts nothing, and the cluster survives a restart
// of all machines. The previous release has set the cluster up.
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { DONE, WOULD } from '../support/join-sandbox.ts';
import { PREVIOUS } from '../support/previous-release.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { listOf, Site } from './site.ts';

const JOIN = 'ctdb_etcd_lock join fs1.bundle';
const KEYS = '/etc/ctdb-etcd';
const DROP_INS = '/etc/systemd/system/ctdb.service.d';
const ALL_SERVE = `. ${KEYS}/etcdctl.sh; etcdctl endpoint health --cluster`;
const PROCESSES = 'systemctl show -P MainPID ctdb-etcd ctdb';

async function complaints(node) {
  const { results } = JSON.parse((await node.try('ctdb_etcd_lock check --json 2>/dev/null')).output);
  return results.filter(
    ({ verdict, id }) => ['warning', 'problem'].includes(verdict) && !SLOWNESS_IDS.includes(id),
  );
}

describe('a cluster that drifts', { skip: PREVIOUS.lacking }, () => {
  let site, fs1, fs2, fs3;
  const onAll = (script) => Promise.all(site.nodes.map((node) => node.run(script)));

  /** A boot leaves warnings that pass, such as that of the first recoveries. */
  const untilWell = async () => {
    await site.untilHealthy();
    for (const node of site.nodes) await node.until(`${ALL_SERVE}; ctdb_etcd_lock check --brief`);
  };

  async function assertWarned(t, node, id, says) {
    const found = (await complaints(node)).filter((one) => one.id.startsWith('joined-'));
    for (const { text, remedy } of found) t.diagnostic(`${node.name}: ${text}; ${remedy}`);
    assert.deepEqual(
      found.map((one) => `${one.verdict} ${one.id}`),
      [`warning ${id}`],
    );
    assert.match(found[0].text, says);
    assert.match(found[0].remedy, / join /);
  }

  /** Each node is warned. `join` takes the steps that it has announced, and they end the warning. */
  async function assertMended(t, id, says, nodes = site.nodes) {
    const processes = await onAll(PROCESSES);
    for (const node of nodes) await assertWarned(t, node, id, says);
    for (const node of nodes) {
      const announced = (await site.runOn(node, `${JOIN} --dry-run`)).match(new RegExp(`^${WOULD} .*`, 'gm'));
      const output = await site.runOn(node, JOIN);
      t.diagnostic(`${node.name}: ${announced.join('; ')}`);
      assert.ok(output.startsWith(announced.join('\n').replaceAll(WOULD, DONE)), output);
      assert.match(await site.runOn(node, JOIN), /^Nothing to change/);
    }
    await untilWell();
    assert.deepEqual(await onAll(PROCESSES), processes);
  }

  async function assertSurvivesRestart(whileDown, onceBooted) {
    await Promise.all(site.nodes.map((node) => node.shutDown()));
    for (const node of site.nodes) await whileDown?.(node);
    await Promise.all(site.nodes.map((node) => node.boot()));
    for (const node of site.nodes) await onceBooted?.(node);
    await untilWell();
  }

  before(async () => {
    const previous = await PREVIOUS.build();
    site = await Site.create('bookworm', 3);
    for (const number of [1, 2, 3]) await site.install(number);
    [fs1, fs2, fs3] = site.nodes;
    for (const machine of [site.admin, ...site.nodes]) machine.receive(previous);
    await site.init(`./ctdb_etcd_lock init --name FILES --out files ${listOf(3).join(' ')}`);
    for (const node of site.nodes) await site.runOn(node, `./${JOIN}`);
    await onAll('systemctl enable --now ctdb');
    await site.untilHealthy();
  });
  after(() => site.destroyAll());

  test('is well before any join of this release, also with a masked drop-in and a group on client.pem', async (t) => {
    await untilWell();
    await fs2.run(`mv ${DROP_INS}/handover.conf .; ln -s /dev/null ${DROP_INS}/handover.conf
      chgrp users ${KEYS}/client.pem; chmod 640 ${KEYS}/client.pem`);
    assert.deepEqual(await complaints(fs2), []);
    t.diagnostic(await fs2.until('ctdb_etcd_lock check --brief'));
    await fs2.run(`mv handover.conf ${DROP_INS}`);
  });

  test('stays well through a renewal by either release, which keeps that group', async () => {
    for (const from of ['./', '']) {
      await site.init(`${from}ctdb_etcd_lock init --name FILES --out files ${listOf(3).join(' ')}`);
      for (const node of site.nodes) await site.runOn(node, `${from}${JOIN}`);
      await untilWell();
      assert.equal(await fs2.run(`stat -c '%a %G' ${KEYS}/client.pem`), '640 users\n');
    }
    assert.equal(await fs2.run(`find ${KEYS}/*.pem.~* -perm /077`), '');
  });

  test('gets its user back after /etc/passwd and /etc/group were handed out', async (t) => {
    await onAll('sed -i /^ctdb-etcd:/d /etc/passwd /etc/group');
    await assertMended(t, 'joined-at-risk', /user.* ctdb-etcd/);
    await assertSurvivesRestart();
  });

  test("is warned for as long as another user with the member's old numbers can read a key or the data", async (t) => {
    await fs2.run('sed -i s/^ctdb-etcd:/other:/ /etc/passwd /etc/group');
    // find fails in a working directory that its user cannot enter.
    const readable = `cd /; setpriv --reuid=other --regid=other --clear-groups \
      find ${KEYS}/member.pem* /var/lib/ctdb-etcd -maxdepth 0 -readable -printf '%f '`;
    assert.equal(await fs2.run(readable), 'member.pem ctdb-etcd ');
    const processes = await onAll(PROCESSES);
    assert.match(await site.runOn(fs2, JOIN), /"other".*\[joined-at-risk\]/);
    assert.deepEqual(await onAll(PROCESSES), processes);
    const { text, remedy } = (await complaints(fs2)).find(({ id }) => id === 'joined-at-risk');
    t.diagnostic(`${text}; ${remedy}`);
    await fs2.run(/systemctl restart .*/.exec(remedy)[0]);
    await untilWell();
    assert.equal(await fs2.run(readable), '');
  });

  test("waits for each node's own address after the drop-ins of one were copied", async (t) => {
    for (const { root } of [fs2, fs3])
      cpSync(join(fs1.root, DROP_INS), join(root, DROP_INS), { recursive: true });
    await onAll('systemctl daemon-reload');
    await assertMended(t, 'joined-outdated', /wait-for-address\.conf/, [fs2, fs3]);
    await assertSurvivesRestart();
  });

  test('waits for late addresses after the directory of the drop-ins was emptied', async (t) => {
    await onAll(`rm ${DROP_INS}/*; systemctl daemon-reload`);
    await assertMended(t, 'joined-at-risk', /handover\.conf.*wait-for-address\.conf/);
    await assertSurvivesRestart(
      (node) => node.setAddress('delete'),
      async (node) => {
        await node.until('[ $(systemctl show -P SubState ctdb) = start-pre ]');
        await node.setAddress('add');
      },
    );
    assert.deepEqual(await onAll('systemctl show -P NRestarts ctdb'), ['0\n', '0\n', '0\n']);
  });

  test('hides its keys again after a restore with mode 644, also from a member whose group has a new number', async (t) => {
    await onAll(`chown root:root ${KEYS}/*; chmod 644 ${KEYS}/*`);
    await fs3.run('groupmod -g 777 ctdb-etcd');
    await assertMended(t, 'joined-at-risk', /client\.pem.*member\.pem/);
    const readable = `setpriv --reuid=nobody --regid=nogroup --clear-groups grep -rls 'PRIVATE KEY' ${KEYS} || true`;
    assert.deepEqual(await onAll(readable), ['', '', '']);
    await assertSurvivesRestart();
  });

  test('lets its members into their directory after chmod 700', async (t) => {
    await onAll(`chmod 700 ${KEYS}`);
    await assertMended(t, 'joined-at-risk', /\/etc\/ctdb-etcd$/);
    assert.equal(await fs1.run(`stat -c %a ${KEYS}`), '710\n');
    await assertSurvivesRestart();
  });

  test('comes back by join alone if the restart came before the warning was heeded', async () => {
    await onAll(`sed -i /^ctdb-etcd:/d /etc/passwd /etc/group; chmod 700 ${KEYS}`);
    await assertSurvivesRestart(undefined, async (node) => {
      await node.until('[ $(systemctl show -P NRestarts ctdb-etcd) -gt 0 ]');
      await site.runOn(node, `${JOIN} --dry-run`);
      await site.runOn(node, JOIN);
    });
  });

  test('is told to hand data that local.env has moved to a user with a new number', async (t) => {
    await fs2.run(`systemctl stop ctdb-etcd; mv /var/lib/ctdb-etcd/* /srv/etcd
      echo ETCD_DATA_DIR=/srv/etcd >${KEYS}/local.env; mkdir /etc/systemd/system/ctdb-etcd.service.d
      printf '[Service]\\nReadWritePaths=/srv/etcd\\n' >/etc/systemd/system/ctdb-etcd.service.d/site.conf
      systemctl daemon-reload; systemctl start ctdb-etcd`);
    await untilWell();
    await fs2.run('sed -i s/^ctdb-etcd:/another:/ /etc/passwd /etc/group');
    // The directory of the keys is open only to the group, which gets a new number too.
    const closed = await site.runOn(fs2, JOIN);
    assert.doesNotMatch(closed, /systemctl (stop|restart)/);
    await fs2.run(`apt-get install -y --no-install-recommends acl; ${/setfacl [^[\n]*/.exec(closed)[0]}`);
    const said = await site.runOn(fs2, JOIN);
    assert.match(said, /\/srv\/etcd.*\[joined-at-risk\]/);
    assert.doesNotMatch(said, /systemctl restart/);
    const found = await complaints(fs2);
    assert.doesNotMatch(JSON.stringify(found), /systemctl restart/);
    const [{ id, text, remedy }] = found;
    t.diagnostic(`${text}; ${remedy}`);
    assert.equal(id, 'joined-at-risk');
    await fs2.run(/systemctl stop .*/.exec(remedy)[0]);
    await untilWell();
  });

  test('is warned when the package ctdb is purged', async (t) => {
    await fs3.run('dpkg --purge ctdb');
    await assertWarned(t, fs3, 'joined-at-risk', /CTDB is not installed/);
  });
});
