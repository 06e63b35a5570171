// What `leave` takes back and what it keeps. test/systemd/migration.test.ts has it with real systemd and CTDB.
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { DONE, WOULD, makeSandbox } from '../support/join-sandbox.ts';
import { lacks } from '../support/namespaces.ts';
import {
  PREVIOUS,
  RELEASE_1_2,
  RELEASE_1_3,
  RELEASE_1_4,
  RELEASE_1_10_1,
  RELEASE_1_11,
  RELEASE_1_12,
} from '../support/previous-release.ts';
import { temporaryDirectory } from '../support/processes.ts';

const LEAVE = 'ctdb_etcd_lock leave';
const ETCDCTL = '. /etc/ctdb-etcd/etcdctl.sh; etcdctl --command-timeout 60s';
const SITE = `cd /etc/ctdb
printf '# \\344\\n[cluster]\\n  recovery lock = /shared/lock\\n  transport = tcp\\n' >ctdb.conf
printf 'KeepaliveLimit=12' >ctdb.tunables
printf 'HOST = old\\r\\nusername = a\\r\\npassword = s3cret\\r\\nlock_ttl = 30\\r\\n' >etcd
printf '10.0.0.1\\n10.0.0.2\\n' >nodes
cd -`;
const WITHOUT_MEMBER = 'fs1=10.0.0.1,ctdb-only fs2=10.0.0.2';

let directory;
let clusters = 0;

/** Runs `init`, and resolves to the command that joins. */
async function init(node, list, program = 'ctdb_etcd_lock') {
  const out = `${directory}/${(clusters += 1)}`;
  await node.run(`${program} init --name FILES --out ${out} ${list}`);
  return `${program} join ${out}/fs1.bundle`;
}

/** useradd and userdel rewrite the files of the users, so those are compared by what they say. */
const stateOf = async (node) => [
  (await node.files()).match(/.*etc\/(ctdb|systemd).*/g),
  await node.run('cat /etc/passwd /etc/group; ls /etc/ctdb-etcd /etc/systemd/system 2>&1 || true'),
];

