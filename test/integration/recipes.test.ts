// The recipes for TLS and logins of docs/existing-etcd.md, run as they stand there.
import assert from 'node:assert/strict';
import { chmod, copyFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { runAdmin } from '../support/admin-command.ts';
import { EtcdCluster, etcdProgram } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { CERTIFY, MAKE_CERTIFICATES } from '../support/existing-etcd.ts';
import { pageBlock } from '../support/page-blocks.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';

let directory;
const clusters = [];

/** Puts the addresses of the test in the place of the examples. */
function here(text, cluster) {
  const endpoint = (index) => cluster?.member(index).endpoint ?? '';
  return text
    .replaceAll('IP:192.0.2.1$i', 'IP:127.0.0.1')
    .replaceAll(/https:\/\/etcd([123])\.example\.com:2379/g, (_, i) => `https://${endpoint(Number(i) - 1)}`)
    .replaceAll(/(?<=[ ,])etcd([123])\.example\.com(?=[,\n])/g, (_, i) => endpoint(Number(i) - 1))
    .replaceAll('/etc/ctdb/', `${directory}/`);
}

function shell(script) {
  const path = `${dirname(etcdProgram(LATEST_RELEASE, 'etcdctl'))}:${process.env['PATH'] ?? ''}`;
  return runChecked('bash', ['-euo', 'pipefail', '-c', script], {
    cwd: directory,
    env: { ...process.env, PATH: path },
  });
}

async function checkWith(config, cluster) {
  const file = join(directory, 'etcd');
  await writeFile(file, `${here(config, cluster)}\naccept_warnings = version-bug, ${SLOWNESS_IDS.join()}\n`);
  const { status, stdout, stderr } = await runAdmin(['check', '-c', file]);
  assert.equal(stderr, '');
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^ok +permission /m);
}

before(async () => (directory = await temporaryDirectory('recipes')));
after(async () => await Promise.all(clusters.map((cluster) => cluster.stop())));

test('the recipes make an etcd with TLS and logins on which check finds nothing', async () => {
  const [users, look] = [pageBlock('sh users'), pageBlock('sh look')];
  await shell(here(MAKE_CERTIFICATES));
  await copyFile(join(directory, 'ca.pem'), join(directory, 'etcd-ca.pem'));
  const [caFile, certFile, keyFile] = ['ca.pem', 'etcd1.pem', 'etcd1-key.pem'].map((name) =>
    join(directory, name),
  );
  const tls = { caFile: caFile ?? '', certFile: certFile ?? '', keyFile: keyFile ?? '' };
  const cluster = await EtcdCluster.start({ release: LATEST_RELEASE, members: 3, tls });
  clusters.push(cluster);

  await shell(here(`${users}\n${look}`, cluster));
  await copyFile(join(directory, 'ctdb-password'), join(directory, 'etcd-password'));
  await chmod(join(directory, 'etcd-password'), 0o600);
  await checkWith(pageBlock('ini password'), cluster);

  await shell(`${CERTIFY}\ncertify ctdb extendedKeyUsage=clientAuth`);
  await copyFile(join(directory, 'ctdb.pem'), join(directory, 'etcd-client.pem'));
  await copyFile(join(directory, 'ctdb-key.pem'), join(directory, 'etcd-client-key.pem'));
  await chmod(join(directory, 'etcd-client-key.pem'), 0o600);
  const strict = await EtcdCluster.start({
    release: LATEST_RELEASE,
    members: 3,
    tls: { ...tls, clientCertAuth: true },
  });
  clusters.push(strict);
  const asClient = `export ETCDCTL_CERT=ctdb.pem ETCDCTL_KEY=ctdb-key.pem\n`;
  await shell(here(`${asClient}${users}`, strict));
  await checkWith(pageBlock('ini certificate'), strict);
});
