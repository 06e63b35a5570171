// What `check` and its plugin say on nodes with systemd and firewalls, from the first `join` until CTDB is dead everywhere.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { built, DEB } from '../package/built.ts';
import { runChecked } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { Machine } from './machine.ts';

// The names for `init` are not the host names, and no name server knows either.
const NODES = { east: '10.0.0.1', west: '10.0.0.2', vote: '10.0.0.3' };
const LIST = `east=${NODES.east} west=${NODES.west} vote=${NODES.vote},etcd-only`;
const INSTALL =
  'apt-get install --yes --no-install-recommends etcd-server etcd-client; dpkg -i ctdb-etcd-lock_*.deb';
const HEALTHY = 'ctdb -T 5 nodestatus all; ctdb -T 5 status | grep NORMAL';
const PLUGIN_STATES = ['OK', 'WARNING', 'CRITICAL'];
const LAST_LINES = [/^All is well/, /^Needs attention/, /^Not ready/];

describe('two nodes and a vote', () => {
  let east, west, vote;

  function joinOn(node, name) {
    node.receive(join(east.root, `root/files/${name}.bundle`));
    return node.run(`ctdb_etcd_lock join ${name}.bundle`);
  }

  /** Drops what the node sends to that port of other machines, and they to its own. */
  async function whileBlocked(node, port, action) {
    const change = async (how) => {
      for (const chain of ['INPUT --in-interface', 'OUTPUT --out-interface']) {
        const rule = `--${how} ${chain} eth0 --protocol tcp --match multiport --ports ${port} --jump DROP`;
        await runChecked('ip', `netns exec ${node.name} iptables --wait ${rule}`.split(' '));
      }
    };
    await change('append');
    await action().finally(() => change('delete'));
  }

  /** Asserts that the exit status, the last line and the plugin agree with the findings, and resolves to their labels. */
  async function complaints(t, node) {
    const check = (options) => node.try(`ctdb_etcd_lock check ${options}`);
    const { results } = JSON.parse((await check('--json 2>/dev/null')).output);
    const [brief, plugin] = [await check('--brief'), await check('--plugin --timeout 50')];
    t.diagnostic(`${node.name}:\n${brief.output}${plugin.output}`);
    const found = results.filter(
      ({ verdict, id }) => ['warning', 'problem'].includes(verdict) && !SLOWNESS_IDS.includes(id),
    );
    const least = found.some(({ verdict }) => verdict === 'problem') ? 2 : Math.min(found.length, 1);
    for (const { status, output } of [brief, plugin]) assert.ok(status >= least, output);
    assert.match(brief.output.trimEnd().split('\n').at(-1), LAST_LINES[brief.status]);
    assert.ok(plugin.output.startsWith(`CTDB LOCK ${PLUGIN_STATES[plugin.status]} `), plugin.output);
    return [...new Set(found.map(({ verdict, id }) => `${verdict} ${id}`))];
  }

  before(async () => {
    [east, west, vote] = await Promise.all(
      Object.values(NODES).map(async (address, nth) => {
        const node = await Machine.create('bookworm', `machine${nth}`, address);
        node.receive(process.env.DEB ?? built(DEB));
        await node.run(INSTALL);
        return node;
      }),
    );
    await east.run(`ctdb_etcd_lock init --name FILES --out files ${LIST}`);
  });

  after(() => Promise.all([east, west, vote].map((node) => node?.destroy())));

  test('a firewall in front of port 2380 is named by join and by check', async (t) => {
    await joinOn(vote, 'vote');
    await whileBlocked(east, 2380, async () => {
      assert.match(await joinOn(east, 'east'), /10\.0\.0\.3:2380/);
      assert.ok((await complaints(t, east)).includes('problem net-silent'));
      assert.match((await east.try('ctdb_etcd_lock check')).output, /10\.0\.0\.1:2379 .*2380/);
    });
  });

  test('a node that is listed and was never installed is a warning', async (t) => {
    await east.until('ctdb_etcd_lock status || [ $? = 1 ]');
    await east.run('systemctl enable --now ctdb');
    await east.until('ctdb_etcd_lock check | grep -q ctdb-alone');
    assert.ok((await complaints(t, east)).includes('warning ctdb-node-down'));
  });

  test('a node that was only just set up is well, and so are the cluster and its vote', async (t) => {
    await joinOn(west, 'west');
    await west.until('ctdb_etcd_lock status');
    assert.deepEqual(await complaints(t, west), []);
    await west.run('systemctl enable --now ctdb');
    for (const node of [east, west]) await node.until(HEALTHY);
    for (const node of [east, west, vote]) assert.deepEqual(await complaints(t, node), []);
  });

  test('handover takes the name that init was given', async () => {
    for (const [name, pnn] of [
      ['west', 1],
      ['EAST', 0],
    ]) {
      await east.run(`ctdb_etcd_lock handover --to ${name}`);
      assert.equal(Number(await west.until('ctdb leader')), pnn);
      await east.until(HEALTHY);
    }
  });

  test('a firewall in front of port 2379 is not well', async (t) => {
    await whileBlocked(west, 2379, async () => {
      assert.ok((await complaints(t, west)).includes('warning net-silent'));
    });
  });

  test('a firewall that drops only new connections to port 2380 is a warning, before a restart shows it', async (t) => {
    const members = [east, west, vote];
    const change = async (how) => {
      const rule = `--${how} INPUT --in-interface eth0 --protocol tcp --syn --dport 2380 --jump DROP`;
      for (const { name } of members)
        await runChecked('ip', `netns exec ${name} iptables --wait ${rule}`.split(' '));
    };
    await east.until(HEALTHY);
    await change('append');
    for (const node of members) assert.deepEqual(await complaints(t, node), ['warning joined-at-risk']);
    await change('delete');
    for (const node of members) assert.deepEqual(await complaints(t, node), []);

    await vote.run('systemctl stop ctdb-etcd');
    assert.deepEqual(await complaints(t, east), ['warning net-refused', 'warning members-few']);
    await vote.run('systemctl start ctdb-etcd');
    await vote.until('ctdb_etcd_lock check');
  });

  test('it is a problem when no node may lead', async (t) => {
    for (const node of [west, east]) await node.run('ctdb setleaderrole off');
    assert.ok((await complaints(t, east)).includes('problem ctdb-roles'));
    for (const node of [west, east]) await node.run('ctdb setleaderrole on');
    await east.until(HEALTHY);
  });

  test('CTDB that is enabled and dead is a warning on one node, and a problem on all', async (t) => {
    await west.run('systemctl stop ctdb');
    await west.until('ctdb_etcd_lock status');
    assert.deepEqual(await complaints(t, west), ['warning ctdb-dead']);
    await east.run('systemctl stop ctdb');
    for (const node of [east, west]) assert.deepEqual(await complaints(t, node), ['problem ctdb-dead']);
  });
});
