// "Two nodes and a third member" of docs/first-share.md, after a false start that docs/jobs.md undoes.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { built, DEB } from '../package/built.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { Machine } from './machine.ts';
import { exchangeKeys, typeIn } from './site.ts';

const follow = (machine, block) => typeIn(machine, pageBlock(`sh ${block}`));

describe('two nodes and a third member', () => {
  let machines, fs1, fs2, vote;

  before(async () => {
    machines = await Promise.all(
      Object.entries({ fs1: 1, fs2: 2, vote: 9 }).map(([name, number]) =>
        Machine.create('bookworm', name, `10.0.0.${number}`),
      ),
    );
    [fs1, fs2, vote] = machines;
    for (const machine of machines) machine.receive(process.env.DEB ?? built(DEB));
    await vote.run('dpkg --purge ctdb');
    await Promise.all(
      machines.map((machine) => follow(machine, machine === vote ? 'vote-install' : 'share-install')),
    );
    for (const node of [fs1, fs2]) {
      await node.run('mkdir /srv/files; echo none /srv/files tmpfs noauto 0 0 >>/etc/fstab');
      await follow(node, 'share-unit');
    }
    await exchangeKeys(machines);
  });
  after(() => Promise.all(machines.map((machine) => machine.destroy())));

  test('after they have joined with a wrong list, they leave and join with the right one', async () => {
    await typeIn(fs2, pageBlock('sh vote-join').replace(/(fs1=\S+) (fs2=\S+)/, '$2 $1'));
    for (const machine of machines) await machine.run('ctdb_etcd_lock leave --force');
    await fs2.run('rm -r cluster-keys');
    await follow(fs2, 'vote-join');
    await follow(fs2, 'share-start');
    assert.equal(await fs1.run('ctdb pnn'), '0\n');
    await vote.until('ctdb_etcd_lock check');
  });

  test('systemd has mounted the cluster file system for CTDB', () => fs1.run('mountpoint /srv/files'));

  test('systemd does not undo ctdb shutdown', async () => {
    await fs1.run('ctdb shutdown');
    await fs1.until('systemctl show ctdb -P SubState | grep -xE "dead|failed"');
    assert.equal(await fs1.run('systemctl show ctdb -P NRestarts'), '0\n');
    await fs1.run('systemctl start ctdb');
    await fs1.until('ctdb -T 5 nodestatus all');
  });

  test('when the leader loses its power, the other node leads and is healthy', async () => {
    const [leader, other] = (await fs1.until('ctdb leader')) === '0\n' ? [fs1, fs2] : [fs2, fs1];
    machines = [other, vote];
    await leader.destroy();
    await other.until(
      '[ $(ctdb -T 5 leader) = $(ctdb pnn) ]; ctdb -T 5 status | grep NORMAL; ctdb nodestatus',
    );
    assert.equal(JSON.parse(await other.run('ctdb_etcd_lock status --json')).holder.host, other.name);
  });
});
