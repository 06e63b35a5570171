// A new administrator's first day, with nothing but the package and the pages of docs/: etcd by the recipes, the package by
// the quick start, things broken one at a time and mended by the words of `check`, then CTDB.
import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { GUIDE_IDS } from '../support/failure-guide.ts';
import { enableAuthentication, MAKE_CERTIFICATES } from '../support/existing-etcd.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { waitFor } from '../support/wait.ts';
import { built, DEB } from './built.ts';
import { BREAKAGES } from './breakages.ts';
import { Site } from './site.ts';

const NODES = 3;

let site;
let node;
let hand;

/** A machine with other things to do can be slow now and then, which is not what is looked for here. */
const BUSY = ['connect-slow', 'renewal-slow', 'login-slow', 'net-silent', 'members-few'];

/** The problems and warnings of `check`, also that of a slow machine when it is the `expected` one. */
async function check(expected, on = node) {
  const { output } = await site.onNode(on, 'ctdb_etcd_lock check --json');
  // With authentication, the quick start allows `version-bug` for each etcd before 3.5.37.
  return JSON.parse(output).results.filter(
    ({ verdict, id }) =>
      (verdict === 'problem' || verdict === 'warning') &&
      (id === expected || ![...BUSY, 'version-bug'].includes(id)),
  );
}

