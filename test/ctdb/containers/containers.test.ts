// What docs/containers.md says of containers, with podman and runc: two nodes of CTDB in containers on the network of this test.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { CHECKOUT } from '../../package/root.ts';
import { EtcdCluster } from '../../support/etcd-cluster.ts';
import { pageBlock } from '../../support/page-blocks.ts';
import { run, runChecked, spawnTied, temporaryDirectory } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';
import { OUR_BINARY } from '../support/node.ts';

const LIMIT_MS = 120_000;
const LOCK = '/_locks/_ctdb/FILES/';
// ctdbd notices the loss of a node after 5 s at most here, the lease ends after 9 s, and the machine is busy.
const TAKE_OVER = { withinMs: 60_000, everyMs: 200 };
// A machine that gives its processes less refuses podman's own limits.
const ULIMITS = ['--ulimit', 'nofile=1024:1024', '--ulimit', 'nproc=1000:1000'];

const [containerfile, exampleConf, command] = ['dockerfile', 'ini', 'sh'].map((kind) =>
  pageBlock(`${kind} container`),
);

/** What stands between `podman run` and the image. */
const optionsOf = (line) => line.match(/[^\s\\]+/g).slice(2, -1);

/** The nodes share one host, so each needs another name for its container and its volume. */
const named = (line, name) => line.replace(/(--name|--volume) ctdb/g, `$1 ${name}`);

const HELPER = '/usr/libexec/ctdb/ctdb_etcd_lock';

// Not port 445, of which the fence could guess. ctdbd's container does not have this file.
const SMB_CONF = `[global]
  clustering = yes
  smb ports = 4455
  map to guest = bad user
[data]
  path = /tmp
  guest ok = yes
`;

