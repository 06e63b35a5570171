// A job of docs/jobs.md is left half done. `check` names the missing step, and is content after it.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { pageBlock } from '../support/page-blocks.ts';
import { RELEASE_1_2 } from '../support/previous-release.ts';
import { runChecked } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';
import { WAIT_MS } from './machine.ts';
import { listOf, Site } from './site.ts';

const JOIN = 'ctdb_etcd_lock join fs1.bundle';
// CTDB refuses this during a recovery, which follows each stop or start of a node.
const RELOAD = 'ctdb reloadnodes';
const ETCDCTL = '. /etc/ctdb-etcd/etcdctl.sh; etcdctl';

/** Waits until `check` complains of just these, and resolves to their texts with the remedies. */
async function complains(t, node, ...ids) {
  let found;
  const matches = async () => {
    const { results } = JSON.parse((await node.try('ctdb_etcd_lock check --json 2>/dev/null')).output);
    found = results.filter(
      ({ verdict, id }) => ['warning', 'problem'].includes(verdict) && !SLOWNESS_IDS.includes(id),
    );
    return [...new Set(found.map(({ id }) => id))].sort().join() === ids.toSorted().join();
  };
  const isMatch = await waitFor('check', matches, { withinMs: WAIT_MS, everyMs: 2_000 }).then(
    () => true,
    () => false,
  );
  const said = found
    .map(({ verdict, id, text, remedy }) => `${verdict} ${text}; ${remedy} [${id}]`)
    .join('\n');
  if (said !== '') t.diagnostic(`${node.name}: ${said}`);
  assert.ok(isMatch, `${node.name}, want ${ids.join()}:\n${said}`);
  return said;
}

/** A refused ctdbd takes all processors, so its packets are dropped as soon as the others have seen enough of them. */
async function whileRefused(node, witness, action) {
  const rule = (how) =>
    runChecked(
      'ip',
      `netns exec ${node.name} iptables --wait ${how} OUTPUT -p tcp --dport 4379 -j DROP`.split(' '),
    );
  await node.run('systemctl start ctdb');
  try {
    await witness.until(`[ $(ss -Htn state time-wait dst ${node.address} sport :4379 | wc -l) -ge 50 ]`);
  } finally {
    await rule('--append');
  }
  await action();
  await node.run('systemctl stop ctdb');
  await rule('--delete');
}

