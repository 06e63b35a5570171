// The law of src/commands/join/repairs.ts, on drawn rights. The kernel is asked, as other users.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { makeSite } from '../support/join-network.ts';
import { AS_MEMBER, dropPrivileges, findings, KEYS } from '../support/joined-node.ts';
import { lacks } from '../support/namespaces.ts';
import { values } from '../support/properties.ts';

// 2100 is a group of the site, and 2200 the first number of the member's group.
const USERS = { alice: '2001:2001', monitor: '2002:2100', successor: '2003:2200', nobody: '65534:65534' };
const PUBLIC = /\/(ca\.pem|(etcd|bootstrap)\.env|etcdctl\.sh|cluster\.json)(\.~\d+~)?$/;
const FILES = ['client.pem', 'member.pem', 'ca.pem', 'journal.json', 'client.pem.~1~', 'member.pem.~1~'];
const COPIES = ['fs1.bundle', 'member.pem.bak'];

const rightsOf = (modes, right) =>
  fc.record({
    mode: fc.constantFrom(...modes),
    owner: fc.constantFrom('0', '0', '0', '2001', 'ctdb-etcd'),
    group: fc.constantFrom('0', '2001', '2100', '2200'),
    acl: fc.constantFrom(
      '',
      '',
      '',
      `u:2001:${right}`,
      `g:2100:${right}`,
      'u:2002:-',
      `u:ctdb-etcd:${right}`,
    ),
    // A chmod after the ACL masks its entries.
    isMasked: fc.boolean(),
    isLink: fc.constantFrom(false, false, false, true),
  });
const FILE_RIGHTS = rightsOf(['600', '640', '640', '644', '604', '440', '660', '040'], 'r');

const SITES = fc.record({
  files: fc.tuple(...[...FILES, ...COPIES].map(() => FILE_RIGHTS)),
  directory: rightsOf(['700', '700', '750', '710', '755', '755', '701', '740'], 'x'),
  defaultAcl: fc.constantFrom('', 'u:2001:r', 'g:2100:r,o::r'),
  // That of the directory to which the files' links lead.
  aside: fc.constantFrom('700', '755', '755'),
  hasAppendedCa: fc.boolean(),
  // Another group then has the member's first number.
  isRenumbered: fc.constantFrom(false, false, true),
  isRunningAsUser: fc.boolean(),
});

function setting(path, { mode, owner, group, acl, isMasked, isLink }, aside) {
  const chmod = `chmod ${mode} ${path}`;
  return [
    ...(isLink ? [`mv ${path} ${aside}`, `ln -s ${aside} ${path}`] : []),
    `chown ${owner}:${group} ${path}`,
    chmod,
    ...(acl === '' ? [] : [`setfacl -m ${acl} ${path}`, ...(isMasked ? [chmod] : [])]),
  ];
}

/** The commands that make a node such a site. A backup is never a link. */
const drifting = (site, bundle) =>
  [
    `cd ${KEYS}; cp ${bundle} fs1.bundle; cp member.pem member.pem.bak; mkdir -m ${site.aside} /etc/aside`,
    ...(site.hasAppendedCa ? ['cat ca.pem >>client.pem'] : []),
    ...[...FILES, ...COPIES].flatMap((name, index) => {
      const rights = site.files[index];
      return setting(name, { ...rights, isLink: rights.isLink && !name.endsWith('~') }, `/etc/aside/${name}`);
    }),
    ...(site.defaultAcl === '' ? [] : [`setfacl -d -m ${site.defaultAcl} . /etc/aside`]),
    'cd /',
    ...setting(KEYS, site.directory, '/etc/real'),
    ...(site.isRenumbered ? ['sed -i s/^ctdb-etcd:/other:/ /etc/group; groupadd -g 2300 ctdb-etcd'] : []),
  ].join('\n');

/** Lines of user and real path. */
async function readable(node) {
  const script = Object.entries(USERS).map(([name, ids]) => {
    const [uid, gid] = ids.split(':');
    const ask = `for path; do ! test -r $path || echo ${name} $path; done`;
    return `setpriv --reuid=${uid} --regid=${gid} --clear-groups sh -c '${ask}' sh $files`;
  });
  const lines = await node.run(`files=$(find ${KEYS} /etc/aside /etc/rea[l] -type f 2>/dev/null || true)
    ${script.join('\n')}`);
  return lines.split('\n').filter((line) => line !== '');
}

const KINDS = {
  'the same bundle': { count: 12, bundle: 'same' },
  'a renewal': { count: 12, bundle: 'renewed' },
  'a new CA': { count: 8, bundle: 'other' },
};

