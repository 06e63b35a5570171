// `check` and `join` on a node that has drifted from what `join` installed. test/systemd/drift.test.ts has a member without
// privileges, and restarts the machines.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../../src/base/shell-word.ts';
import { makeSite } from '../support/join-network.ts';
import {
  AS_MEMBER,
  AS_NOBODY,
  assertMended,
  assertWarned,
  DROP_INS,
  dropPrivileges,
  findings,
  joined,
  KEYS,
  MOVE_DATA,
  READ_AS_OTHER,
  RENUMBER_GROUP,
  RESTART,
  ROLES,
  standIn,
  UNIT,
} from '../support/joined-node.ts';
import { lacks } from '../support/namespaces.ts';
import { PREVIOUS, RELEASE_1_12 } from '../support/previous-release.ts';

describe('a node that has drifted', { skip: lacks('sandbox'), concurrency: 2 }, () => {
  for (const [role, list] of Object.entries(ROLES)) {
    test(`${role} is told of each file that join has written and that is gone`, async () => {
      using node = await joined(list);
      assert.deepEqual(await findings(node), []);
      const lost = Object.keys(JSON.parse(await node.run(`cat ${KEYS}/journal.json`)).wholeFiles);
      await node.run(`rm ${lost.join(' ')}`);
      const [found] = await findings(node);
      for (const path of lost) assert.ok(found.includes(path), `${path}: ${found}`);
      await assertMended(node, /^warning joined-at-risk/);
    });

    test(`${role} is not one that the previous release has set up`, { skip: PREVIOUS.lacking }, async () => {
      using node = await joined(list, PREVIOUS);
      assert.deepEqual(await findings(node), []);
    });
  }

  test(
    "lacks only the member's new unit if 1.12.0 has set it up",
    { skip: RELEASE_1_12.lacking },
    async () => {
      using node = await joined(ROLES['with CTDB and a member'], RELEASE_1_12);
      await assertMended(node, /outdated [^,]+\/ctdb-etcd\.service$/);
    },
  );

  test("has another node's drop-in or settings until join", async () => {
    using node = await joined(ROLES['without a member']);
    await node.run(`sed -i s/10.0.0.1/10.0.0.2/ ${DROP_INS}/wait-for-address.conf`);
    await assertMended(node, /outdated .*wait-for-address\.conf$/);

    using member = await joined(['fs1=10.0.0.1', 'fs2=10.0.0.2,ctdb-only']);
    await member.run(`sed -i s/fs1/fs2/ ${KEYS}/etcd.env ${KEYS}/bootstrap.env`);
    await assertMended(member, /outdated .*etcd\.env.*bootstrap\.env$/);
  });

  test("is told to restart a CTDB that already waits for another node's address", async () => {
    using node = await joined(ROLES['without a member']);
    const repair = `sed -i s/10.0.0.1/10.0.0.2/ ${DROP_INS}/wait-for-address.conf; ${node.join}`;
    assert.doesNotMatch(await node.run(repair), /restart ctdb/);
    // The unit is under way, but there is no ctdbd.
    assert.match(await node.run(`touch /run/ctdb.pid; ${repair}`), /restart ctdb/);
  });

  test('keeps a masked drop-in through join and leave, and leave takes back all that a repair has written', async () => {
    using node = await joined();
    await node.run(`ln -sf /dev/null ${DROP_INS}/handover.conf`);
    assert.deepEqual(await findings(node), []);
    await node.run(`rm ${DROP_INS}/wait-for-address.conf`);
    await assertMended(node, /wait-for-address\.conf$/);
    await node.run('ctdb_etcd_lock leave --force');
    assert.equal(
      await node.run(`find /etc/systemd/system /etc/ctdb-* ! -type d -printf '%f %l' || true`),
      'handover.conf /dev/null',
    );
  });

  test('gets only a logged warning for a drop-in that cannot be read', async () => {
    using node = await joined(ROLES['without a member']);
    await node.run(`ln -sf nowhere ${DROP_INS}/wait-for-address.conf`);
    await assertWarned(node, /wait-for-address\.conf.*link/);
  });

  test('hides its keys, their backups and the journal after a restore with mode 644', async () => {
    using node = await joined();
    await node.renew();
    await node.run(`${node.join}; cd ${KEYS}; echo own >client.pem.~9~; chown root:root *; chmod 644 *`);
    await node.renew();
    await assertMended(
      node,
      /client\.pem, .*client\.pem\.~9~, .*client\.pem\.~1~, .*journal\.json, .*member\.pem, .*member\.pem\.~1~$/,
    );
    assert.equal(await node.run(`cd ${KEYS}; ${AS_NOBODY} find {client,member,journal}* -readable`), '');
    await node.run(`${AS_MEMBER} cat ${KEYS}/member.pem`);
  });

  test("keeps a site's group and ACL on client.pem through a repair and a renewal, without an alarm", async () => {
    using node = await joined();
    await node.run(
      `cd ${KEYS}; chgrp users client.pem; chmod 640 client.pem; setfacl -m u:daemon:r client.pem`,
    );
    const rights = () => node.run(`getfacl -p ${KEYS}/client.pem`);
    const chosen = await rights();
    assert.deepEqual(await findings(node), []);
    assert.doesNotMatch((await node.try('ctdb_etcd_lock status')).stderr, /warn-secret/);
    await node.run(`chmod o+r ${KEYS}/client.pem`);
    assert.match((await node.try('ctdb_etcd_lock status')).stderr, /warn-secret/);
    await assertMended(node, /client\.pem$/);
    await node.renew();
    assert.match(await node.run(node.join), /update \S+client\.pem/);
    assert.equal(await rights(), chosen);
  });

  test('gives the member what it needs of a closed directory, and no more', async () => {
    using node = await joined();
    await node.run(`chmod -R go= ${KEYS}`);
    await assertMended(node, /ctdb-etcd, .*member\.pem$/);
    assert.equal(
      await node.run(`cd ${KEYS}; stat -c %a . ca.pem member.pem client.pem etcd.env`),
      '710\n644\n640\n600\n600\n',
    );
    await node.run(`${AS_MEMBER} cat ${KEYS}/ca.pem ${KEYS}/member.pem`);
  });

  test("may let the member in by a group, an ACL or a link, and is told when the site's own way is closed", async () => {
    using node = await joined();
    for (const choice of [
      `chgrp ctdb-etcd ${KEYS}; chmod 750 ${KEYS}`,
      `chgrp root ${KEYS}; chmod 700 ${KEYS}; setfacl -m u:ctdb-etcd:x ${KEYS}`,
      `mkdir /etc/safe; mv ${KEYS}/member.pem /etc/safe; ln -s ../safe/member.pem ${KEYS}`,
    ]) {
      await node.run(choice);
      assert.deepEqual(await findings(node), [], choice);
      assert.match(await node.run(node.join), /^Nothing to change/);
    }
    await node.run('chmod 700 /etc/safe');
    await assertWarned(node, /\/etc\/safe$/);
    assert.match((await node.try(node.join)).stderr, /setfacl .*\/etc\/safe.*\[joined-at-risk\]/);
    assert.equal(await node.run('stat -c %a /etc/safe'), '700\n');
    await node.run(`chmod 755 /etc/safe; setfacl -m u:ctdb-etcd:- ${KEYS}/ca.pem`);
    await assertWarned(node, /an ACL .*ca\.pem$/);
  });

  test("does not show the member's key to an ACL that the directory passes on, or that a chmod has closed", async () => {
    using node = await joined();
    const canRead = async () => (await node.try(`${AS_NOBODY} cat ${KEYS}/member.pem`)).status === 0;
    await node.run(`setfacl -m u:65534:r ${KEYS}/member.pem`);
    assert.ok(await canRead());
    for (const drift of [
      `chmod 600 ${KEYS}/member.pem`,
      `setfacl -dm u:65534:r ${KEYS}; rm ${KEYS}/member.pem`,
    ]) {
      await node.run(drift);
      await assertMended(node, /member\.pem/);
      assert.ok(!(await canRead()), drift);
      await node.run(`${AS_MEMBER} cat ${KEYS}/member.pem`);
    }
  });

  test('does not get a lost unit back with an older or a newer minor release of etcd', async () => {
    using node = await joined();
    await node.run(`rm ${UNIT}`);
    for (const version of ['3.4.23', '3.6.14']) {
      await node.run(
        `cd /run/stand-ins; printf '#!/bin/sh\necho etcd Version: ${version}\n' >etcd; chmod 755 etcd`,
      );
      assert.match((await node.try(node.join)).stderr, /--etcd.*\[join-version\]/);
    }
    await node.run(`${node.join} --etcd /run/bin/etcd`);
    assert.deepEqual(await findings(node), []);
  });

  test('refuses an --etcd with which the member would not come back, with its unit or without', async () => {
    using node = await joined();
    await node.run('until grep -q \'"cluster-version":"3.5"\' /run/etcd.log; do sleep 0.1; done');
    for (const drift of ['true', `rm ${UNIT}`]) {
      await node.run(drift);
      const files = await node.files();
      for (const version of ['3.4.23', '3.7.0']) {
        await standIn(node, 'named', `echo etcd Version: ${version}`);
        assert.match((await node.try(`${node.join} --etcd /run/bin/named`)).stderr, /\[join-version\]/);
      }
      assert.equal(await node.files(), files);
    }
  });

  test('is refused with an etcd that does not fit under the same path, before any file changes', async () => {
    using node = await joined();
    await node.run('until grep -q \'"cluster-version":"3.5"\' /run/etcd.log; do sleep 0.1; done');
    await standIn(node, 'named', 'echo etcd Version: 3.5.1');
    await node.run(`${node.join} --etcd /run/bin/named`);
    await node.renew();
    // With a good etcd, the remedy for this is a restart.
    await dropPrivileges(node);
    await node.run(RENUMBER_GROUP);
    const checked = async () => (await node.try('ctdb_etcd_lock check')).stdout;
    assert.match(await checked(), RESTART);
    const files = await node.files();
    for (const version of ['3.4.23', '3.7.0']) {
      await standIn(node, 'named', `echo etcd Version: ${version}`);
      const { status, stdout, stderr } = await node.try(node.join);
      assert.match(`${status} ${stderr}`, /^2 .*\[join-version\]/);
      assert.equal(await node.files(), files);
      const said = await checked();
      assert.doesNotMatch(stdout + stderr + said, RESTART);
      assert.match(said, /named is etcd/);
    }
  });

  test('is told of the restart that a failed join has made due, once that is safe', async () => {
    using node = await joined();
    await node.run(`rm ${UNIT}; echo '[ $1 != daemon-reload ] || exit 1' >/run/hook`);
    const failed = await node.try(node.join);
    assert.equal(failed.status, 2);
    assert.doesNotMatch(failed.stdout, RESTART);
    await node.run('rm /run/hook');
    await standIn(node, 'stat', '[ $1 != --file-system ] && exec /usr/bin/stat "$@"; echo 1 4096 0 0');
    const withheld = await node.run(`${node.join} 2>&1; rm /run/bin/stat`);
    assert.match(withheld, /free space.*\[joined-at-risk\]/);
    assert.doesNotMatch(withheld, RESTART);
    assert.match(await node.run(node.join), RESTART);
    assert.doesNotMatch(await node.run(node.join), RESTART);
  });

  test('is not told to restart for a new unit while its moved data belongs to another user', async () => {
    using node = await joined();
    await dropPrivileges(node);
    await node.run(`${MOVE_DATA}; rm ${UNIT}`);
    const said = await node.run(`${node.join} 2>&1`);
    assert.match(said, /chown/);
    assert.doesNotMatch(said, /systemctl restart/);
  });

  test('while no member answers, gets a lost unit back only with the etcd that it had', async () => {
    using node = await joined();
    await node.run(`kill -9 $(cat /run/ctdb-etcd.pid); rm /run/ctdb-etcd.pid ${UNIT}
      cd /run/stand-ins; printf '#!/bin/sh\necho etcd Version: 3.4.23\n' >etcd; chmod 755 etcd`);
    const files = await node.files();
    assert.match((await node.try(node.join)).stderr, /--etcd.*\[join-version\]/);
    assert.equal(await node.files(), files);
    await node.run(`rm /run/stand-ins/etcd; ${node.join}`);
    await node.untilServing();
  });

  test('with a stopped member, does not get a lost unit back with an etcd that is too old for the others', async () => {
    using site = await makeSite();
    await site.init('fs1=10.0.0.1', 'fs2=10.0.0.2');
    const [fs1, fs2] = [await site.addNode('fs1', '10.0.0.1'), await site.addNode('fs2', '10.0.0.2')];
    for (const node of [fs1, fs2]) await node.run(node.join);
    await fs2.run('until grep -q \'"cluster-version":"3.5"\' /run/etcd.log; do sleep 0.1; done');
    await fs1.stopMember();
    await fs1.run(`rm ${UNIT}
      cd /run/stand-ins; printf '#!/bin/sh\necho etcd Version: 3.4.23\n' >etcd; chmod 755 etcd`);
    assert.match((await fs1.try(fs1.join)).stderr, /10\.0\.0\.2.*--etcd.*\[join-version\]/);
  });

  test('gets back its user, its group, or both', async () => {
    using node = await joined();
    for (const [files, says] of [
      ['/etc/passwd', /no user ctdb-etcd/],
      ['/etc/group', /no group ctdb-etcd/],
      ['/etc/passwd /etc/group', /no user and no group ctdb-etcd/],
    ]) {
      await node.run(`sed -i /^ctdb-etcd:/d ${files}`);
      await assertMended(node, says);
      await node.run(`${AS_MEMBER} true`);
    }
  });

  test('is warned while another user or group has a number of the running member', async () => {
    using node = await joined();
    await dropPrivileges(node);
    await node.run('cp /etc/passwd /etc/group /run');
    const said = (command) => node.run(`${command} 2>&1 || true`);
    for (const [file, says] of [
      ['passwd', /to the user "other",/],
      ['group', /to the group "other",/],
    ]) {
      await node.run(`cp /run/passwd /run/group /etc; sed -i s/^ctdb-etcd:/other:/ /etc/${file}`);
      if (file === 'passwd') await node.run('usermod -g users other');
      assert.match((await findings(node)).join('\n'), says);
      // Before join, the member would not come back.
      for (const command of ['ctdb_etcd_lock check', `${node.join} --dry-run`])
        assert.doesNotMatch(await said(command), RESTART);
      for (const command of [node.join, 'ctdb_etcd_lock check']) assert.match(await said(command), RESTART);
      await assertWarned(node, says);
    }
    await node.run('sed -i /^other:/d /etc/group');
    assert.deepEqual(await findings(node), []);
    assert.match(await node.run(node.join), RESTART);
    await standIn(node, 'getent', '[ "$2" = ctdb-etcd ] && exec /usr/bin/getent "$@"');
    await assertWarned(node, /cannot tell .*getent/);
  });

  for (const [why, drift] of [
    ['its old group', RENUMBER_GROUP],
    ['its moved data', MOVE_DATA],
  ])
    test(`is not told to stop the member because of ${why} while it could not come back`, async () => {
      using node = await joined();
      await node.run(`ln -s etcd /run/bin/named; ${node.join} --etcd /run/bin/named`);
      await dropPrivileges(node);
      await node.run(drift);
      const said = async () => (await node.try('ctdb_etcd_lock check')).stdout;
      const data = drift === MOVE_DATA ? '/var/lib/moved' : '/var/lib/ctdb-etcd';
      for (const needed of ['/run/bin/named', UNIT, `${KEYS}/etcd.env`, `${KEYS}/ca.pem`, data]) {
        assert.match(await said(), RESTART, needed);
        await node.run(`mv ${needed} ${needed}.away`);
        assert.doesNotMatch(await said(), RESTART, needed);
        await node.run(`mv ${needed}.away ${needed}`);
      }
    });

  test("is warned that another group may read a stopped member's key", async () => {
    using node = await joined();
    await node.run(`kill -9 $(cat /run/ctdb-etcd.pid); rm /run/ctdb-etcd.pid; ${RENUMBER_GROUP}`);
    assert.equal(await node.run(READ_AS_OTHER), 'member.pem\n');
    assert.match((await findings(node)).join('\n'), /^warning joined-at-risk other users .*member\.pem$/m);
    await node.renew();
    await node.run(node.join);
    assert.equal(await node.run(READ_AS_OTHER), '');
    await node.run(`${AS_MEMBER} cat ${KEYS}/member.pem`);
  });

  test("does not leave the old key to the member's old group in a renewal", async () => {
    using node = await joined();
    await dropPrivileges(node);
    await node.run(RENUMBER_GROUP);
    await node.renew();
    await node.run(node.join);
    // The running member needs that one.
    assert.equal(await node.run(READ_AS_OTHER), 'member.pem\n');
    await assertWarned(node, /to the group "other",/);
  });

  test("takes the backups of the member's key from a group that has got the member's old number", async () => {
    using node = await joined();
    await node.renew();
    await node.run(node.join);
    assert.deepEqual(await findings(node), []);
    // A stored backup can have that mode. The chgrp is that of the unit, at the next start.
    await node.run(`chown :ctdb-etcd ${KEYS}/member.pem.~1~; chmod 640 ${KEYS}/member.pem.~1~
      ${RENUMBER_GROUP}; chgrp ctdb-etcd ${KEYS}/member.pem`);
    assert.equal(await node.run(READ_AS_OTHER), 'member.pem.~1~\n');
    await assertMended(node, /member\.pem\.~1~$/);
    assert.equal(await node.run(READ_AS_OTHER), '');
  });

  test('is not taken for one without its user when the name service fails or hangs', async () => {
    using node = await joined();
    const files = await node.files();
    await standIn(node, 'getent', 'echo "$_NO_WINBINDD" >/run/asked; exit 1');
    await assertWarned(node, /cannot tell .*ctdb-etcd/);
    const { status, stderr } = await node.try(node.join);
    assert.match(`${status} ${stderr}`, /^2 .*getent.*\[setup-program\]/);
    assert.equal(await node.files(), files);
    assert.equal(await node.run('cat /run/asked'), '1\n');
    await standIn(node, 'getent', 'exec sleep infinity');
    await assertWarned(node, /cannot tell .*ctdb-etcd/);
  });

  test('waits in join for a name service that takes longer than check would', async () => {
    using site = await makeSite();
    await site.init(...ROLES['with CTDB and a member']);
    const node = await site.addLoneNode();
    // nslcd gives a silent LDAP server up after about 20 s.
    await standIn(node, 'getent', '/usr/bin/getent "$@" || { sleep 20; exit 2; }');
    assert.match(await node.run(node.join), /useradd/);
  });

  test("lets etcdctl work in a shell that is set to etcd's API v2", async () => {
    using node = await joined();
    await node.run(`export ETCDCTL_API=2; . ${KEYS}/etcdctl.sh; etcdctl endpoint health --cluster`);
  });

  test('leaves a user that another name service has', async () => {
    using node = await joined();
    await standIn(node, 'getent', `echo '${(await node.run('getent passwd ctdb-etcd')).trim()}'`);
    await node.run('sed -i /^ctdb-etcd:/d /etc/passwd');
    assert.doesNotMatch(await node.run('ctdb_etcd_lock leave --force'), /userdel/);
  });

  for (const [role, list] of Object.entries(ROLES))
    test(`${role} is told to run join when the record itself is lost`, async () => {
      using node = await joined(list);
      for (const loss of [
        `rm ${KEYS}/cluster.json`,
        `find ${KEYS} -type f ! -name '*.pem' -delete`,
        `rm -r ${KEYS}`,
      ]) {
        await node.run(loss);
        const { results } = JSON.parse((await node.try('ctdb_etcd_lock check --json')).stdout);
        const [{ id, remedy }, ...more] = results.filter((one) => one.id.startsWith('joined-'));
        // Nothing tells that machine from one after --prepare.
        const mayBePrepared = role === 'without CTDB' && loss.endsWith('.json');
        assert.deepEqual([id, more], [mayBePrepared ? 'joined-prepared' : 'joined-at-risk', []], loss);
        assert.match(remedy, / join with /);
        assert.equal(/stop CTDB/.test(remedy), mayBePrepared);
        await node.run(node.join);
        assert.deepEqual(await findings(node), [], loss);
      }
    });

  test('is not told to run join after leave, or with keys that were put there by hand', async () => {
    using node = await joined();
    await node.run(`mkdir /run/own; cp ${KEYS}/*.pem /etc/ctdb/etcd /run/own; ln -sf /dev/null ${DROP_INS}/wait-for-address.conf
      echo '# ours' >>${UNIT}
      ctdb_etcd_lock leave --force`);
    assert.doesNotMatch((await findings(node)).join(), /joined-/);
    await node.run(`mv /run/own/etcd /etc/ctdb; cp -a /run/own ${KEYS}`);
    assert.doesNotMatch((await findings(node)).join(), /joined-/);
  });

  test('without netlink, gets a note, is not told to bring up its address, and hears of a member that is down', async () => {
    using site = await makeSite();
    await site.init(...ROLES['without a member']);
    const [fs1, fs2] = [await site.addNode('fs1', '10.0.0.1'), await site.addNode('fs2', '10.0.0.2')];
    for (const node of [fs2, fs1]) await node.run(node.join);
    await fs2.untilServing();
    const confined = `python3 ${shellWord(fileURLToPath(import.meta.resolve('../support/without-netlink.py')))}`;
    assert.match(
      (await findings(fs1, `${confined} ctdb_etcd_lock`)).join('\n'),
      /^note joined-at-risk .*addresses$/,
    );
    assert.deepEqual(await findings(fs2, `${confined} ctdb_etcd_lock`), []);
    assert.match((await fs1.try(`${confined} ${fs1.join}`)).stderr, /cannot tell.*\[join-address\]/);
    await fs2.stopMember();
    for (const command of ['check', 'status']) {
      const { stdout, stderr } = await fs1.try(`${confined} ctdb_etcd_lock ${command}`);
      assert.match(stdout + stderr, /\[net-refused\]/);
    }
    assert.match(await fs2.run(`${confined} ctdb_etcd_lock leave --force`), /userdel/);
  });

  test("as a confined root, is compared although a file is closed, and notes that it may not take the member's user", async () => {
    using node = await joined();
    const confined = 'setpriv --bounding-set -dac_override,-dac_read_search,-setuid ctdb_etcd_lock';
    await node.run(`chmod 700 ${KEYS}; setfacl -m u:ctdb-etcd:x ${KEYS}`);
    const [note, ...rest] = await findings(node, confined);
    assert.match(note, /^note .*setpriv/);
    assert.deepEqual(rest, []);

    await node.run(`rm ${DROP_INS}/handover.conf; chmod 0 ${UNIT} ${KEYS}/etcd.env`);
    const found = (await findings(node, confined)).join('\n');
    assert.match(found, /cannot tell .*ctdb-etcd\.service[^]*lost \S+handover\.conf/);
    assert.doesNotMatch(found, /^\w+ (?!joined-at-risk)/m);

    await node.run(`chmod 0 ${KEYS}/cluster.json`);
    assert.match((await findings(node, confined)).join(), /^warning setup-file /);
  });

  test('is warned of a peer that answers clients, and takes no new connection from the member', async () => {
    using site = await makeSite();
    await site.init('fs1=10.0.0.1', 'fs2=10.0.0.2', 'fs3=10.0.0.3,ctdb-only');
    const nodes = [];
    for (const n of [1, 2, 3]) nodes.push(await site.addNode(`fs${n}`, `10.0.0.${n}`));
    for (const node of nodes) await node.run(node.join);
    const [fs1, fs2, fs3] = nodes;
    for (const node of [fs1, fs2]) await node.untilServing();
    const countRejected = () => fs2.run('grep -c "rejected connection on peer" /run/etcd.log || true');
    const rejected = await countRejected();
    assert.deepEqual(await findings(fs1), []);
    assert.equal(await countRejected(), rejected);

    for (const target of ['DROP', 'REJECT']) {
      await fs2.run(`iptables -F; iptables -A INPUT -p tcp --syn --dport 2380 -j ${target}`);
      await assertWarned(fs1, /10\.0\.0\.2:2380/);
    }
    assert.deepEqual(await findings(fs3), []);
    // Such a rule gives EACCES: first like a firewall that rejects IPv6, then for all addresses, like SELinux.
    await fs2.run('iptables -F');
    await fs1.run('ip rule add pref 2 dport 2380 prohibit');
    await assertWarned(fs1, /10\.0\.0\.2:2380 \(EACCES/);
    await fs1.run('ip rule add pref 3 lookup local; ip rule delete pref 0');
    assert.match((await findings(fs1)).join('\n'), /^note [^\n]*2380$/);
    await fs1.run('ip rule delete pref 2');

    // No other finding advises a restart meanwhile.
    await dropPrivileges(fs1);
    await fs1.run(`${RENUMBER_GROUP}; ${fs1.join}`);
    const said = async () => (await fs1.try('ctdb_etcd_lock check')).stdout;
    assert.match(await said(), RESTART);
    await fs2.run('iptables -A INPUT -p tcp --syn --dport 2380 -j REJECT');
    assert.doesNotMatch(await said(), RESTART);
    const joinSays = () => fs1.run(`${fs1.join} 2>&1`);
    await fs1.run(`echo >>${UNIT}`);
    assert.doesNotMatch(await joinSays(), RESTART);
    await fs2.run('iptables -F');
    assert.match(await joinSays(), RESTART);

    await fs2.stopMember();
    assert.doesNotMatch((await findings(fs1)).join(), /2380/);
  });

  test('without root, gets notes for what only root can find out', async () => {
    using node = await joined();
    await node.run(`install /usr/libexec/ctdb/ctdb_etcd_lock $(which systemctl ctdb ctdb-config) /run
      setfacl -m u:65534:r /etc/ctdb/etcd ${KEYS}/client.pem; chmod 700 ${KEYS}; setfacl -m u:ctdb-etcd:x,u:65534:x ${KEYS}`);
    const user = `cd /; PATH=/run:$PATH ${AS_NOBODY} /run/ctdb_etcd_lock`;
    const found = await findings(node, user);
    assert.match(found.join('\n'), /whether the member can read/);
    for (const one of found) assert.match(one, /^note /);
    await node.run(`chmod o+r ${KEYS}/member.pem; rm ${DROP_INS}/handover.conf`);
    assert.match(
      (await findings(node, user)).join('\n'),
      /^warning .*handover\.conf$[^]*^warning .*member\.pem$/m,
    );
  });

  for (const [role, list] of Object.entries(ROLES))
    test(`${role} is warned of a purged CTDB only if it has joined with one`, async () => {
      using node = await joined(list);
      await node.run('rm -f /run/stand-ins/ctdb* /etc/ctdb/{ctdb.*,nodes}');
      if (role === 'without CTDB') assert.deepEqual(await findings(node), []);
      else await assertWarned(node, /CTDB is not installed/);
    });
});