void describe('a new administrator', () => {
  before(async () => {
    site = await Site.make();
  });
  after(() => site[Symbol.asyncDispose]());

  test('enables authentication on an etcd with TLS by the recipe', async () => {
    await site.admin(MAKE_CERTIFICATES);
    await site.startMembers();
    await site.admin(pageBlock('sh users'));
    await site.admin(`echo secret > root-password; ${enableAuthentication()}; touch auth-is-on`);
  });

  test('installs the package by the quick start, and check finds nothing', async () => {
    const [install, ...rest] = pageBlock('sh install').split('\n');
    site.root.copyIn(built(DEB));
    const { status, stderr } = await site.root.run('/bin/bash', '-c', `cd /tmp && ${install}`);
    assert.equal(status, 0, stderr);

    node = await site.bootNode(0, NODES);
    hand = { admin: (script) => site.admin(script), site, node };
    // systemd is not there to start CTDB with, and the lines for TLS and logins take the place of those without.
    const lines = rest
      .join('\n')
      .replace(/(?<=<<'CONFIG'\n)[\s\S]*?(?=^CONFIG$)/m, pageBlock('ini password'));
    const [configure = ''] = lines.split(/^ctdb_etcd_lock check.*$/m);
    const configured = await site.onNode(node, configure);
    assert.equal(configured.status, 0, configured.output);
    site.copy('ca.pem', node, '/etc/ctdb/etcd-ca.pem', 0o644);
    site.copy('ctdb-password', node, '/etc/ctdb/etcd-password', 0o600);

    const [unset] = await check();
    assert.equal(unset?.id, 'ctdb-unset');
    const [, line = ''] = /(cluster lock = .*)$/.exec(unset.remedy) ?? [];
    assert.match(
      line,
      /^cluster lock = !\/usr\/libexec\/ctdb\/ctdb_etcd_lock --directory \/_locks\/_ctdb\/FILES --cluster-id (0x)?[0-9a-f]+$/,
    );
    await site.onNode(node, `sed -i 's|# no cluster lock yet|${line}|' /etc/ctdb/ctdb.conf`);

    assert.deepEqual(await check(), []);
  });

  for (const { what, broken, by = 'node', steps, undo } of BREAKAGES) {
    test(`broken: ${what}; mended as printed`, async () => {
      assert.deepEqual(await check(), [], 'it was well before');
      if (typeof broken !== 'string') await broken(hand);
      else if (by === 'admin') await site.admin(broken);
      else assert.equal((await site.onNode(node, broken)).status, 0);
      for (const { id, mend } of steps) {
        const findings = await check(id);
        const finding = findings.find((one) => one.id === id);
        assert.ok(finding !== undefined, `${id} among ${JSON.stringify(findings)}`);
        assert.ok(GUIDE_IDS.includes(id), `the failure guide has no ${id}`);
        await mend(finding.remedy, hand);
      }
      await undo?.(hand);
      assert.deepEqual(await check(), []);
    });
  }

  test('is told about SELinux', async () => {
    // What the commands of an SELinux system would say; the kernel here has none.
    const { path } = site.root;
    mkdirSync(join(path, 'sys/fs/selinux'), { recursive: true });
    const script = (name, body) => {
      writeFileSync(join(path, 'usr/sbin', name), `#!/bin/sh\n${body}\n`);
      chmodSync(join(path, 'usr/sbin', name), 0o755);
    };
    const denial =
      'type=AVC msg=audit(1.2:3): avc:  denied  { name_connect } for  pid=1 comm="ctdb_etcd_lock" dest=2379';
    script('semodule', 'cat /run/modules');
    script('ausearch', `[ -e /run/denied ] && echo '${denial}'`);
    writeFileSync(join(path, 'sys/fs/selinux/enforce'), '1');
    await site.onNode(node, 'echo abrt >/run/modules; touch /run/denied');
    const findings = await check();
    assert.deepEqual(
      findings.map(({ id }) => id),
      ['selinux-policy', 'selinux-denied'],
    );
    assert.match(findings[1]?.text ?? '', /denied {2}\{ name_connect \}/);
    assert.match(findings[0].remedy, /ctdb-etcd-lock-selinux/);
    await site.onNode(node, 'echo ctdb_etcd_lock >>/run/modules');
    const [old] = await check();
    assert.equal(old.id, 'selinux-denied');
    assert.notEqual(old.remedy, findings[1].remedy);
    await site.onNode(node, 'rm /run/denied');
    const { output } = await site.onNode(node, 'ctdb_etcd_lock check');
    assert.match(output, /^ok +selinux /m);
    const nobody = 'setpriv --reuid=65534 --clear-groups ctdb_etcd_lock check -c /tmp/etcd';
    script('semodule', 'exit 1');
    await site.onNode(node, 'chmod 644 /etc/ctdb/etcd-ca.pem; echo "hosts = http://127.0.0.1:1" >/tmp/etcd');
    assert.match((await site.onNode(node, nobody)).output, /^note +selinux .*root/m);
    writeFileSync(join(path, 'sys/fs/selinux/enforce'), '0');
  });

  test('runs CTDB on it, sees who leads, and takes the lock away', async () => {
    const nodes = [node];
    for (let pnn = 1; pnn < NODES; pnn += 1) {
      const other = await site.bootNode(pnn, NODES);
      nodes.push(other);
      // What the quick start left on the first node is to be the same on all.
      for (const file of ['etcd', 'etcd-ca.pem', 'etcd-password', 'ctdb.conf']) {
        const from = join('node0/etc', file);
        site.copy(from, other, `/etc/ctdb/${file}`, file === 'etcd-password' ? 0o600 : 0o640);
      }
    }
    await Promise.all(nodes.map((one) => one.startCtdb()));
    const allOk = () =>
      site.allOk(nodes, async () =>
        /"agrees": ?true/.test((await site.onNode(node, 'ctdb_etcd_lock status --json 2>/dev/null')).output),
      );
    await allOk();
    const holder = async () => (await site.onNode(node, 'ctdb_etcd_lock status --json 2>/dev/null')).output;
    const takenIn = async () => {
      const found = JSON.parse(await holder());
      return found.holder?.create_revision ?? 0;
    };
    const first = await takenIn();
    for (const one of nodes) assert.deepEqual(await check(undefined, one), []);

    const released = await site.onNode(node, 'ctdb_etcd_lock release --force');
    assert.equal(released.status, 0, released.output);
    await waitFor('another take', async () => (await takenIn()) > first, { withinMs: 60_000, everyMs: 250 });
    await allOk();
    await Promise.all(nodes.map((one) => site.onNode(one, 'ctdb shutdown')));
    await waitFor(
      'the lock is free',
      async () => (await site.onNode(node, 'ctdb_etcd_lock status')).status === 1,
      { withinMs: 60_000, everyMs: 500 },
    );
  });
});
