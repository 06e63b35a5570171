// `check` and `status` on machines that `join` has set up, with a real member.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { before, describe, test } from 'node:test';
import { sampleConfig } from '../../packaging/release/sample-config.ts';
import { runAdmin } from '../support/admin-command.ts';
import { makeSandbox } from '../support/join-sandbox.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { SLOWNESS_IDS } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';
import { clockAhead } from './clock-ahead.ts';

let directory;

/** A machine with the package's sample that has joined as the first of these nodes. Only its own address leads anywhere. */
async function joined(name, ...nodes) {
  const init = ['init', '--name', 'FILES', '--out', `${directory}/${name}`, ...nodes];
  assert.equal((await runAdmin(init, { PATH: process.env.PATH })).status, 0);
  const node = await makeSandbox('10.0.0.1');
  writeFileSync(`${directory}/sample`, sampleConfig());
  await node.run(`install -m 640 ${directory}/sample /etc/ctdb/etcd`);
  await node.run(`ctdb_etcd_lock join ${directory}/${name}/${name}.bundle`);
  return node;
}

/** The warnings and problems. */
async function complaints(node, prefix = '') {
  const { results } = JSON.parse((await node.try(`${prefix} ctdb_etcd_lock check --json`)).stdout);
  return results.filter(
    ({ verdict, id }) => ['warning', 'problem'].includes(verdict) && !SLOWNESS_IDS.includes(id),
  );
}

const labels = (findings) => findings.map(({ verdict, id }) => `${verdict} ${id}`);

describe('after join', { skip: process.getuid() !== 0 && 'needs root' }, () => {
  before(async () => {
    directory = await temporaryDirectory('bundles');
  });

  test('an etcd-only machine is judged as a member, and its expired certificates name init and join', async () => {
    using node = await joined('vote', 'vote=10.0.0.1,etcd-only', 'fs1=10.0.0.2,ctdb-only');
    await waitFor(
      'status finds the lock free',
      async () => (await node.try('ctdb_etcd_lock status')).status === 1,
    );
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);

    const expired = await complaints(node, clockAhead('6 years'));
    assert.deepEqual(labels(expired), ['problem tls-ended', 'problem tls-expired']);
    for (const { remedy } of expired) assert.match(remedy, / init .* join /);

    await node.run('echo lock_ttl = soon >>/etc/ctdb/etcd');
    assert.match((await node.try('ctdb_etcd_lock check')).stdout, /lock_ttl is "soon"/);
    await node.run('rm /etc/ctdb/etcd');
    assert.deepEqual(labels(await complaints(node)), ['warning members-few']);

    await node.run('echo damaged >/etc/ctdb-etcd/cluster.json');
    assert.deepEqual(labels(await complaints(node)), ['problem setup-damaged']);
  });

  test('on a terminal of 80 columns, no command leaves a line for the terminal to break', async () => {
    using node = await makeSandbox('10.0.0.1');
    for (const command of [
      'init --name FILES --out /run/a-directory-for-the-bundles fs1=10.0.0.1 fs2=10.0.0.2',
      'join /run/a-directory-for-the-bundles/fs2.bundle',
      'join /run/a-directory-for-the-bundles/fs1.bundle',
      'status --directory nowhere',
      'status',
    ]) {
      const { stdout } = await node.try(
        `script -qc 'stty cols 80; NO_COLOR=1 ctdb_etcd_lock ${command}' /dev/null`,
      );
      assert.match(stdout, /^.{60,80}\r\n +\S/m);
      assert.doesNotMatch(stdout, /.{81}/);
    }
  });

  test('a member whose peers have not joined is said to wait for them, on port 2380 [real time]', async () => {
    using node = await joined('fs1', 'fs1=10.0.0.1', 'fs2=10.0.0.2', 'fs3=10.0.0.3');
    await waitFor(
      'the member listens',
      async () => (await node.try(': </dev/tcp/10.0.0.1/2379')).status === 0,
    );
    const [found, status] = await Promise.all([complaints(node), node.try('ctdb_etcd_lock status')]);
    const { text, remedy } = found.find(({ endpoint }) => endpoint === '10.0.0.1:2379');
    assert.match(`${text} ${remedy}`, /waits for its peers.*2380/);
    assert.match(status.stderr, /10\.0\.0\.1:2379: .*waits for its peers.*2380/);
  });
});
