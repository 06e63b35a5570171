// Who may read the keys of `join`. test/systemd/rights.test.ts has the first cases on a booted node, and
// command-join-law.test.ts draws rights at random.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { makeSite } from '../support/join-network.ts';
import {
  AS_MEMBER,
  AS_NOBODY,
  assertMended,
  assertWarned,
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
} from '../support/joined-node.ts';
import { lacks } from '../support/namespaces.ts';
import { RELEASE_1_10_1, RELEASE_1_11 } from '../support/previous-release.ts';
import { RIGHTS_CASES } from '../support/rights-cases.ts';

const modes = (node, names) => node.run(`cd ${KEYS}; stat -c '%a %U:%G' ${names} | xargs`);

const ONLY_OLD_UNIT = /joined-outdated [^,]+\/ctdb-etcd\.service$/;

/** Asserts that `join` and its dry run refuse alike, and change no file. Resolves to what they say. */
async function refusalOf(node) {
  const files = await node.files();
  const [dry, real] = [await node.try(`${node.join} --dry-run`), await node.try(node.join)];
  assert.match(real.stderr, /\[join-rights\]/);
  assert.deepEqual([dry.status, real.status, dry.stderr, await node.files()], [2, 2, real.stderr, files]);
  return real.stderr;
}

describe('the rights of the keys', { skip: lacks('sandbox'), concurrency: 2 }, () => {
  for (const [name, check] of Object.entries(RIGHTS_CASES))
    test(name, async () => {
      using node = await joined();
      await check({
        ...node,
        async startOver() {
          await node.stopMember();
          await node.run(`rm -r /var/lib/ctdb-etcd $(dirname ${node.bundle})/*`);
          await node.renew();
        },
        moveData: (to) =>
          node.run(`cp -a /var/lib/ctdb-etcd/*/ ${to}; echo ETCD_DATA_DIR=${to} >${KEYS}/local.env
          echo '[ $1 != start ] || set -- enable' >/run/hook`),
      });
    });

  for (const release of [RELEASE_1_10_1, RELEASE_1_11])
    test(`are not warned of after a renewal by ${release.version}`, { skip: release.lacking }, async () => {
      using node = await joined(undefined, release);
      await node.run(`cd ${KEYS}; chgrp users client.pem; chmod 640 client.pem`);
      await node.renew();
      await node.run(node.join.replace('ctdb_etcd_lock', shellWord(release.program)));
      assert.equal(await modes(node, '{client,member}.pem.~1~').then((text) => text.split(' ')[2]), '640');
      // That release takes the group from the new key, and leaves it to the backup.
      if (release === RELEASE_1_10_1)
        await node.run(`cd ${KEYS}; chgrp users client.pem; chmod 640 client.pem`);
      await assertWarned(node, ONLY_OLD_UNIT);
      await node.run(node.join);
      assert.equal(await modes(node, 'client.pem *.pem.~1~'), '640 root:users 600 root:root 600 root:root\n');
    });

  test("come back in leave for the site's own keys, whose backups are closed meanwhile", async () => {
    using site = await makeSite();
    await site.init(...ROLES['with CTDB and a member']);
    const node = await site.addLoneNode();
    await node.run(`mkdir ${KEYS}; cd ${KEYS}; for name in client.pem client.pem.~1~ member.pem; do echo $name >$name; done
      chown daemon:users *; chmod 644 *; setfacl -m u:65534:rw,g::- member.pem`);
    const state = () => node.run(`cd ${KEYS}; getfacl *; cat *`);
    const before = await state();
    await node.run(node.join);
    await site.init();
    await node.run(node.join);
    assert.equal(
      await modes(node, 'client.pem{,.~1~,.~2~} member.pem.~1~'),
      '600 root:root 644 daemon:users 600 root:root 600 root:root\n',
    );
    assert.deepEqual(await findings(node), []);
    await node.run(
      `ln -s nowhere ${KEYS}/client.pem.~9~; ctdb_etcd_lock leave --force; rm ${KEYS}/client.pem.~9~`,
    );
    assert.equal(await state(), before);
  });

  test('stay after a run that was killed between the backup and the rename', async () => {
    using node = await joined();
    await node.run(`cd ${KEYS}; ln member.pem member.pem.~1~; ${node.join}; ${AS_MEMBER} cat member.pem`);
  });

  test("are not widened to a group that has got the running member's number", async () => {
    using node = await joined();
    await dropPrivileges(node);
    await node.run(`${RENUMBER_GROUP}; chmod 600 ${KEYS}/member.pem`);
    assert.match(await node.run(`${node.join} 2>&1`), RESTART);
    assert.equal(await node.run(READ_AS_OTHER), '');
  });

  test('go back to the number of the running member while no group has it', async () => {
    using node = await joined();
    await dropPrivileges(node);
    const rights = await node.run(`stat -c %g ${KEYS}/member.pem`);
    await node.run(`groupmod -g 2300 ctdb-etcd; chgrp ctdb-etcd ${KEYS}/member.pem`);
    assert.match((await findings(node)).join('\n'), /member\.pem$/m);
    assert.match(await node.run(node.join), RESTART);
    assert.equal(await node.run(`stat -c %g ${KEYS}/member.pem`), rights);
  });

  test("of a directory follow the member's group to a new number, but do not lock the running member out", async () => {
    using node = await joined();
    await node.run(`chmod 700 ${KEYS}; ${node.join}; cp /run/ctdb-etcd.pid /run/saved`);
    await dropPrivileges(node);
    await node.run('groupmod -g 2300 ctdb-etcd');
    await assertWarned(node, /cannot enter/);
    const said = await node.run(`${node.join} 2>&1`);
    assert.match(said, /setfacl/);
    assert.doesNotMatch(said, RESTART);
    await node.run('cp /run/saved /run/ctdb-etcd.pid');
    await assertMended(node, /no access to \/etc\/ctdb-etcd$/);
  });

  test('stay with the running member if its old group cannot enter the directory', async () => {
    using node = await joined();
    await dropPrivileges(node);
    await node.run(`chmod 700 ${KEYS}; setfacl -m u:ctdb-etcd:x ${KEYS}; ${RENUMBER_GROUP}; ${node.join}`);
    await node.run(`setpriv --reuid=ctdb-etcd --regid=other --clear-groups cat ${KEYS}/member.pem`);
  });

  test('of a directory let the member only enter, and stay with a group that has no name here', async () => {
    using node = await joined();
    await node.run(`chmod 770 ${KEYS}; ${node.join}`);
    assert.equal(await modes(node, '.'), '710 root:ctdb-etcd\n');
    for (const choice of ['chmod 750 .', 'chmod 710 .; chgrp 10513 client.pem']) {
      assert.match(await node.run(`cd ${KEYS}; chgrp 10513 .; ${choice}; ${node.join} 2>&1`), /setfacl/);
      assert.equal(await node.run(`stat -c %g ${KEYS}`), '10513\n');
    }
  });

  test('of ca.pem stay while an ACL lets the member read it', async () => {
    using node = await joined();
    await node.run(`chmod 600 ${KEYS}/ca.pem; setfacl -m u:ctdb-etcd:r ${KEYS}/ca.pem`);
    assert.match(await node.run(node.join), /^Nothing to change/);
  });

  test('of moved data and of a moved log with two owners come back by one command', async () => {
    using node = await joined();
    await node.run(`${MOVE_DATA}; cd /var/lib; mv moved/member/wal wal; echo ETCD_WAL_DIR=/var/lib/wal >>${KEYS}/local.env
      chown -R 4242 moved; touch wal/{0.tmp,note}`);
    await node.run(/systemctl stop [^[\n]*/.exec(await node.run(`${node.join} 2>&1`))[0]);
    assert.equal(await node.run('cd /var/lib; find moved wal ! -user ctdb-etcd'), 'wal/note\n');
  });

  test("of moved data come back with a directory of the member's group, and with files of root among it", async () => {
    using node = await joined();
    await node.run(`${MOVE_DATA}; cd /var/lib/moved; ln -s . loop; chown -R ctdb-etcd: .; chown root . member/snap/db; chmod 770 .
      sed -i s/^ctdb-etcd:/other:/ /etc/passwd /etc/group`);
    await node.run(/systemctl stop [^[\n]*/.exec(await node.run(`${node.join} 2>&1`))[0]);
    await node.run(`cd /var/lib/moved; ${AS_MEMBER} touch new member/snap/db`);
  });

  test('of moved data get a command only if the member can write to the directory after it', async () => {
    using node = await joined();
    await node.run(MOVE_DATA);
    for (const [rights, hasCommand] of [
      ['chown 4242:0 .; chmod 700 .', true],
      ['chown ctdb-etcd:0 .; chmod 700 .', true],
      ['chown 0:4343 . member; chown 4242 member; chmod 770 .', true],
      ['chmod 1777 .', true],
      ['chown 0:4343 .; chmod 770 .', false],
      ['chmod 700 .; setfacl -m u:4242:rwx .', false],
      ['setfacl -b .; chgrp 4343 . member; chmod 750 .; setfacl -m u:4242:rwx .', false],
    ]) {
      await node.run(`cd /var/lib/moved; chown 0:0 .; chown -R 4242:0 member; ${rights}`);
      const said = await node.run(`${node.join} 2>&1`);
      if (hasCommand) {
        await node.run(/chown [^[\n]*(?= && systemctl start)/.exec(said)[0]);
        await node.run(`cd /var/lib/moved; ${AS_MEMBER} mktemp -p . && ${AS_MEMBER} mktemp -p member`);
      } else {
        assert.match(said, /write to \/var\/lib\/moved\b/);
        assert.doesNotMatch(said, RESTART);
      }
    }
  });

  test('of moved data behind a link are left to the site, without a command that stops the member', async () => {
    using node = await joined();
    await node.run(`${MOVE_DATA}; cd /var/lib; mv moved/member behind; ln -s ../behind moved/member`);
    const said = await node.run(`${node.join} 2>&1`);
    assert.match(said, /link \/var\/lib\/moved\/member /);
    assert.doesNotMatch(said, RESTART);
    await node.run('chown -hR ctdb-etcd: /var/lib/{moved,behind}');
    assert.deepEqual(await findings(node), []);
  });

  test("of a directory go neither to the users in the member's group, nor to the group after leave", async () => {
    using node = await joined();
    await node.run(`touch ${KEYS}/local.env; chmod 700 ${KEYS}; usermod -aG ctdb-etcd daemon`);
    assert.match(await node.run(`${node.join} 2>&1`), /setfacl/);
    assert.equal(await modes(node, '.'), '700 root:root\n');
    await node.run(`gpasswd -d daemon ctdb-etcd; ${node.join}; ctdb_etcd_lock leave --force`);
    assert.equal(await modes(node, '.'), '710 root:root\n');
  });

  test('of a new client.pem have no masked entries of a default ACL, which a later group would revive', async () => {
    using node = await joined(ROLES['without a member']);
    await node.run(
      `cd ${KEYS}; setfacl -d -m u:65534:r .; rm client.pem; ${node.join}; chmod 640 client.pem`,
    );
    assert.equal(await node.run(`cd ${KEYS}; ${AS_NOBODY} find ca.pem client.pem -readable`), 'ca.pem\n');
  });

  for (const isRenewed of [false, true])
    test(
      `of client.pem lose the masked entries that 1.11.0 has left, ${isRenewed ? 'in a renewal' : 'with the same bundle'}`,
      { skip: RELEASE_1_11.lacking },
      async () => {
        using site = await makeSite();
        await site.init(...ROLES['without a member']);
        const node = await site.addLoneNode();
        const oldJoin = node.join.replace('ctdb_etcd_lock', shellWord(await RELEASE_1_11.build()));
        await node.run(
          `setfacl -d -m u:65534:rx /etc; ${oldJoin}; getfacl ${KEYS}/client.pem | grep user:nobody`,
        );
        if (isRenewed) await site.init();
        await node.run(`${node.join}; cd ${KEYS}; chgrp users client.pem; chmod 640 client.pem`);
        assert.equal(await node.run(`cd ${KEYS}; ${AS_NOBODY} find ca.pem client.pem -readable`), 'ca.pem\n');
        assert.match(await node.run(node.join), /^Nothing to change/);
      },
    );

  test("of a first key, and of a new CA's, wait until the member's group is empty", async () => {
    using site = await makeSite();
    const node = await site.addLoneNode();
    await node.run('groupadd --system ctdb-etcd');
    for (let cluster = 1; cluster <= 2; cluster += 1) {
      await site.init(...ROLES['with CTDB and a member']);
      await node.run('gpasswd --members root,daemon ctdb-etcd');
      const said = await refusalOf(node);
      assert.equal(said.includes('stolen'), cluster === 2);
      await node.run(/gpasswd [^[\n]*/.exec(said)[0]);
      await node.run(
        `${node.join}; ! setpriv --reuid=daemon --regid=daemon --init-groups cat ${KEYS}/member.pem`,
      );
      await node.stopMember();
      await node.run(`rm -r /var/lib/ctdb-etcd ${site.directory}/*`);
    }
  });

  test("are renewed and restored with a warning while the member's group has another user", async () => {
    using node = await joined();
    await node.run('usermod -aG ctdb-etcd daemon');
    await assertWarned(node, /member\.pem.*"daemon"/);
    await node.renew();
    for (const first of ['true', `rm ${KEYS}/member.pem`])
      assert.match(
        await node.run(`${first}; ${node.join} 2>&1`),
        /(update|create) \S+member\.pem[^]*"daemon".* processes.*\[joined-at-risk\]/,
      );
    await node.run('gpasswd --members root ctdb-etcd; useradd -g ctdb-etcd mon');
    await assertWarned(node, /member\.pem.* users: "mon"/);
    await node.run('usermod -g users mon; groupadd -o -g $(id -g ctdb-etcd) -U mon twin');
    await assertWarned(node, /member\.pem.* users: "mon"/);
    await node.run(`gpasswd --members '' twin; echo "#old:x:4000:$(id -g ctdb-etcd)::/:" >>/etc/passwd`);
    assert.deepEqual(await findings(node), []);
  });

  test('of a first key wait if the new group gets a number that a user has kept', async () => {
    using site = await makeSite();
    await site.init(...ROLES['with CTDB and a member']);
    const node = await site.addLoneNode();
    await node.run('useradd --system --user-group gone; useradd -g gone mon; userdel gone; groupdel -f gone');
    const { status, stderr } = await node.try(node.join);
    assert.equal(status, 2);
    assert.match(stderr, /"mon".*\[join-rights]/s);
    await node.run(`test ! -e ${KEYS}/member.pem; usermod -g users mon; ${node.join}`);
    await node.untilServing();
    assert.deepEqual(await findings(node), []);
  });

  test('of a directory that the first member could not enter are refused, with a command that needs no user', async () => {
    using site = await makeSite();
    await site.init(...ROLES['with CTDB and a member']);
    const node = await site.addLoneNode();
    await node.run(`install -d -m 750 -g users ${KEYS}`);
    await node.run(/useradd [^[\n]*/.exec(await refusalOf(node))[0]);
    await node.run(`${node.join}; ${AS_MEMBER} cat ${KEYS}/member.pem; ! ${AS_NOBODY} cat ${KEYS}/ca.pem`);
    await node.untilServing();
    assert.deepEqual(await findings(node), []);
  });

  test('of a closed directory do not refuse the first member if join opens it, or cannot look', async () => {
    for (const group of ['root', 'users']) {
      using site = await makeSite();
      await site.init(...ROLES['with CTDB and a member']);
      const node = await site.addLoneNode();
      if (group === 'users') await standIn(node, 'setpriv', '[ $1 = --version ]');
      const said = await node.run(`install -d -m 750 -g ${group} ${KEYS}; ${node.join} 2>&1`);
      assert.equal(said.includes('[joined-at-risk]'), group === 'users', said);
    }
  });

  test('of many backups are judged by one journal, also if that has to be inferred', async () => {
    using node = await joined(ROLES['without a member']);
    const countReads = async (backups) => {
      await node.run(
        `cd ${KEYS}; rm -f journal.json; for n in $(seq ${backups}); do echo >client.pem.~$n~; done`,
      );
      const trace = await node.try('strace -f -e trace=openat -o /run/trace ctdb_etcd_lock check');
      assert.match(trace.stdout, new RegExp(`client\\.pem\\.~${backups}~`));
      return Number(await node.run('grep -c etcdctl.sh /run/trace'));
    };
    assert.equal(await countReads(2), await countReads(10));
  });

  for (const [way, rights] of Object.entries({
    'as the owner': 'chown ctdb-etcd:root member.pem; chmod 400 member.pem',
    'by an ACL': 'chown root:root member.pem; setfacl -m u:ctdb-etcd:r member.pem',
  }))
    test(`stay with a running member that reads its key ${way}, while its old group must not get it`, async () => {
      using node = await joined();
      await dropPrivileges(node);
      await node.run(`${RENUMBER_GROUP}; cd ${KEYS}; ${rights}`);
      await node.renew();
      await node.run(
        `${node.join}; setpriv --reuid=ctdb-etcd --regid=other --clear-groups cat ${KEYS}/member.pem`,
      );
      assert.equal(await node.run(READ_AS_OTHER), '');
      await assertWarned(node, /old number/);
    });

  test("are renewed although the lookup of the running member's old group fails", async () => {
    using node = await joined();
    await dropPrivileges(node);
    await node.run('groupmod -g 2300 ctdb-etcd');
    await standIn(node, 'getent', '[ "$2" = ctdb-etcd ] && exec /usr/bin/getent "$@"');
    await node.renew();
    assert.match(await node.run(node.join), /update \S+member\.pem/);
  });

  test("raise no warning for a site's copy of the journal, or for a group that the next start hands the key to", async () => {
    using node = await joined();
    await node.run(`cd ${KEYS}; install -m 644 journal.json journal.json.~1~; groupmod -g 2300 ctdb-etcd`);
    assert.deepEqual(await findings(node), []);
  });

  test("lose the member's entry in the ACL of the directory in leave", async () => {
    using node = await joined();
    await node.run(
      `touch ${KEYS}/local.env; setfacl -m u:ctdb-etcd:x,u:daemon:x ${KEYS}; ctdb_etcd_lock leave --force`,
    );
    assert.deepEqual((await node.run(`getfacl -p ${KEYS}`)).match(/^user:\w+/gm), ['user:daemon']);
  });

  test('are renewed although the lost user cannot be created', async () => {
    using node = await joined();
    await node.run('sed -i /^ctdb-etcd:/d /etc/passwd /etc/group');
    await standIn(node, 'useradd', 'exit 1');
    await node.renew();
    assert.match(await node.run(`${node.join} 2>&1`), /update \S+member\.pem[^]*Warning: .*useradd/);
  });
});