void describe('CTDB in containers, as docs/containers.md has it', () => {
  let folder;
  let etcd;
  const podman = (...args) => runChecked('podman', [...storage(), ...args], { limitMs: LIMIT_MS });
  const storage = () => [
    ...['--root', join(folder, 'storage'), '--runroot', join(folder, 'run')],
    ...['--runtime', 'runc', '--cgroup-manager', 'cgroupfs'],
  ];
  const removeAll = () => [...storage(), 'rm', '--all', '--force', '--time', '0'];
  const nodes = [1, 2].map((number) => ({ name: `ctdb${number}`, address: `127.0.1.${number}` }));
  const confOf = (name) => join(folder, `${name}.conf`);
  const startNode = (name) =>
    podman(
      ...['run', '--detach', ...ULIMITS, ...optionsOf(named(command, name))],
      ...['-v', `${confOf(name)}:/etc/ctdb/ctdb.conf:ro`, 'localhost/ctdb'],
    );

  before(async () => {
    folder = await temporaryDirectory('podman');
    // Containers would outlive an interrupted test. They go first, while their storage is still there.
    process.prependListener('exit', () => spawnSync('podman', removeAll()));
    etcd = await EtcdCluster.start();
    const root = join(CHECKOUT, '.cache/ctdb/bookworm');
    const tar = join(folder, 'root.tar');
    await runChecked('tar', ['-C', root, '-cf', tar, '.'], { limitMs: LIMIT_MS });
    await podman('import', '--quiet', tar, 'localhost/debian-with-ctdb');
    await copyFile(OUR_BINARY, join(folder, 'ctdb_etcd_lock'));
    await writeFile(join(folder, 'etcd'), `hosts = ${etcd.hosts}\nnetbios_name = FILES\n`);
    await writeFile(join(folder, 'nodes'), nodes.map(({ address }) => `${address}\n`).join(''));
    const ctdbConf = exampleConf.replace('CLUSTER_ID', `0x${await etcd.clusterId()}`);
    await writeFile(join(folder, 'ctdb.conf'), ctdbConf);
    // No registry is reachable here: the root that debootstrap made is the base with its packages.
    const offline = containerfile.replace(/^FROM .*\nRUN apt-get .*$/m, 'FROM localhost/debian-with-ctdb');
    await writeFile(join(folder, 'Containerfile'), offline);
    await podman('build', '--quiet', '--isolation', 'chroot', '--tag', 'localhost/ctdb', folder);
    for (const { name, address } of nodes) {
      // Two nodes on one host: each is told its address, which ctdbd finds by itself elsewhere.
      await writeFile(confOf(name), ctdbConf.replace('[legacy]', `    node address = ${address}\n[legacy]`));
      await startNode(name);
    }
  });
  after(async () => {
    await run('podman', removeAll(), { limitMs: LIMIT_MS });
    await run('podman', [...storage(), 'rmi', '--all', '--force'], { limitMs: LIMIT_MS });
    await etcd.stop();
  });

  /** The name of the container that holds the lock; undefined while nobody does. */
  const holder = async () => {
    const [key] = await etcd.keys(LOCK);
    if (key === undefined) return undefined;
    // Each container has its own address in its ctdb.conf. Once the holder is dead, its key stays until the lease has ended.
    const conf = `/proc/${JSON.parse(key.value).pid}/root/etc/ctdb/ctdb.conf`;
    const text = existsSync(conf) ? readFileSync(conf, 'utf8') : '';
    return nodes.find(({ address }) => text.includes(`node address = ${address}\n`))?.name;
  };

  test('one node holds the lock, and CTDB is healthy there', async () => {
    const name = await waitFor('a holder', holder, TAKE_OVER);
    const healthy = async () => (await podman('exec', name, 'ctdb', 'status')).includes('OK (THIS NODE)');
    await waitFor('the node is healthy', healthy, TAKE_OVER);
    const status = await podman('exec', name, HELPER, 'status');
    assert.match(status, /^State +held$/m);
  });

  test('a record in a persistent database outlasts the replacement of all containers', async () => {
    const untilHealthy = async () => {
      const areOk = () => podman('exec', 'ctdb1', 'ctdb', 'nodestatus', 'all').catch(() => false);
      await waitFor('all nodes are healthy', areOk, { withinMs: LIMIT_MS, everyMs: 1_000 });
    };
    await untilHealthy();
    await podman('exec', 'ctdb1', 'ctdb', 'attach', 'passdb.tdb', 'persistent');
    await podman('exec', 'ctdb1', 'ctdb', 'pstore', 'passdb.tdb', 'alice', 'kept');
    for (const { name } of nodes) {
      // The container can end before the command does.
      await run('podman', [...storage(), 'exec', name, 'ctdb', 'shutdown'], { limitMs: LIMIT_MS });
      await podman('wait', name);
      await podman('rm', '--volumes', name);
    }
    for (const { name } of nodes) await startNode(name);
    await untilHealthy();
    for (const { name } of nodes)
      assert.match(await podman('exec', name, 'ctdb', 'pfetch', 'passdb.tdb', 'alice'), /^kept/);
  });

  test('a frozen helper is killed by its watchdog, and the lock is held again', async () => {
    await waitFor('a holder', holder, TAKE_OVER);
    const [before] = await etcd.keys(LOCK);
    // The recipe shares the machine's process IDs, so this is the process itself, and no other helper of the machine.
    const { pid } = JSON.parse(before?.value ?? '{}');
    assert.ok(pid !== undefined && pid > 1, before?.value);
    process.kill(pid, 'SIGSTOP');
    const isNew = async () => {
      const [key] = await etcd.keys(LOCK);
      return key !== undefined && key.key !== before?.key;
    };
    await waitFor('another lease', isNew, TAKE_OVER);
  });

  test('when the container of the holder is killed, the other node takes the lock', async () => {
    const name = await waitFor('a holder', holder, TAKE_OVER);
    await podman('kill', '--signal', 'KILL', name);
    await waitFor('the other node', async () => ![undefined, name].includes(await holder()), TAKE_OVER);
  });

  const pods = [];
  afterEach(async () => {
    for (const name of pods.splice(0)) {
      // All processes end with the first. podman cannot remove a container that has left some in a shared namespace.
      await podman('kill', '--signal', 'KILL', name);
      await podman('wait', name);
      await podman('rm', '--force', '--depend', name);
    }
  });

  /** A node as cephadm and samba-operator run one: ctdbd and smbd in two containers that share processes and CTDB's files. */
  async function startPod(name, line) {
    const at = (path) => join(folder, name, path);
    await mkdir(at('run'), { recursive: true });
    const conf = readFileSync(join(folder, 'ctdb.conf'), 'utf8').replace('FILES', name.toUpperCase());
    const files = {
      'ctdb.conf': conf.replace('[legacy]', '    node address = 127.0.2.1\n[legacy]'),
      'peer.conf': conf.replace('[legacy]', '    node address = 127.0.2.2\n[legacy]'),
      nodes: '127.0.2.1\n127.0.2.2\n',
      etcd: `hosts = ${etcd.hosts}\n`,
      'smb.conf': SMB_CONF,
    };
    for (const [file, text] of Object.entries(files)) await writeFile(at(file), text);
    const volume = (path, target) => ['-v', `${at(path)}:${target}`];
    const shared = [...volume('run', '/run/ctdb'), '-v', `${name}-ctdb:/var/lib/ctdb`];
    const start = (options, ...args) =>
      podman('run', '--detach', ...ULIMITS, ...options, 'localhost/ctdb', ...args);
    const inPod = (words) => optionsOf(words.replace('--pid host', `--pid container:${name}`));
    const ctdb = (...args) =>
      run('podman', [...storage(), 'exec', `${name}-ctdb`, ...args], { limitMs: LIMIT_MS });

    await start(['--name', name, '--network', 'host', '--entrypoint', 'bash'], '-c', 'sleep infinity & wait');
    pods.push(name);
    const startCtdb = (role, more) =>
      start([
        ...inPod(named(line, `${name}-${role}`)),
        ...['nodes', 'etcd'].flatMap((file) => volume(file, `/etc/ctdb/${file}`)),
        ...volume(`${role}.conf`, '/etc/ctdb/ctdb.conf'),
        ...more,
      ]);
    await startCtdb('ctdb', volume('run', '/run/ctdb'));
    await startCtdb('peer', []); // the fence never stops the only node
    // If the peer is late, this node has started alone, and waits 44 s for that reason.
    const isHealthy = async () => (await ctdb('ctdb', 'nodestatus')).status === 0;
    await waitFor('CTDB is healthy', isHealthy, { withinMs: LIMIT_MS, everyMs: 1_000 });
    const smbd = `podman run --pid host --network host --cap-add SYS_ADMIN --name ${name}-smbd --entrypoint smbd IMAGE`;
    await start(
      [...inPod(smbd), ...shared, ...volume('smb.conf', '/etc/samba/smb.conf')],
      '--foreground',
      '--no-process-group',
    );
    await waitFor(
      'smbd listens',
      () => runChecked('ss', ['-Hltn', 'sport', ':4455']).then(Boolean),
      TAKE_OVER,
    );
    return {
      ctdb,
      log: async () => (await run('podman', [...storage(), 'logs', `${name}-ctdb`])).stderr,
      findings: async () => JSON.parse((await ctdb(HELPER, 'check', '--json')).stdout).results,
      metric: async () =>
        /^ctdb_etcd_lock_fence_blind (\d)/m.exec((await ctdb(HELPER, 'status', '--openmetrics')).stdout)?.[1],
    };
  }

  test('with smbd in a second container, the fence ends its sessions', async () => {
    const { ctdb, findings, log, metric } = await startPod('sighted', command);
    const ids = (await findings()).map(({ id }) => id);
    assert.deepEqual(
      ids.filter((id) => /^fence-(ok|blind|unknown|outdated)/.test(id)),
      ['fence-ok'],
    );

    const connect = [
      'exec',
      '--interactive',
      'sighted-smbd',
      'smbclient',
      '//127.0.0.1/data',
      '-p',
      '4455',
      '-U%',
    ];
    using client = spawnTied('podman', [...storage(), ...connect], { stdio: 'pipe' });
    const sessions = async () =>
      JSON.parse(await podman('exec', 'sighted-smbd', 'smbstatus', '--json')).tcons;
    const { server_id } = await waitFor(
      'a session',
      async () => Object.values(await sessions())[0],
      TAKE_OVER,
    );
    assert.equal(client.exitCode, null);
    await ctdb('ctdb', 'stop');
    const isGone = async () => (await ctdb('test', '-e', `/proc/${server_id.pid}`)).status === 1;
    await waitFor('the session is gone', isGone, TAKE_OVER);
    assert.match(await log(), /\[fence-inactive]/);
    assert.equal(await metric(), '0');
  });

  test('without SYS_PTRACE, check, the plugin, the metric and the log say that the fence is blind', async () => {
    const { ctdb, findings, log, metric } = await startPod(
      'blind',
      command.replace('--cap-add SYS_PTRACE', ''),
    );
    const found = (await findings()).filter(({ id }) => id === 'fence-blind');
    assert.deepEqual(
      found.map(({ verdict }) => verdict),
      ['warning'],
    );
    assert.match(JSON.stringify(found), /SYS_PTRACE/);
    assert.match(
      (await ctdb(HELPER, 'check', '--plugin', '--timeout', '50')).stdout,
      /WARNING.*\[fence-blind]/,
    );
    await waitFor('the metric says so', async () => (await metric()) === '1', {
      withinMs: 90_000,
      everyMs: 1_000,
    });
    assert.equal((await log()).match(/\[fence-blind]/g).length, 1);
  });
});
