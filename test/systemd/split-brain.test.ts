// "Split brain" of docs/when-it-fails.md. Both sides change a password, and the side that is then stopped does so more often:
// CTDB keeps the copy of a persistent database that has had more writes.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { pageBlock, PAGES } from '../support/page-blocks.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { firstLoggedAtMs, WAIT_MS } from './machine.ts';
import { listOf, setUp, Site, typeIn } from './site.ts';

const STEPS = PAGES.get('when-it-fails.md').split('\n## Split brain\n')[1].split('\n## ')[0];
const PASSWORDS = ['serving', 'stopped'];
const SERVES = 'ctdb -T 5 nodestatus; ctdb -T 5 status | grep NORMAL';
const SHUT_DOWN = /^Recovery lock configuration inconsistent/;

let site, sid, fs1, fs2, fs3;

const on = (nodes, script) => Promise.all(nodes.map((node) => node.run(script)));
const sidOn = async (node) => /S-1-5-21[\d-]+/.exec(await node.run('net getlocalsid'))[0];
const setPassword = (node, user, password) =>
  node.run(`printf '%s\\n' ${password} ${password} | smbpasswd -s -a ${user}`);
const renameLock = (from, to) => `sed -i s/${from}/${to}/ /etc/ctdb/etcd /etc/ctdb/ctdb.conf`;

/** Cuts CTDB between that node and the others. Nodes that hear each other do not keep two leaders. */
const cut = (node, how) =>
  node.run(`iptables --wait ${how} INPUT -i eth0 -p tcp -m multiport --ports 4379 -j DROP
    iptables --wait ${how} OUTPUT -o eth0 -p tcp -m multiport --ports 4379 -j DROP`);

/** Those with which smbd on that node lets the user in. */
async function passwordsOn(node, user) {
  await site.admin.until(`smbclient //${node.address}/files -U alice%secret -c exit`);
  const works = await Promise.all(
    PASSWORDS.map((one) => site.admin.try(`smbclient //${node.address}/files -U ${user}%${one} -c exit`)),
  );
  return PASSWORDS.filter((_, index) => works[index].status === 0);
}

/** Waits until both sides lead and serve, and gives the user another password on each. */
async function changeOnBothSides(user, serving, stopped) {
  const sides = [serving, stopped];
  for (const node of sides) await node.until(SERVES);
  assert.notEqual(...(await on(sides, 'ctdb leader')));
  await on(site.nodes, `useradd ${user}`);
  await setPassword(serving, user, 'serving');
  for (const password of ['first', 'second', 'stopped']) await setPassword(stopped, user, password);
  assert.deepEqual(await passwordsOn(serving, user), ['serving']);
  assert.deepEqual(await passwordsOn(stopped, user), ['stopped']);
}

/** The page's steps. They include a start, a backup and a restore only if the page has them. */
async function followPage(user, serving, stoppedSide, giveOneLock) {
  await on(stoppedSide, 'systemctl stop ctdb');
  for (const node of stoppedSide) {
    const { results } = JSON.parse((await node.try('ctdb_etcd_lock check --json 2>/dev/null')).output);
    assert.match(results.find(({ id }) => id === 'ctdb-dead').remedy, /^after a split brain.*"Split brain"/);
  }
  const servingSide = site.nodes.filter((node) => !stoppedSide.includes(node));
  if (STEPS.includes('start it there'))
    await Promise.all(servingSide.map((node) => node.until(`systemctl start ctdb; ${SERVES}`)));
  if (STEPS.includes('(jobs.md#back-up)')) await serving.until(pageBlock('sh back-up'));
  await on(site.nodes, 'systemctl stop ctdb');
  await giveOneLock();
  await site.fromEach('well', [serving]);
  assert.deepEqual(await passwordsOn(serving, user), ['stopped'], 'CTDB keeps the wrong copy');
  if (!STEPS.includes('(jobs.md#restore)')) return;
  await typeIn(serving, pageBlock('sh restore'));
  await typeIn(serving, pageBlock('sh stop-all'));
  await typeIn(serving, 'onnode -p all systemctl start ctdb\n');
  await site.fromEach('well', [serving]);
}

async function assertServingSideKept(user) {
  for (const node of site.nodes) {
    assert.deepEqual(await passwordsOn(node, user), ['serving'], node.name);
    assert.equal(await sidOn(node), sid);
  }
}

before(async () => {
  // So that a mount below a machine's root appears in the running machine.
  await runChecked('mount', ['--make-shared', '/run']);
  site = await Site.create('trixie', 3, await temporaryDirectory('storage'));
  await setUp(site, listOf(3));
  [fs1, fs2, fs3] = site.nodes;
  sid = await sidOn(fs1);
});
after(() => site.destroyAll());

test('after two locks in one etcd, all nodes have the password of the side that served', async () => {
  await fs3.run(`systemctl stop ctdb; ${renameLock('FILES', 'OTHER')}`);
  await cut(fs3, '--append');
  await fs3.run('systemctl start ctdb');
  await changeOnBothSides('bob', fs1, fs3);

  await followPage('bob', fs1, [fs3], async () => {
    await cut(fs3, '--delete');
    await fs3.run(renameLock('OTHER', 'FILES'));
    await on(site.nodes, 'systemctl start ctdb');
  });
  await assertServingSideKept('bob');
});

test('after the network has healed first, and CTDB has shut down, all nodes have the password of the side that served', async () => {
  await fs3.run(`systemctl stop ctdb; ${renameLock('FILES', 'OTHER')}`);
  await cut(fs3, '--append');
  await fs3.run('systemctl start ctdb');
  await changeOnBothSides('dave', fs1, fs3);

  const healedMs = Date.now();
  await cut(fs3, '--delete');
  await firstLoggedAtMs(site.nodes, SHUT_DOWN, healedMs);
  const states = () => on(site.nodes, 'systemctl show --property ActiveState --value ctdb');
  await waitFor('a node has shut down', async () => (await states()).includes('failed\n'), {
    withinMs: WAIT_MS,
    everyMs: 1_000,
  });

  await followPage('dave', fs1, [fs3], async () => {
    await fs3.run(renameLock('OTHER', 'FILES'));
    await on(site.nodes, 'systemctl start ctdb');
  });
  await assertServingSideKept('dave');
});

test('after two etcd clusters from join, all nodes have the password of the lone node that served', async () => {
  // "One node is left", but the other two run.
  await fs1.run(`systemctl stop ctdb\n${pageBlock('sh reset')}`);
  await cut(fs1, '--append');
  await site.init(pageBlock('sh survivor'));
  await site.runOn(fs1, 'ctdb_etcd_lock join fs1.bundle; systemctl start ctdb');
  await changeOnBothSides('carol', fs1, fs2);

  await followPage('carol', fs1, [fs2, fs3], async () => {
    await cut(fs1, '--delete');
    await site.startOver(`ctdb_etcd_lock init --name FILES --out third ${listOf(3).join(' ')}`);
  });
  await assertServingSideKept('carol');
});
