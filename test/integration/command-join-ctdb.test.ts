// What `join` does to the files of a CTDB node that has a history.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { before, describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { parseNodes } from '../../src/bundle/cluster.ts';
import { formatBundle, readBundle } from '../../src/bundle/format.ts';
import { runAdmin } from '../support/admin-command.ts';
import { makeSandbox } from '../support/join-sandbox.ts';
import { lacks } from '../support/namespaces.ts';
import { PREVIOUS } from '../support/previous-release.ts';
import { temporaryDirectory } from '../support/processes.ts';

let directory;
const join = (bundle) => `ctdb_etcd_lock join ${directory}/${bundle}.bundle`;

async function init(name, ...args) {
  const words = ['init', '--name', 'FILES', '--out', `${directory}/${name}`, ...args];
  const { status, stderr } = await runAdmin(words, { PATH: process.env.PATH });
  assert.equal(status, 0, stderr);
}

async function assertRefused(node, id, command) {
  const files = await node.files();
  const { status, stdout, stderr } = await node.try(command);
  assert.ok(status === 2 && stderr.includes(`[${id}]`), `${command}: ${stdout}${stderr}`);
  assert.equal(stdout, '');
  assert.equal(await node.files(), files);
}

// fs1 runs no member, which saves its start.
const PLAIN = ['fs1=10.0.0.1,ctdb-only', 'fs2=10.0.0.2', 'fs3=10.0.0.3,ctdb-only'];
const joinPlain = (name = 'plain') => join(`${name}/fs1`);
const idsIn = (text) => text.match(/(?<=\[)join-\w+/g) ?? [];

describe("join and CTDB's files", { skip: lacks('sandbox') }, () => {
  before(async () => {
    directory = await temporaryDirectory('bundles');
    await init('plain', ...PLAIN);
    await init('one', 'fs1=10.0.0.1');
  });

  test('what it cannot read is not taken for missing', async () => {
    using node = await makeSandbox('10.0.0.1');
    for (const name of ['nodes', 'ctdb.conf', 'etcd', 'ctdb.tunables']) {
      await assertRefused(node, 'setup-file', `ln -s /mnt/away/${name} /etc/ctdb; ${joinPlain()}`);
      await node.run(`test -L /etc/ctdb/${name}; rm /etc/ctdb/${name}`);
    }
    await assertRefused(node, 'setup-file', `ln -s /mnt/away /etc/ctdb-etcd; ${joinPlain()}`);
    await node.run('rm /etc/ctdb-etcd; echo 10.1.0.1 >/etc/ctdb/nodes');
    await assertRefused(node, 'join-nodes', `echo 'exit 1' >/run/ctdb-hook; ${joinPlain()}`);
    await assertRefused(node, 'setup-program', `echo 'kill -KILL $$' >/run/ctdb-hook; ${joinPlain()}`);
    await node.run(
      "rm /run/ctdb-hook /etc/ctdb/nodes; printf '[cluster]\\nnodes list = /mnt/n\\n' >/etc/ctdb/ctdb.conf",
    );
    await assertRefused(node, 'join-nodes', joinPlain());
  });

  test('keeps tuned settings unless a profile was given, and an ACL, and takes a debug script', async () => {
    using node = await makeSandbox('10.0.0.1');
    await node.run(`cd /etc/ctdb; printf 'KeepaliveLimit=12\nRecoveryDropAllIPs=60\n' >ctdb.tunables; echo 'lock_ttl = 30' >etcd
      printf '[cluster]\nleader timeout = 7\n[event]\ndebug script = hung.sh\n' >ctdb.conf; touch hung.sh
      chmod 640 etcd ctdb.conf; setfacl -m u:nobody:rw etcd; setfacl -d -m u:daemon:rw .`);
    const access = () => node.run('cd /etc/ctdb; getfacl etcd ctdb.conf');
    const tuned = () =>
      node.run("cd /etc/ctdb; grep -hE 'Limit|IPs|_ttl|timeout' ctdb.tunables etcd ctdb.conf");
    const [oldAccess, oldTuned] = [await access(), await tuned()];
    await node.run(joinPlain());
    assert.deepEqual([await access(), await tuned()], [oldAccess, oldTuned]);

    await node.run(`cp -a ${directory}/plain ${directory}/given`);
    await init('given', '--profile', 'default');
    await node.run(joinPlain('given'));
    assert.equal(
      await tuned(),
      'KeepaliveLimit=5\nRecoveryDropAllIPs=86400\nlock_ttl = 9\n\tleader timeout = 5\n',
    );

    // Each --profile counts once, also for the profile that the cluster has.
    const ttlAfter = async (...args) => {
      await node.run("sed -i 's/^lock_ttl.*/lock_ttl = 15/' /etc/ctdb/etcd");
      await init('given', ...args);
      await node.run(joinPlain('given'));
      return Number(/lock_ttl = (\d+)/.exec(await tuned())[1]);
    };
    assert.equal(await ttlAfter('--profile', 'fast'), 6);
    assert.equal(await ttlAfter(), 15);
    assert.equal(await ttlAfter('--profile', 'fast'), 6);
  });

  test("refuses a bundle from an outdated copy of init's directory, and its remedy works", async () => {
    using node = await makeSandbox('10.0.0.1');
    const retired = PLAIN.with(2, 'fs3=10.0.0.3,retired');
    const added = [...PLAIN, 'fs4=10.0.0.4,ctdb-only'];
    for (const list of [retired, added, PLAIN.with(2, 'fs3=10.0.0.3')]) {
      await node.run(`rm -rf /etc/ctdb-etcd /etc/ctdb/*; cd ${directory}; rm -rf latest copy
        cp -a plain latest; cp -a plain copy`);
      await init('latest', ...list);
      await node.run(joinPlain('latest'));
      await init('copy');
      await assertRefused(node, 'join-stale', joinPlain('copy'));
    }
    await node.run(`cp /etc/ctdb-etcd/cluster.json ${directory}/copy`);
    await init('copy');
    await node.run(joinPlain('copy'));
  });

  test('raises RecoveryDropAllIPs only while the node can fence', async () => {
    using node = await makeSandbox('10.0.0.1');
    const raises = async (script) => {
      const { status, stdout, stderr } = await node.try(
        `cd /etc/ctdb; rm -f *; ${script}; ${joinPlain()} --dry-run`,
      );
      assert.equal(status, 0, stderr);
      return stdout.includes('+ RecoveryDropAllIPs=86400');
    };
    assert.equal(await raises('true'), true);
    assert.equal(await raises('echo enablebans=0x0 >ctdb.tunables'), false);
    assert.equal(await raises("echo 'fence = no' >etcd"), false);
    await node.run(`rm /etc/ctdb/etcd; ${joinPlain()}; grep 86400 /etc/ctdb/ctdb.tunables
      ctdb-config get cluster 'cluster lock' >/run/reclock; echo 'EnableBans = 0' >/run/tunables`);
    assert.match(await node.run(joinPlain()), /- RecoveryDropAllIPs=86400\n[^]*restart ctdb/);
  });

  test('sets RerecoveryTimeout once, and not over the value of a site', async () => {
    using node = await makeSandbox('10.0.0.1');
    const after = (edit) =>
      node.run(
        `cd /etc/ctdb; ${edit}; ${joinPlain('chosen')} >/dev/null; sed -n /Rerecovery/p ctdb.tunables`,
      );
    await init('chosen', '--profile', 'fast', ...PLAIN);
    assert.equal(await after('true'), 'RerecoveryTimeout=2\n');
    assert.equal(await after('sed -i /Rerecovery/d ctdb.tunables'), '');
    await init('chosen', '--profile', 'fast');
    assert.equal(await after('echo RerecoveryTimeout=7 >>ctdb.tunables'), 'RerecoveryTimeout=7\n');
  });

  test('under Pacemaker it leaves ctdb.conf and the start to Pacemaker', async () => {
    using node = await makeSandbox('10.0.0.1');
    const conf = '# CTDB-RA: Auto-generated\n[cluster]\n\trecovery lock = /shared/lock\n';
    const { stdout, stderr } = await node.try(`printf '${conf}' >/etc/ctdb/ctdb.conf; ${joinPlain()}`);
    assert.match(stderr, /ctdb_recovery_lock.*--cluster-id.*\[join-migration\]/);
    assert.doesNotMatch(stdout, /systemctl|RecoveryDropAllIPs/);
    assert.equal(await node.run('cat /etc/ctdb/ctdb.conf'), conf);
  });

  test('no node changes its number: a retired one is a comment, and other numbers get a warning', async () => {
    using node = await makeSandbox('10.0.0.1');
    const nodes = () => node.run('cat /etc/ctdb/nodes');
    const bundle = await readBundle(`${directory}/plain/fs1.bundle`);
    const list = parseNodes([...PLAIN.slice(0, 2), 'fs3=10.0.0.3,retired', 'fs4=10.0.0.4,ctdb-only']);
    writeFileSync(
      `${directory}/later.bundle`,
      formatBundle({ ...bundle, cluster: { ...bundle.cluster, nodes: list } }),
    );
    const wanted = '10.0.0.1\n10.0.0.2\n#10.0.0.3\n10.0.0.4\n';
    assert.match(await node.run(`${join('later')} --dry-run`), /\+ #10.0.0.3\n +\+ 10.0.0.4\n/);

    const site = '# rack 1\n10.0.0.1\n10.0.0.2\n10.0.0.3\n';
    const { stderr } = await node.try(`printf '${site}' >/etc/ctdb/nodes; ${joinPlain()}`);
    assert.match(stderr, /1=10.0.0.1 .* 0=10.0.0.1 .*\/etc\/ctdb\/nodes.*\[join-nodes\]/);
    assert.equal(await nodes(), site);

    await node.run(`sed -i 1d /etc/ctdb/nodes`);
    const later = await node.try(join('later'));
    assert.deepEqual([later.status, idsIn(later.stderr)], [0, ['join-quorum']]); // no etcd runs
    assert.match(later.stdout, /ctdb reloadnodes/);
    assert.equal(await nodes(), wanted);

    await node.run(`printf '${site}' >/etc/ctdb/nodes; ${join('later')}`);
    assert.equal(await nodes(), site.replace('10.0.0.3', '#$&'));
  });

  test('a failed run prints its warnings and next steps, and so does the run that finishes it', async () => {
    using node = await makeSandbox('10.0.0.1');
    await node.run(`printf '[cluster]\ncluster lock = /shared/lock\n' >/etc/ctdb/ctdb.conf
      echo 'if [ $1 = daemon-reload ]; then rm /run/hook; exit 1; fi' >/run/hook`);
    for (const expected of [2, 0]) {
      const { status, stdout, stderr } = await node.try(joinPlain());
      assert.deepEqual([status, idsIn(stderr)], [expected, ['join-migration']]);
      assert.equal(stdout.match(/enable --now ctdb/g).length, 1);
    }
    assert.equal((await node.try(joinPlain())).stderr, '');
  });

  test(
    'the previous release and this one finish the failed run of the other',
    { skip: PREVIOUS.lacking },
    async () => {
      const joins = [joinPlain(), joinPlain().replace('ctdb_etcd_lock', shellWord(await PREVIOUS.build()))];
      for (const [first, second] of [joins, joins.toReversed()]) {
        using node = await makeSandbox('10.0.0.1');
        await node.run(`printf '[cluster]\ncluster lock = /shared/lock\n' >/etc/ctdb/ctdb.conf
        echo 'if [ $1 = daemon-reload ]; then rm /run/hook; exit 1; fi' >/run/hook; ! ${first}`);
        const { status, stdout, stderr } = await node.try(second);
        assert.deepEqual([status, idsIn(stderr)], [0, ['join-migration']]);
        assert.equal(stdout.match(/enable --now ctdb/g).length, 1);
      }
    },
  );

  test('while CTDB runs with another lock, --dry-run shows all steps, and --prepare tests etcd', async () => {
    using node = await makeSandbox('10.0.0.1');
    await node.run(
      `printf '[cluster]\ncluster lock = /shared/lock\n' >/etc/ctdb/ctdb.conf; echo /shared/lock >/run/reclock`,
    );
    const dry = await node.try(`${join('one/fs1')} --dry-run`);
    assert.match(dry.stdout, /start ctdb-etcd[^]*\+ cluster lock = !/);
    assert.deepEqual([dry.status, idsIn(dry.stderr)], [0, ['join-running', 'join-migration']]);

    const ctdbFiles = async () => (await node.files()).match(/.*(etc\/ctdb\/|ctdb\.service|handover).*/g);
    const untouched = await ctdbFiles();
    await node.run(`${join('one/fs1')} --prepare || ${join('one/fs1')} --prepare`); // a busy machine may start etcd late
    const blocked = await node.try(
      `iptables -A INPUT -p tcp --dport 2379 -j REJECT; ${join('one/fs1')} --prepare`,
    );
    assert.equal(blocked.status, 1);
    assert.match(blocked.stderr, /10.0.0.1:2379.*\[join-unready\]/);
    assert.deepEqual(await ctdbFiles(), untouched);

    const rest = await node.run(`iptables -F; rm /run/reclock; ${join('one/fs1')}`);
    assert.doesNotMatch(rest, /ctdb-etcd\.service|(create|update) \S+\.(pem|env)/);

    // The key of a holder shows a new node that others have numbered the nodes before.
    const late = await node.try(
      `. /etc/ctdb-etcd/etcdctl.sh; etcdctl put a b; rm /etc/ctdb/nodes /etc/ctdb-etcd/cluster.json; ${join('one/fs1')}`,
    );
    assert.match(late.stdout, /^Next: .*copy its \/etc\/ctdb\/nodes/m);
  });
});
