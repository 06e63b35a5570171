// Rights that a site gives to the files of `join`, and what `join` makes of them. A sandbox and a booted node run these in turn.
// A `node` has `run`, the command `join`, and `renew` and `startOver`, which make the next bundle.
import assert from 'node:assert/strict';
import { AS_MEMBER, AS_NOBODY, KEYS } from './joined-node.ts';

/** The files with a private key that the user nobody, of the group nogroup, can read. */
const exposed = (node) =>
  node.run(`cd /; for path in $(grep -lR 'PRIVATE KEY' ${KEYS}/ 2>/dev/null); do
    if ${AS_NOBODY} test -r $path; then basename $path; fi; done | sort | xargs`);

const join = (node) => node.run(`${node.join} 2>&1`);

/** The identifiers and texts of what `check` says about the set-up. */
async function warnings(node) {
  const { results } = JSON.parse(await node.run('ctdb_etcd_lock check --json 2>/dev/null || true'));
  return results
    .flatMap(({ id, text }) => (/^(joined|setup|warn)-/.test(id) ? `${id} ${text}` : []))
    .join('\n');
}

async function assertSafe(node, readable = '') {
  assert.equal(await exposed(node), `${readable}\n`);
  await node.run(`${AS_MEMBER} cat ${KEYS}/ca.pem ${KEYS}/member.pem`);
  assert.equal(await warnings(node), '');
  assert.match(await join(node), /^Nothing to change/);
}

export const RIGHTS_CASES = {
  async 'the readers of the old keys do not get those of a new CA'(node) {
    for (const give of ['chgrp nogroup', 'setfacl -m u:65534:r', 'chown 65534']) {
      await node.run(`cd ${KEYS}; chmod 640 client.pem; ${give} client.pem member.pem`);
      assert.equal(await exposed(node), 'client.pem member.pem\n');
      assert.match(await warnings(node), /other users .*member\.pem/);
      await node.startOver();
      await join(node);
      await node.untilServing();
      await assertSafe(node);
    }
  },

  async "a closed directory opens to the member's group, and goes on hiding a copy of the bundle"(node) {
    await node.run(`install -m 644 ${node.bundle} ${KEYS}/copy; chmod 700 ${KEYS}`);
    assert.match(await warnings(node), /no access to \/etc\/ctdb-etcd$/);
    await join(node);
    assert.equal(await node.run(`stat -c '%a %G' ${KEYS}`), '710 ctdb-etcd\n');
    await assertSafe(node);
    await node.run(`rm ${KEYS}/copy; chmod 755 ${KEYS}`);
  },

  async 'any other closed directory stays as it is, and the printed command lets in only the member'(node) {
    for (const close of [
      `chgrp users ${KEYS}; chmod 750 ${KEYS}`,
      `setfacl -m u:65534:x ${KEYS}; chmod 700 ${KEYS}`,
      `setfacl -n -m u:65534:x,m::r ${KEYS}; chmod 740 ${KEYS}`,
      `chmod 700 ${KEYS}; mv ${KEYS} /etc/real; ln -s real ${KEYS}`,
    ]) {
      await node.run(`install -m 644 ${node.bundle} ${KEYS}/copy; ${close}`);
      const rights = await node.run(`getfacl -p ${KEYS}/`);
      assert.match(await warnings(node), /cannot enter/);
      const [command] = /setfacl [^[\n]*/.exec(await join(node));
      assert.equal(await node.run(`getfacl -p ${KEYS}/`), rights);
      await node.run(command);
      await assertSafe(node);
      await node.run(`rm ${KEYS}/copy; setfacl -b ${KEYS}; chgrp root ${KEYS}; chmod 755 ${KEYS}`);
    }
    await node.run(`rm ${KEYS}; mv /etc/real ${KEYS}`);
  },

  async 'the backup of a key to which the site has appended the CA is closed'(node) {
    await node.run(`cd ${KEYS}; cat ca.pem >>client.pem; chmod 644 client.pem`);
    assert.match(await warnings(node), /client\.pem$/);
    await join(node);
    await assertSafe(node);
  },

  async 'a new key does not inherit a default ACL, whichever install and setfacl there are'(node) {
    // Like that of uutils, it keeps the ACL.
    const install = `printf '#!/bin/sh\\nrm -f $3; : >$3; chmod 600 $3\\n' >/run/tools/install`;
    const noSetfacl = `printf '#!/bin/sh\\nexit 127\\n' >/run/tools/setfacl`;
    const joinWith = (tools) =>
      node.run(`rm -rf /run/tools; mkdir /run/tools; ${tools}; chmod +x /run/tools/*
        PATH=/run/tools:$PATH ${node.join} 2>&1 || true`);
    await node.run(`setfacl -d -m u:65534:r ${KEYS}`);
    for (const tools of [install, noSetfacl]) {
      await node.run(`rm ${KEYS}/member.pem`);
      await joinWith(tools);
      await assertSafe(node);
    }
    await node.run(`rm ${KEYS}/member.pem`);
    assert.match(await joinWith(`${install}; ${noSetfacl}`), /package acl.*\[setup-program\]/);
    assert.equal(await exposed(node), '\n');
    await node.run(`setfacl -k ${KEYS}; ${node.join}`);
  },

  async 'a backup that is read-only, or a link to nothing, does not keep the keys from being renewed'(node) {
    const backup = `${KEYS}/client.pem.~50~`;
    await node.run(`cd ${KEYS}; install -m 644 client.pem ${backup}; mount --bind -o ro ${backup} ${backup}
      ln -s nowhere member.pem.~50~`);
    await node.renew();
    const said = await join(node);
    assert.match(said, /update \S+client\.pem[^]*update \S+member\.pem[^]*close \S+member\.pem\.~51~/);
    assert.match(said, /^Warning: .*client\.pem\.~50~.*\[setup-file\]/m);
    assert.match(await warnings(node), /other users may read \S+client\.pem\.~50~$/);
    await node.run(`umount ${backup}; ${node.join}`);
    await assertSafe(node);
  },

  async "the printed chown takes only the member's moved data, and follows no link"(node) {
    await node.moveData('/var/lib/moved');
    await node.run(`cd /var/lib/moved; mkdir theirs; touch theirs/file /var/lib/outside
      ln -s /var/lib/outside link; ln -s /var/lib/outside member/link
      chown -R 4242 . /var/lib/outside; chown -R 4343 theirs; install -o 4242 /dev/null note.wal`);
    assert.match(await warnings(node), /\/var\/lib\/moved belongs to another user/);
    await node.run(/systemctl stop [^[\n]*/.exec(await join(node))[0]);
    assert.equal(
      await node.run('cd /var/lib; find moved outside ! -user ctdb-etcd | sort | xargs'),
      'moved/link moved/note.wal moved/theirs moved/theirs/file outside\n',
    );
    await node.untilServing();
    await assertSafe(node);
  },
};
