// The recipes of docs/existing-etcd.md, run as they stand there.
import assert from 'node:assert/strict';
import { chmod, copyFile, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { sampleConfig } from '../../packaging/release/sample-config.ts';
import { runAdmin } from '../support/admin-command.ts';
import { joinFiles, replaceFile } from '../support/certificates.ts';
import { ETCD_RELEASES, EtcdCluster, etcdProgram } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { CERTIFY, enableAuthentication, MAKE_CERTIFICATES } from '../support/existing-etcd.ts';
import { HelperBase } from '../support/helper-base.ts';
import { renewedOnce, restartOneByOne, ROOT } from '../support/live-cluster.ts';
import { pageBlock, PAGES } from '../support/page-blocks.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';

const CERTIFICATES = `set -e\n${MAKE_CERTIFICATES.replaceAll('IP:192.0.2.1$i', 'IP:127.0.0.1')}`;
const USERS = pageBlock('sh users');
const EXPORTS = USERS.match(/^export .*/gm).join('\n');
const ROOT_PASSWORD = ROOT.user.split(':')[1];
const AS_ROOT = `export ETCDCTL_USER=root ETCDCTL_PASSWORD=${ROOT_PASSWORD}`;

/** An etcd with TLS, and a directory that is both the administrator's and /etc/ctdb. */
async function makeSite(release, clientCertAuth = false) {
  const directory = await temporaryDirectory('recipes');
  const at = (name) => join(directory, name);
  const env = { ...process.env, PATH: `${dirname(etcdProgram(release, 'etcdctl'))}:${process.env['PATH']}` };
  // Without -e, as in a terminal.
  const bash = (script) => runChecked('bash', ['-c', script], { cwd: directory, env });
  await bash(CERTIFICATES);
  await copyFile(at('ca.pem'), at('etcd-ca.pem'));
  await writeFile(at('root-password'), `${ROOT_PASSWORD}\n`);
  const tls = {
    caFile: at('ca.pem'),
    certFile: at('etcd1.pem'),
    keyFile: at('etcd1-key.pem'),
    clientCertAuth,
  };
  const etcd = await EtcdCluster.start({ release, members: 3, tls });
  /** Puts the addresses of the test in the place of the examples. */
  const here = (text) =>
    text
      .replaceAll(/etcd([123])\.example\.com(:2379)?/g, (_, i) => etcd.member(i - 1).endpoint)
      .replaceAll('/etc/ctdb/', `${directory}/`);
  const node = new HelperBase(directory, []);
  return {
    ...{ etcd, node, at },
    shell: (...lines) => bash(here([EXPORTS, ...lines].join('\n'))),
    configure: (text) =>
      writeFile(at('etcd'), `${here(text)}\naccept_warnings = version-bug, ${SLOWNESS_IDS.join()}\n`),
    /** The warnings and problems of `check`. */
    async complaints() {
      const { stdout } = await runAdmin(['check', '--json', '-c', at('etcd')]);
      return JSON.parse(stdout).results.filter(({ verdict }) => ['warning', 'problem'].includes(verdict));
    },
    async assertWell() {
      const { status, stdout, stderr } = await runAdmin(['check', '-c', at('etcd')]);
      assert.deepEqual([status, stderr], [0, ''], stdout);
      assert.match(stdout, /^ok +permission /m);
    },
    async [Symbol.asyncDispose]() {
      await node[Symbol.asyncDispose]();
      await etcd.stop();
    },
  };
}

for (const release of ETCD_RELEASES)
  for (const hasAuthentication of [false, true])
    test(`etcd ${release} ${hasAuthentication ? 'with' : 'without'} authentication gets a user and a role while it is in use`, async () => {
      await using site = await makeSite(release);
      const { etcd, node, at, shell, configure } = site;
      const [owner, other] = hasAuthentication ? [AS_ROOT, ROOT] : ['', {}];
      if (hasAuthentication) await shell(enableAuthentication());
      const login = hasAuthentication ? 'username = root\npassword_file = /etc/ctdb/root-password' : '';
      await configure(pageBlock('ini password').replace(/^username.*\npassword_file.*/m, login));
      let holder = await node.hold();
      const assertBothWork = async (client = other) => {
        await etcd.etcdctl(['put', '/other', 'x'], client);
        // The first renewal may have begun before the step.
        for (let count = 0; count < 2; count += 1) await renewedOnce(etcd, holder);
      };

      // etcdctl would take only the first word.
      await assert.rejects(shell('echo two words > ctdb-password', owner, USERS));
      await shell('rm ctdb-password', owner, USERS);
      const password = await readFile(at('ctdb-password'), 'utf8');
      assert.equal((await stat(at('ctdb-password'))).mode & 0o777, 0o600);
      await shell(owner, USERS);
      await assertBothWork();

      await copyFile(at('ctdb-password'), at('etcd-password'));
      await configure(pageBlock('ini password'));
      // What a handover does. test/package/pages.test.ts has the command, under CTDB.
      await holder.release();
      assert.equal((await holder.exited()).status, 0);
      holder = await node.hold();
      await assertBothWork();

      if (!hasAuthentication) await shell(enableAuthentication());
      await assert.rejects(etcd.etcdctl(['put', '/other', 'x']), /user name is empty/);

      await shell(AS_ROOT, USERS);
      assert.equal(await readFile(at('ctdb-password'), 'utf8'), password);
      // In another directory, a new file would pass for the password.
      const elsewhere = 'mkdir -p elsewhere; cp ca.pem elsewhere; cd elsewhere; echo other > root-password';
      await shell(elsewhere, AS_ROOT, USERS);
      await assert.rejects(shell(elsewhere, USERS), /user name is empty/);
      await assert.rejects(stat(at('elsewhere/ctdb-password')), { code: 'ENOENT' });
      await assert.rejects(shell(elsewhere, AS_ROOT, enableAuthentication()), /already exists/);
      await assertBothWork(ROOT);
      await site.assertWell();

      await shell('ETCDCTL_USER=root etcdctl auth disable < root-password');
      await assertBothWork({});
    });

test('with a client certificate in place of the password, check finds nothing', async () => {
  await using site = await makeSite(LATEST_RELEASE, true);
  const { at, shell } = site;
  await shell(CERTIFY, 'certify ctdb extendedKeyUsage=clientAuth');
  await copyFile(at('ctdb.pem'), at('etcd-client.pem'));
  await copyFile(at('ctdb-key.pem'), at('etcd-client-key.pem'));
  await chmod(at('etcd-client-key.pem'), 0o600);
  await shell('export ETCDCTL_CERT=ctdb.pem ETCDCTL_KEY=ctdb-key.pem', USERS, enableAuthentication());
  await site.configure(pageBlock('ini certificate'));
  await site.assertWell();
});

for (const release of ETCD_RELEASES)
  test(`etcd ${release} with a password gets a new CA: only the handover moves the lock, and another client works on`, async () => {
    await using site = await makeSite(release);
    const { etcd, node, at, shell } = site;
    await shell(USERS, enableAuthentication(), 'cp -p ctdb-password etcd-password; cp ca.pem old-ca.pem');
    await shell('mkdir new; cd new', CERTIFICATES.replace('etcd authority', 'new authority'));
    await site.configure(pageBlock('ini password'));
    let holder = await node.hold();
    // ca.pem is the file of the other client.
    const trust = async (file) => {
      for (const name of ['etcd-ca.pem', 'ca.pem']) await replaceFile(at(name), file);
    };
    const trustBoth = async () => {
      await trust(await joinFiles(at('both.pem'), [at('old-ca.pem'), at('new/ca.pem')]));
      // What a handover does.
      assert.equal((await holder.release()).status, 0);
      holder = await node.hold();
    };
    const actions = [
      [/`handover`/, trustBoth],
      [/`cert`/, () => shell('mv new/etcd1.pem new/etcd1-key.pem .')],
      // These members have no CA to drop. Their restart makes the holder verify the new certificates.
      [/#run-the-members/, () => restartInUse()],
      [/`ca_cert`/, () => trust(at('new/ca.pem'))],
    ];
    const assertBothWork = async (members = etcd.members) => {
      for (const { endpoint } of members)
        await etcd.etcdctl(['put', '/other', 'x'], { ...ROOT, endpoints: endpoint });
      for (let count = 0; count < 2; count += 1) await renewedOnce(etcd, holder);
    };
    const restartInUse = async () => {
      for (const member of etcd.members) {
        await restartOneByOne({ members: [member] });
        await assertBothWork([member]);
      }
    };
    const whileOtherWrites = async (act) => {
      let isOver = false;
      const put = () => etcd.etcdctl(['put', '/other', 'x'], ROOT);
      const write = async () => {
        // A request is lost if its member or the raft leader stops meanwhile. A refusal would last.
        while (!isOver) await put().catch(put).catch(put);
      };
      await Promise.all([act().finally(() => (isOver = true)), write()]);
    };

    // The steps are prose, so each is known by what it names, and they run in the page's order.
    const [, ...steps] = PAGES.get('existing-etcd.md')
      .split('**The CA**')[1]
      .split(/^ +\d\. /m);
    assert.equal(steps.length, actions.length);
    for (const step of steps) {
      const [, act] = actions.find(([names]) => names.test(step)) ?? assert.fail(step);
      await whileOtherWrites(act);
      await site.assertWell();
      await assertBothWork();
    }
    await node.contend();
    assert.equal((await holder.release()).status, 0);
    await trust(at('old-ca.pem'));
    await node.refuse('tls-authority');
  });

test('the printed grant for the lock R&D can be pasted, and gives away only its directory', async () => {
  await using site = await makeSite(LATEST_RELEASE);
  const { etcd, at, shell } = site;
  const user = 'r&d:secret';
  await etcd.etcdctl(['user', 'add', user]);
  await shell('etcdctl role add ROLE', enableAuthentication());
  await writeFile(at('etcd-password'), 'secret\n', { mode: 0o600 });
  await site.configure(pageBlock('ini password').replace('FILES', 'R&D').replace('= ctdb', '= r&d'));

  const { remedy } = (await site.complaints()).find(({ id }) => id === 'auth-permission');
  await shell('set -e', AS_ROOT, ...remedy.match(/etcdctl [^;]*/g));
  await site.assertWell();
  await site.node.hold();
  await assert.rejects(etcd.etcdctl(['put', '/_locks/_ctdb/RESEARCH/x', 'x'], { user }), /permission denied/);
});

for (const [what, text, getsExample] of [
  ["the package's file", sampleConfig(), true],
  ['a comment without a line end', '; hosts = a', true],
  ['settings', '# ours\n  hosts = a\n', false],
  ['a setting after a byte order mark', '\ufeffhosts = a\r\n', false],
])
  test(`the quick start keeps ${what}, and adds ${getsExample ? 'its settings once' : 'nothing'}`, async () => {
    const file = join(await temporaryDirectory('quick-start'), 'etcd');
    await writeFile(file, text, { mode: 0o600 });
    const block = pageBlock('sh install')
      .replaceAll(/^(dpkg|ctdb_etcd_lock) .*/gm, '')
      .replaceAll('/etc/ctdb/etcd', file);
    await runChecked('bash', ['-ec', block + block]);
    const now = await readFile(file, 'utf8');
    assert.deepEqual(
      [now.startsWith(text), now.split('\nhosts = etcd1').length - 1, (await stat(file)).mode & 0o777],
      [true, Number(getsExample), 0o600],
    );
  });