describe('nobody but the member can read more after join', { skip: lacks('sandbox'), concurrency: 2 }, () => {
  for (const [kind, { count, bundle }] of Object.entries(KINDS))
    test(`with ${kind}`, async () => {
      using cluster = await makeSite();
      using other = await makeSite();
      const init = (site) => site.init('fs1=10.0.0.1,etcd-only', 'fs2=10.0.0.2,ctdb-only');
      await Promise.all([cluster, other].map(init));
      const node = await cluster.addLoneNode();
      await node.run(`groupadd -g 2200 ctdb-etcd; groupadd -g 2100 monitoring; ${node.join}`);
      await init(cluster);
      await node.run(`${node.join}; cp ${cluster.directory}/fs1.bundle /run/same.bundle`);
      await init(cluster);
      await node.run(`cp ${cluster.directory}/fs1.bundle /run/renewed.bundle
        cp ${other.directory}/fs1.bundle /run/other.bundle
        mkdir /run/saved; cp -a ${KEYS} /etc/group /run/ctdb-etcd.pid /run/saved`);
      const isNewCa = bundle === 'other';

      const property = async (site) => {
        await node.run(`cd /; rm -rf ${KEYS} /etc/aside /etc/real; cp -a /run/saved/{ctdb-etcd,group} /etc`);
        if (isNewCa) await node.stopMember().then(() => node.run('rm -r /var/lib/ctdb-etcd'));
        else if (site.isRunningAsUser) await dropPrivileges(node);
        else await node.run('cp /run/saved/ctdb-etcd.pid /run');
        await node.run(drifting(site, '/run/same.bundle'));
        // Without a new number, that user is in the member's group.
        const ask = async () =>
          (await readable(node)).filter(
            (line) => !PUBLIC.test(line) && (site.isRenumbered || !line.startsWith('successor')),
          );
        const before = await ask();
        const gained = async () => (await ask()).filter((line) => !before.includes(line));
        const asRunning = AS_MEMBER.replace('regid=ctdb-etcd', site.isRenumbered ? 'regid=other' : '$&');
        const doesMemberRead = async () =>
          (await node.try(`${asRunning} cat ${KEYS}/member.pem`)).status === 0;
        const didMemberRead = !isNewCa && site.isRunningAsUser && (await doesMemberRead());
        const assertLawful = async () => {
          assert.deepEqual(await gained(), []);
          // The member that runs has the old number too.
          const isKept = (line) =>
            !isNewCa &&
            (/client\.pem$/.test(line) || (site.isRunningAsUser && /^successor .*member\.pem$/.test(line)));
          const open = (await ask()).filter((line) => !/(bundle|bak)$/.test(line) && !isKept(line));
          assert.deepEqual(open, []);
          if (didMemberRead) assert.ok(await doesMemberRead(), 'the running member has lost its key');
        };

        const join = `ctdb_etcd_lock join /run/${bundle}.bundle 2>&1`;
        // One closed directory can hide the next.
        for (let round = 0; ; round += 1) {
          const { status, stdout: said } = await node.try(join);
          // A new member that could not start is refused.
          if (isNewCa && said.includes('[join-rights]')) assert.deepEqual(await gained(), []);
          else {
            assert.equal(status, 0, said);
            await assertLawful();
          }
          // Of an ACL that keeps the member from ca.pem, join only warns.
          const [command] = /an ACL .*ca\.pem/.test(said)
            ? [`setfacl -b ${KEYS}/ca.pem`]
            : (/setfacl [^[\n]*/.exec(said) ?? []);
          if (command === undefined) break;
          assert.ok(round < 3, said);
          await node.run(command);
        }
        await node.run(`${AS_MEMBER} cat ${KEYS}/ca.pem; ${AS_MEMBER} test -e ${KEYS}/member.pem`);
        // Only so can that member go on reading a key which its old group must not get.
        const mayOwn = didMemberRead && site.isRenumbered;
        const [mode, , owner, group] = (await node.run(`ls -lL ${KEYS}/member.pem`)).split(' ');
        assert.match(mode, /^-rw-r-----\.?$/);
        assert.match(owner, mayOwn ? /^(root|ctdb-etcd)$/ : /^root$/);
        assert.match(group, site.isRunningAsUser && !isNewCa ? /^(ctdb-etcd|other)$/ : /^ctdb-etcd$/);
        const left = (await findings(node)).filter((one) => !one.includes('old number'));
        assert.deepEqual(left, []);
        // A later grant lets in nobody else, although it widens the mask.
        const readers = await ask();
        await node.run(`chgrp 2100 ${KEYS}/client.pem; chmod 640 ${KEYS}/client.pem`);
        const granted = (await ask()).filter((line) => !readers.includes(line));
        assert.deepEqual(
          granted.filter((line) => !line.startsWith('monitor ')),
          [],
        );
      };
      // Shrinking would take minutes.
      await fc.assert(fc.property(SITES, property), { ...values(count), endOnFailure: true });
    });
});
