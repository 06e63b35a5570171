// The guard against an etcd that only this node reaches, with each way in which CTDB learns of its nodes.
import assert from 'node:assert/strict';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { DEFAULT_RELEASE, etcdProgram } from '../support/etcd-programs.ts';
import { run, spawnTied } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { CtdbCluster, HELPER } from './support/cluster.ts';
import { makeHub } from './support/hub.ts';

test('a standalone etcd on loopback is refused, wherever CTDB 4.22 has its nodes', async (t) => {
  await makeHub();
  await using ctdb = await CtdbCluster.boot({ release: 'trixie', nodes: 1 });
  const node = ctdb.node(0);
  const fileOf = (name) => join(node.plan.directory, 'etc', name);
  const inNetwork = [...node.entry('').slice(0, 2), '--net'];
  const [etcd, etcdctl] = ['etcd', 'etcdctl'].map((name) => etcdProgram(DEFAULT_RELEASE, name));
  const member = spawnTied('nsenter', [...inNetwork, etcd, '--data-dir', fileOf('data')], {
    stdio: 'ignore',
  });
  t.after(() => member.kill('SIGKILL'));
  await waitFor(
    'etcd answers',
    async () => (await run('nsenter', [...inNetwork, etcdctl, 'get', 'a'])).status === 0,
  );
  await node.run('ip', ['address', 'add', 'fd00::1/64', 'dev', 'eth0', 'nodad']);
  await writeFile(fileOf('etcd'), 'hosts = 127.0.0.1\nnetbios_name = FILES\n');
  await writeFile(fileOf('print'), '#!/bin/sh\ncat /etc/ctdb/list\n', { mode: 0o755 });
  await rm(fileOf('nodes'));
  const conf = await readFile(fileOf('ctdb.conf'), 'utf8');
  const two = `${node.plan.addresses[0]}\n192.0.2.1\n`;

  for (const [option, file, nodes, answer] of [
    ['nodes list = /etc/ctdb/list', 'list', two, '3'],
    ['nodes list = !/etc/ctdb/print', 'list', two, '3'],
    ['', 'nodes', 'FD00:0:0:0:0:0:0:1\nfd00::2\n', '3'],
    ['', 'nodes', 'fd00::1\n#fd00::2\n', '0'],
  ]) {
    await writeFile(fileOf('ctdb.conf'), conf.replace('[cluster]', `[cluster]\n${option}`));
    await writeFile(fileOf(file), nodes);
    const { stdout, stderr } = await node.run('bash', ['-c', `head -c 1 < <(exec ${HELPER}); true`]);
    assert.deepEqual(
      [stdout, stderr.includes('[etcd-local]')],
      [answer, answer === '3'],
      option + nodes + stderr,
    );
  }
});
