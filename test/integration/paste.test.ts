// Whole lines from a terminal of 80 columns, pasted as a triple click selects them. The fault has to be gone afterwards.
import assert from 'node:assert/strict';
import { readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { runAdmin, runOnTerminal } from '../support/admin-command.ts';
import { Authority } from '../support/certificates.ts';
import { EtcdCluster, etcdProgram } from '../support/etcd-cluster.ts';
import { HelperBase } from '../support/helper-base.ts';
import { makeSandbox } from '../support/join-sandbox.ts';
import { addLogins, ROOT } from '../support/live-cluster.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { lacks } from '../support/namespaces.ts';
import { PREVIOUS, RELEASE_1_10_1 } from '../support/previous-release.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';

// A lock string knows no quotes, and the path of the checkout can have a space.
const HELPER = join(await temporaryDirectory('helper'), 'ctdb_etcd_lock');
await symlink(helperProgram(), HELPER);

/** The lines of a screen that begin with `start`, whole and with their indentation. */
function linesIn(shown, start) {
  const lines = shown.split('\r\n').filter((line) => line.trimStart().startsWith(start));
  assert.notEqual(lines.length, 0, shown);
  return lines;
}

/** What `check` offers for pasting while it reports `id`. */
async function offered(node, id, start) {
  const { shown } = await runOnTerminal(['check'], node.environment, '', 80);
  assert.ok(shown.includes(`[${id}]`), shown);
  return linesIn(shown, start);
}

async function idsOf(node) {
  const { stdout } = await runAdmin(['check', '--json'], node.environment);
  return JSON.parse(stdout).results.map(({ id }) => id);
}

async function assertGone(node, id, okId) {
  const ids = await idsOf(node);
  assert.deepEqual([ids.includes(id), ids.includes(okId)], [false, true], ids.join());
}

void describe('the lock string', () => {
  const etcd = EtcdCluster.forSuite();

  for (const [id, before, start, lineOf] of [
    ['ctdb-identity', '[cluster]\n', 'cluster lock', (line) => line],
    ['ctdb-identity', '# CTDB-RA: Auto-generated\n[cluster]\n', '!/', (line) => `cluster lock = ${line}`],
  ])
    test(`that begins with "${start}" ends ${id}, and a helper takes the lock with it`, async () => {
      await using node = await HelperBase.make({ hosts: etcd.hosts, netbios_name: 'FILES' });
      const conf = join(node.base, 'ctdb.conf');
      await writeFile(conf, `${before}cluster lock = !${HELPER}\n`);
      const [line] = await offered(node, id, start);
      await writeFile(conf, `${before}${lineOf(line)}\n`);
      await assertGone(node, id, 'ctdb-ok');
      await node.hold({ args: line.split(HELPER)[1].trim().split(' ') });
    });
});

test('release takes away the lock that was checked, and not that of CTDB', async () => {
  await using etcd = await EtcdCluster.start();
  await using node = await HelperBase.make({ hosts: etcd.hosts, netbios_name: 'FILES' });
  await node.hold();
  const other = join(node.base, 'other file');
  await writeFile(other, `hosts = ${etcd.hosts}\nnetbios_name = OTHER\n`);
  const [, lease] = /lease (\w+)/.exec(await etcd.etcdctl(['lease', 'grant', '300']));
  await etcd.etcdctl(['put', `--lease=${lease}`, `/_locks/_ctdb/OTHER/${lease}`, 'x']);
  const { shown } = await runOnTerminal(['check', '-c', other], node.environment, '', 80);
  const [line] = linesIn(shown, 'ctdb_etcd_lock release');
  const env = { ...node.environment, PATH: `${dirname(HELPER)}:${node.environment.PATH}` };
  await runChecked('bash', ['-c', `${line} --force`], { env });
  assert.deepEqual(
    (await etcd.keys('/_locks/')).map(({ key }) => dirname(key)),
    ['/_locks/_ctdb/FILES'],
  );
});

void describe('with TLS', () => {
  let authority;
  const etcd = EtcdCluster.forSuite(async () => {
    authority = await Authority.make(await temporaryDirectory('paste'), 'ca');
    return { tls: { caFile: authority.certFile, ...(await authority.issue()), clientCertAuth: true } };
  });

  async function makeNode(commonName, settings) {
    const { certFile: cert, keyFile: key } = await authority.issue({ commonName });
    const tls = { protocol: 'https', ca_cert: authority.certFile, cert, key };
    return HelperBase.make({ hosts: etcd.hosts, ...tls, ...settings });
  }

  for (const [format, encode] of [
    ['base64', btoa],
    ['UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ])
    test(`one file in ${format} for ca_cert, cert and key is converted, and only its owner can read the result`, async () => {
      await using node = await HelperBase.make({});
      const use = (path) => {
        const tls = { protocol: 'https', ca_cert: path, cert: path, key: path };
        return node.configure({ hosts: etcd.hosts, netbios_name: 'FILES', ...tls });
      };
      const { certFile, keyFile } = await authority.issue();
      const parts = await Promise.all([certFile, authority.certFile, keyFile].map((one) => readFile(one)));
      const path = join(node.base, "Ann's\u00a0key, and more");
      // With this, the umask does not count.
      await runChecked('setfacl', ['--default', '--modify', 'u:nobody:r,o::r', node.base]);
      await writeFile(path, encode(parts.join('')), { mode: 0o600 });
      await use(path);
      const [line] = await offered(node, 'tls-format', '(umask');
      await runChecked('bash', ['-ec', `umask 022\n${line}`], { env: { ...process.env, LC_ALL: 'C.UTF-8' } });
      assert.equal((await stat(`${path}.pem`)).mode & 0o777, 0o600);
      await use(`${path}.pem`);
      await assertGone(node, 'tls-format', 'permission-ok');
    });

  test('the grants end auth-permission and auth-cn, and give away only the directory of the lock', async () => {
    const root = { ...ROOT, ...(await authority.issue({ commonName: 'root' })) };
    await addLogins(etcd, root);
    await etcd.etcdctl(['user', 'add', 'r&d:secret'], root);
    const env = { PATH: `${dirname(etcdProgram(etcd.release, 'etcdctl'))}:${process.env.PATH}` };
    const asRoot = `etcdctl() { command etcdctl ${etcd.etcdctlArguments(root).map(shellWord).join(' ')} "$@"; }`;
    for (const [id, name, login] of [
      ['auth-permission', 'R&D', { username: 'r&d', password: 'secret' }],
      ['auth-cn', 'FILES', {}],
    ]) {
      await using node = await makeNode('fs 1', { netbios_name: name, ...login });
      const lines = await offered(node, id, 'etcdctl');
      // The one word that `check` cannot know.
      await etcd.etcdctl(['role', 'add', 'ROLE'], root);
      await runChecked('bash', ['-ec', [asRoot, ...lines].join('\n')], { env });
      await assertGone(node, id, 'permission-ok');
      await node.hold();
      const { perm } = JSON.parse(await etcd.etcdctl(['role', 'get', 'ROLE', '--write-out=json'], root));
      assert.deepEqual(
        perm.map(({ key }) => atob(key)),
        [`/_locks/_ctdb/${name}/`],
      );
      await etcd.etcdctl(['role', 'delete', 'ROLE'], root);
    }
  });
});

test('the list in init-changed is one that init takes', async () => {
  const out = await temporaryDirectory('paste');
  const nodes = [1, 2, 3, 4, 5].map((i) => `fileserver-${i}=10.0.0.${i}`);
  const env = { PATH: process.env.PATH };
  await runAdmin(['init', '--name', 'FILES', '--out', out, ...nodes], env);
  const { shown } = await runOnTerminal(['init', '--out', out, ...nodes.slice(1)], env, '', 80);
  const [list] = linesIn(shown, nodes[0]);
  await runChecked('bash', ['-c', `"$0" init --out "$1" ${list}`, helperProgram(), out]);
});

void describe('join', { skip: lacks('mount', 'net', 'pid') }, () => {
  const onTerminal = (command) => `script -qec 'stty cols 80; NO_COLOR=1 ${command}' /dev/null`;
  const INIT = 'ctdb_etcd_lock init --name FILES --out /run/keys fs1=10.0.0.1';
  const JOIN = 'ctdb_etcd_lock join /run/keys/fs1.bundle';

  test('is the next line of init, and its own next line is the command that starts CTDB', async () => {
    using node = await makeSandbox('10.0.0.1');
    const [next] = linesIn(await node.run(onTerminal(INIT)), 'ctdb_etcd_lock');
    const shown = await node.run(`cd /run/keys; ${onTerminal(next.replace('NODE', 'fs1'))}`);
    assert.deepEqual(
      linesIn(shown, 'systemctl').map((line) => line.trim()),
      ['systemctl enable --now ctdb'],
    );
  });

  for (const [name, writer, reader] of [
    ['', undefined, undefined],
    [', also to that of the previous release', undefined, PREVIOUS],
    [', also if it was that of 1.10.1', RELEASE_1_10_1, undefined],
  ])
    test(
      `that was interrupted leaves its next steps to the next run${name}`,
      { skip: (writer ?? reader)?.lacking },
      async () => {
        const joinBy = async (release) =>
          release ? JOIN.replace('ctdb_etcd_lock', shellWord(await release.build())) : JOIN;
        const first = await joinBy(writer);
        using node = await makeSandbox('10.0.0.1');
        await node.run(`${INIT}; ${first}; ctdb_etcd_lock init --out /run/keys --profile fast
      sed -n 's/.*cluster lock = //p' /etc/ctdb/ctdb.conf >/run/reclock
      echo '[ $1 != daemon-reload ] || exit 1' >/run/hook; ${first} && exit 1; rm /run/hook`);
        // A step of 1.10.1 is one string, so its command gets no line of its own.
        const step = writer ? /^Next: systemctl restart ctdb,/m : /^ +systemctl restart ctdb\r$/m;
        assert.match(await node.run(onTerminal(await joinBy(reader))), step);
      },
    );
});