describe('check names the step that was forgotten', { skip: RELEASE_1_2.lacking }, () => {
  let site, fs1, fs2, fs3, fs4;
  const assertWell = async (t) => {
    await site.untilHealthy();
    for (const node of site.nodes) await complains(t, node);
  };

  before(async () => {
    site = await Site.create('bookworm', 4);
    for (const number of [1, 2, 3]) await site.install(number);
    [fs1, fs2, fs3] = site.nodes;
    for (const machine of [site.admin, fs1]) machine.receive(await RELEASE_1_2.build());
    await site.init(`./ctdb_etcd_lock init --name FILES --out files ${listOf(3).join(' ')}`);
    await site.runOn(fs1, `./${JOIN}`);
    await site.runOn(fs2, JOIN);
  });
  after(() => site.destroyAll());

  test('join after join --prepare', async (t) => {
    await site.runOn(fs3, `until ${JOIN} --prepare; do sleep 1; done`);
    await complains(t, fs3, 'joined-prepared');
    await site.runOn(fs3, JOIN);
    await Promise.all(site.nodes.map((node) => node.run('systemctl enable --now ctdb')));
    await site.untilHealthy();
  });

  test('the second join of an upgrade from 1.2.0', async (t) => {
    assert.match(await complains(t, fs1, 'joined-outdated'), /etcd\.env.* join /);
    await site.runOn(fs1, `${JOIN}; systemctl restart ctdb-etcd`);
    await assertWell(t);
  });

  test('the same order of the nodes', async (t) => {
    const list = (order, nodes) =>
      Promise.all(nodes.map((node) => node.run(`printf '10.0.0.%s\\n' ${order} >/etc/ctdb/nodes`)));
    const said = (id) => fs3.until(`ctdb_etcd_lock check --brief | grep ${id}`);
    // The lists agree with each other, but a restart would give each node another number.
    await list('2 3 1', site.nodes);
    assert.match(await said('ctdb-reload'), /another order; undo/);
    await list('1 2 3', site.nodes);
    await assertWell(t);

    await list('2 1 3', [fs3]);
    await fs3.run('systemctl restart ctdb');
    assert.match(await said('ctdb-nodes-differ'), /another order.*restart CTDB/);
    await list('1 2 3', [fs3]);
    assert.match(await said('ctdb-reload'), /only if.*restart CTDB here/);
    await fs3.run('systemctl restart ctdb');
    await assertWell(t);
  });

  test('ctdb reloadnodes, also when the new node has started', async (t) => {
    fs4 = await site.install(4);
    await site.init(`ctdb_etcd_lock init --out files ${listOf(4).join(' ')}`);
    for (const node of [fs4, fs1, fs2]) await site.runOn(node, JOIN);
    assert.match(await complains(t, fs1, 'ctdb-reload'), /lacks fs4.*ctdb reloadnodes/);
    await whileRefused(fs4, fs1, async () => {
      assert.match(await complains(t, fs1, 'ctdb-reload', 'ctdb-stranger'), /refused fs4/);
      assert.match(await complains(t, fs4, 'ctdb-rival', 'ctdb-alone', 'ctdb-node-down'), /ctdb reloadnodes/);
    });
    await fs3.run('systemctl stop ctdb');
    await fs1.until(RELOAD);
  });

  test('join on a node that was off during a growth', async (t) => {
    await fs3.run('systemctl start ctdb');
    assert.match(await complains(t, fs3, 'joined-behind', 'ctdb-nodes-differ'), /added fs4.* join /);
    assert.match(await complains(t, fs1, 'ctdb-nodes-differ', 'ctdb-node-down'), /fs3.* lacks fs4.* join /);
    await site.runOn(fs3, JOIN);
    await complains(t, fs3, 'ctdb-reload');
    await fs3.until(RELOAD);
    await fs4.run('systemctl start ctdb');
    await assertWell(t);
  });

  test('leave on a retired node, which is switched on again', async (t) => {
    await site.init(`ctdb_etcd_lock init --out files ${listOf(4, 'fs4').join(' ')}`);
    await fs4.run('systemctl stop ctdb');
    for (const node of [fs1, fs2, fs3]) await site.runOn(node, JOIN);
    await fs1.until(RELOAD);
    await whileRefused(fs4, fs1, async () => {
      assert.match(await complains(t, fs1, 'ctdb-stranger'), /fs4.* is retired/);
      await complains(t, fs4, 'joined-retired', 'ctdb-rival', 'ctdb-alone', 'ctdb-node-down');
    });
    await site.destroy(fs4);
    await assertWell(t);
  });

  test('the replacement of a member that was set back to a snapshot', async (t) => {
    await fs3.run('systemctl stop ctdb-etcd; cp -a /var/lib/ctdb-etcd snapshot');
    assert.match(await complains(t, fs3, 'joined-member', 'members-few'), /enable --now ctdb-etcd/);
    await fs3.run('systemctl start ctdb-etcd');
    await fs3.until(`${ETCDCTL} endpoint health --cluster`);
    await fs3.run(`systemctl stop ctdb-etcd; rm -r /var/lib/ctdb-etcd; mv snapshot /var/lib/ctdb-etcd
      systemctl start ctdb-etcd`);
    await fs3.until('[ $(systemctl show -P NRestarts ctdb-etcd) -ge 2 ]');
    assert.match(await complains(t, fs3, 'joined-member', 'members-few'), /journalctl.* snapshot/);
    await site.runOn(fs3, `${pageBlock('sh reset')}${JOIN} --replace`);
    await assertWell(t);
  });
});