describe('leave', { skip: lacks('sandbox') }, () => {
  before(async () => (directory = await temporaryDirectory('leave')));

  test('asks, refuses while CTDB has this lock, warns of the quorum, and gives a bare node back', async () => {
    using node = await makeSandbox('10.0.0.1');
    const bare = await stateOf(node);
    await node.run(
      `${await init(node, 'fs1=10.0.0.1')}; ctdb-config get cluster 'cluster lock' >/run/reclock`,
    );
    const joined = await node.files();
    const refused = await node.try(`${LEAVE} --force`);
    assert.equal(refused.status, 2);
    assert.match(refused.stderr, /\[leave-running\]/);

    const early = await node.try(`${LEAVE} --dry-run --force`);
    const dry = await node.try(`rm /run/reclock; ${LEAVE} --dry-run`);
    const stepsOf = ({ stdout }) => stdout.replaceAll(/\d{10}/g, 'TIME');
    assert.deepEqual([early.status, stepsOf(early)], [0, stepsOf(dry)]);
    assert.match(early.stderr, /\[leave-running\]/);
    assert.match(dry.stderr, /\[leave-quorum\]/);
    // The unit is under way, but there is no ctdbd yet.
    const starting = await node.try(`touch /run/ctdb.pid; ${LEAVE} --force`);
    assert.match(starting.stderr, /\[leave-running\]/);
    // Its start waits for another unit, so it is still inactive.
    const queued = await node.try(`rm /run/ctdb.pid; echo '[ "$3" != ctdb ] || echo Job=69' >/run/hook
      ${LEAVE} --force`);
    assert.match(queued.stderr, /\[leave-running\]/);
    assert.equal((await node.try(`sed -i s/69// /run/hook; ${LEAVE}`)).status, 1);
    assert.equal((await node.try(`echo n | script -qec '${LEAVE}' /dev/null`)).status, 1);
    assert.equal(await node.files(), joined);

    await node.run(`echo y | script -qec '${LEAVE}' /dev/null`);
    assert.deepEqual(await stateOf(node), bare);
    await node.run(
      'test ! -e /run/ctdb-etcd.pid -a ! -e /var/lib/ctdb-etcd -a -d /var/lib/ctdb-etcd.*/*/member/wal',
    );
    assert.doesNotMatch(await node.run(LEAVE), new RegExp(`${DONE}|${WOULD}`));
  });

  test("gives a site's files back byte for byte, also after a change of profile and a kill", async () => {
    using node = await makeSandbox('10.0.0.1');
    await node.run(SITE);
    const site = await stateOf(node);
    const join = await init(node, `--profile default ${WITHOUT_MEMBER}`);
    await node.run(`${join}; ctdb_etcd_lock init --out ${directory}/${clusters} --profile fast; ${join}`);
    await node.run("echo 'if [ $1 = daemon-reload ]; then rm /run/hook; kill -KILL $PID; fi' >/run/hook");
    const killed = await node.try(`PID=$$ exec ${LEAVE} --force`);
    assert.notEqual(killed.status, 0);
    assert.doesNotMatch(killed.stdout, /s3cret/);
    assert.match(await node.run(`${LEAVE} --force; rm /etc/ctdb/*.~2~`), /Next:.*\/shared\/lock/);
    assert.deepEqual(await stateOf(node), site);
  });

  test('keeps later edits, and warns of those that are unsafe without this lock', async () => {
    using node = await makeSandbox('10.0.0.1');
    await node.run(`${SITE}; ${await init(node, `--profile fast ${WITHOUT_MEMBER}`)}; cd /etc/ctdb
      sed -i 's|cluster lock.*|cluster lock = /new/lock|' ctdb.conf; sed -i 's/86400/3600/' ctdb.tunables
      echo 'watchdog = no' >>etcd; echo A=1 >/etc/ctdb-etcd/local.env`);
    assert.match((await node.try(`${LEAVE} --force`)).stderr, /RecoveryDropAllIPs=3600.*\[leave-ctdb\]/);
    const lines = async (name) => (await node.run(`cat /etc/ctdb/${name}`)).match(/\w.*/g).sort().join('|');
    assert.equal(await lines('ctdb.conf'), 'cluster lock = /new/lock|cluster]|transport = tcp');
    assert.equal(await lines('ctdb.tunables'), 'KeepaliveLimit=12|RecoveryDropAllIPs=3600');
    assert.equal(
      await lines('etcd'),
      'HOST = old|lock_ttl = 30|password = s3cret|username = a|watchdog = no',
    );
    assert.equal(await node.run('ls /etc/ctdb-etcd'), 'local.env\n');
  });

  test('undoes join --prepare while CTDB runs with its old lock', async () => {
    using node = await makeSandbox('10.0.0.1');
    await node.run(`${SITE}; echo '!/usr/libexec/ctdb/ctdb_etcd_lock' >/run/reclock`);
    const site = await stateOf(node);
    await node.try(`${await init(node, 'fs1=10.0.0.1')} --prepare`);
    await node.run(`test -e /etc/ctdb-etcd/member.pem; ${LEAVE} --force`);
    assert.deepEqual(await stateOf(node), site);
  });

  test('keeps the nodes file of join once the nodes share it', async () => {
    using node = await makeSandbox('10.0.0.1');
    await node.run(`${await init(node, WITHOUT_MEMBER)}
      mkdir /run/shared; mv /etc/ctdb/nodes /run/shared; ln -s /run/shared/nodes /etc/ctdb`);
    const nodes = await node.run('cat /etc/ctdb/nodes');
    assert.match((await node.try(`${LEAVE} --force`)).stderr, /\[leave-ctdb\]/);
    assert.equal(await node.run('test ! -e /etc/ctdb-etcd; cat /etc/ctdb/nodes'), nodes);
  });

  for (const [release, what, setUp, list, isJoinedAgain] of [
    [RELEASE_1_2, 'a bare node', 'true', 'fs1=10.0.0.1', false],
    [RELEASE_1_2, 'a site', SITE, WITHOUT_MEMBER, false],
    [RELEASE_1_2, 'a site that has joined again since', SITE, WITHOUT_MEMBER, true],
    ...[RELEASE_1_3, RELEASE_1_4, RELEASE_1_11].map((one) => [one, 'a site', SITE, WITHOUT_MEMBER, false]),
  ])
    test(`undoes the join of release ${release.version} on ${what}`, { skip: release.lacking }, async () => {
      const program = shellWord(await release.build());
      using node = await makeSandbox('10.0.0.1');
      await node.run(setUp);
      const original = await stateOf(node);
      const join = await init(node, list, program);
      await node.run(`${join}; grep 86400 /etc/ctdb/ctdb.tunables`);
      if (isJoinedAgain)
        await node.run(`ctdb_etcd_lock init --out ${directory}/${clusters} --profile fast
          ${join.replace(program, 'ctdb_etcd_lock')}; rm /etc/ctdb/*.~2~`);
      await node.run(`${LEAVE} --force`);
      assert.deepEqual(await stateOf(node), original);
    });

  for (const release of [
    RELEASE_1_2,
    RELEASE_1_3,
    RELEASE_1_4,
    RELEASE_1_10_1,
    RELEASE_1_11,
    RELEASE_1_12,
    PREVIOUS,
  ])
    test(
      `undoes a set-up of release ${release.version} that was renewed since`,
      { skip: release.lacking },
      async () => {
        const program = shellWord(await release.build());
        using node = await makeSandbox('10.0.0.1');
        await node.run(SITE);
        const original = await stateOf(node);
        const join = await init(node, 'fs1=10.0.0.1 fs2=10.0.0.2,ctdb-only', program);
        await node.run(`${join}; ${ETCDCTL} put x kept; ctdb_etcd_lock init --out ${directory}/${clusters}`);
        const renewal = await node.run(join.replace(program, 'ctdb_etcd_lock'));
        assert.match(renewal, /update \S+client.pem/);
        assert.match(renewal, /update \S+member.pem/);
        const restart =
          'systemctl stop ctdb-etcd; while ss -Hltn | grep -q .; do :; done; systemctl enable ctdb-etcd';
        assert.match(await node.run(`${restart}; ${ETCDCTL} get x`), /kept/);
        // The renewal adds a tunable to the oldest set-ups, and `leave` keeps the backup of that second edit.
        await node.run(`${LEAVE} --force; rm -f /etc/ctdb/ctdb.tunables.~2~`);
        assert.deepEqual(await stateOf(node), original);
      },
    );
});
