import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { inOwnMounts, inPidNamespace, mayChroot } from '../support/namespaces.ts';
import { runChecked } from '../support/processes.ts';
import { assertWithin, AT_ONCE_MS, RELEASE_MS } from '../support/real-time.ts';
import { TcpProxy } from '../support/tcp-proxy.ts';

const INSTALLED = '/usr/libexec/ctdb/ctdb_etcd_lock';

/** Copies a program and its libraries below `root`. */
async function installProgram(program, root, as) {
  const install = (from, to) => {
    mkdirSync(dirname(join(root, to)), { recursive: true });
    copyFileSync(from, join(root, to));
  };
  install(program, as);
  const libraries = (await runChecked('ldd', [program])).matchAll(/(?:=> )?(\/\S+) \(0x/g);
  for (const [, library] of libraries) if (library !== undefined) install(library, library);
}

/** A root directory with the helper, its libraries, and its configuration in the default place. */
async function bareRoot(bench) {
  const root = join(bench.base, 'root');
  await installProgram(helperProgram(), root, INSTALLED);
  mkdirSync(join(root, 'etc/ctdb'), { recursive: true });
  copyFileSync(bench.configFile, join(root, 'etc/ctdb/etcd'));
  return root;
}

/** The TCP ports on which a process listens. */
function listeningPorts(pid) {
  const inodes = new Set(
    readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
      try {
        return /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/${pid}/fd/${fd}`))?.[1] ?? [];
      } catch {
        return [];
      }
    }),
  );
  return ['tcp', 'tcp6'].flatMap((table) =>
    readFileSync(`/proc/${pid}/net/${table}`, 'latin1')
      .split('\n')
      .slice(1)
      .map((line) => line.trim().split(/\s+/))
      // Fields: sl, local_address, rem_address, st (0A is LISTEN), …, the tenth is the inode.
      .filter((fields) => fields[3] === '0A' && inodes.has(fields[9] ?? ''))
      .map((fields) => Number.parseInt(fields[1]?.split(':')[1] ?? '', 16)),
  );
}

void describe('whatever CTDB’s environment is', () => {
  const cluster = EtcdCluster.forSuite();

  test('the variables of the runtime and of libraries change nothing', async () => {
    const env = {
      NODE_OPTIONS: '--bad-option --require=/nonexistent.js --inspect=127.0.0.1:0',
      NODE_EXTRA_CA_CERTS: '/nonexistent/ca.pem',
      NODE_USE_SYSTEM_CA: '1',
      NODE_DEBUG_NATIVE: 'HTTP2,SPAWNSYNC,TLS',
      NODE_ICU_DATA: '/nonexistent',
      NODE_PENDING_DEPRECATION: '1',
      NODE_TLS_REJECT_UNAUTHORIZED: '0',
      NODE_CHANNEL_FD: '1',
      GRPC_VERBOSITY: 'DEBUG',
      GRPC_TRACE: 'all',
      GRPC_NODE_VERBOSITY: 'DEBUG',
      GRPC_NODE_TRACE: 'all',
      HOME: '/nonexistent',
      TMPDIR: '/nonexistent',
      UV_THREADPOOL_SIZE: '1024',
      OPENSSL_CONF: '/nonexistent/openssl.cnf',
      SSL_CERT_FILE: '/nonexistent/ca.pem',
      PKG_EXECPATH: 'PKG_INVOKE_NODEJS',
      PKG_NATIVE_CACHE_PATH: '/nonexistent',
      LANG: 'xx_YY',
      LC_ALL: 'xx_YY',
      TZ: 'Nowhere/Land',
    };
    await using bench = await LockBench.make(cluster);
    const place = join(bench.base, 'place');
    mkdirSync(place);
    // The second is itself a reason for a warning.
    const files = { NODE_REDIRECT_WARNINGS: join(place, 'warnings'), NODE_DEBUG: 'http2' };
    const holder = await bench.hold({ env: { ...env, ...files } });
    assert.deepEqual(listeningPorts(holder.pid), []);
    assert.equal((await holder.release()).status, 0);
    assert.deepEqual(readdirSync(place), []);
    assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);
    assert.deepEqual(await bench.leftovers(), []);
  });

  for (const scheme of ['http://', 'socks4://', ''])
    test(`NODE_USE_ENV_PROXY and a proxy with ${scheme || 'no scheme'} have no effect`, async () => {
      await using proxy = await TcpProxy.start(cluster.hosts);
      await using bench = await LockBench.make(cluster);
      const names = ['http_proxy', 'https_proxy', 'grpc_proxy', 'HTTP_PROXY', 'HTTPS_PROXY', 'ALL_PROXY'];
      const env = Object.fromEntries(names.map((name) => [name, scheme + proxy.endpoint]));
      const holder = await bench.hold({ env: { ...env, NODE_USE_ENV_PROXY: '1' } });
      assert.equal((await holder.release()).status, 0);
      assert.deepEqual([holder.bytes, holder.stderr, proxy.accepted], ['0', '', 0]);
    });

  for (const [what, text] of [
    ['an unset variable', 'name = $ENV::NOT_SET\n'],
    ['FIPS', 'nodejs_conf = n\n[n]\nalg_section = a\n[a]\ndefault_properties = fips=yes\n'],
  ])
    test(`an openssl.cnf with ${what} has no effect`, async () => {
      await using bench = await LockBench.make(cluster);
      const path = join(bench.base, 'openssl.cnf');
      writeFileSync(path, text);
      const holder = await bench.hold({ env: { OPENSSL_CONF: path } });
      assert.equal((await holder.release()).status, 0);
      assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);
    });

  // What the runtime does before the helper can start again without these variables; docs/reference/security.md names them.
  test('NODE_DEBUG_NATIVE=MKSNAPSHOT writes lines into the log, and the lock is taken', async () => {
    await using bench = await LockBench.make(cluster);
    const holder = await bench.hold({ env: { NODE_DEBUG_NATIVE: 'MKSNAPSHOT' } });
    assert.equal((await holder.release()).status, 0);
    assert.equal(holder.bytes, '0');
    // Once: the second start is without the variable.
    assert.equal(holder.stderr.match(/^deserializing IsolateDataSerializeInfo/gm)?.length, 1);
    assert.ok(holder.stderr.length < 50_000, `${holder.stderr.length} bytes`);
  });

  const neverAnswered = {
    NODE_REPL_EXTERNAL_MODULE: {
      env: { NODE_REPL_EXTERNAL_MODULE: 'x' },
      says: /NODE_REPL_EXTERNAL_MODULE can't be used/,
    },
    'NODE_CHANNEL_FD that is no number': { env: { NODE_CHANNEL_FD: 'x' }, says: /ERR_INTERNAL_ASSERTION/ },
  };
  for (const [what, { env, says }] of Object.entries(neverAnswered)) {
    test(`${what} ends the helper at once, without an answer or a trace in etcd`, async () => {
      await using bench = await LockBench.make(cluster);
      const helper = await bench.run({ env });
      assert.equal(await helper.answer(), '');
      assert.notEqual((await helper.exited()).status, 0);
      assert.match(helper.stderr, says);
      assert.deepEqual(await bench.leftovers(), []);
    });
  }

  test('an empty environment, with -c: nothing else is needed', async () => {
    // Without CTDB_BASE the helper looks for the list of nodes in /etc/ctdb.
    const wrap = inOwnMounts('if [ -d /etc/ctdb ]; then mount -t tmpfs tmpfs /etc/ctdb; fi');
    await using bench = await LockBench.make(cluster, {}, wrap);
    const holder = await bench.hold({ args: ['-c', bench.configFile], environment: {} });
    assert.equal((await holder.release()).status, 0);
    assert.equal(holder.stderr, '');
  });

  test('memory that is never both writable and executable (PR_SET_MDWE)', async () => {
    await using bench = await LockBench.make(cluster);
    const holder = await bench.hold({ mdwe: true });
    await bench.renewed();
    assert.equal((await holder.release()).status, 0);
    assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);
  });

  test('a PID namespace, as in a container whose PID 1 is not ctdbd', async () => {
    await using bench = await LockBench.make(cluster, {}, inPidNamespace('asChild'));
    const holder = await bench.hold();
    await bench.contend();
    assert.equal((await holder.release()).status, 0);
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('a root file system with nothing but the binary, its libraries and the config', async () => {
    await using bench = await LockBench.make(cluster, { watchdog: 'no' }, mayChroot());
    const root = await bareRoot(bench);
    assert.deepEqual(
      readdirSync(root).filter((name) => !/^(lib.*|usr|etc)$/.test(name)),
      [],
    );

    const holder = await bench.hold({ root, program: INSTALLED, environment: {} });
    await bench.renewed();
    assert.equal((await holder.release()).status, 0);
    // There is no /proc.
    assert.deepEqual(
      holder.stderrLines.map((line) => /\[([a-z-]+)\]$/.exec(line)?.[1]),
      ['warn-proc', 'warn-uptime'],
    );
    assert.deepEqual(await bench.leftovers(), []);
  });

  test('the config file of $CTDB_BASE is used, and -c goes before it', async () => {
    await using bench = await LockBench.make(cluster);
    const other = join(bench.base, 'other');
    writeFileSync(other, `hosts = ${cluster.hosts}\nnetbios_name = ${bench.name}_OTHER\n`);
    const first = await bench.hold();
    const second = await bench.hold({ args: ['--config', other] });
    assert.equal((await cluster.keys(`/_locks/_ctdb/${bench.name}_OTHER/`)).length, 1);
    await first.release();
    await second.release();
    assert.deepEqual(await bench.leftovers(), []);
  });
});

void describe('a signal', () => {
  const cluster = EtcdCluster.forSuite();

  test('that is not meant for the lock changes nothing, and opens no debugger', async () => {
    await using bench = await LockBench.make(cluster);
    const holder = await bench.hold();
    for (const signal of ['SIGUSR1', 'SIGPIPE', 'SIGHUP', 'SIGWINCH', 'SIGCHLD']) holder.signal(signal);
    await bench.renewed();
    assert.deepEqual(listeningPorts(holder.pid), []);
    assert.equal(holder.exit, undefined);
    assert.equal((await holder.release()).status, 0);
    assert.deepEqual([holder.bytes, holder.stderr], ['0', '']);
  });

  for (const signal of ['SIGTERM', 'SIGINT']) {
    test(`${signal} while holding: key and lease are gone at the exit, within 2 s [real time]`, async () => {
      await using bench = await LockBench.make(cluster);
      const holder = await bench.hold();
      holder.signal(signal);
      assert.equal((await holder.exited()).status, 0);
      assertWithin(RELEASE_MS, holder.releaseTookMs);
      assert.deepEqual(await bench.leftovers(), []);
    });
  }

  test('SIGTERM while etcd is silent: exit within 2 s all the same [real time]', async () => {
    await using frozen = await EtcdCluster.start();
    await using bench = await LockBench.make(frozen);
    const holder = await bench.hold();
    frozen.member(0).freeze();
    assert.equal((await holder.release()).status, 0);
    assertWithin(RELEASE_MS, holder.releaseTookMs);
    frozen.member(0).thaw();
  });

  test('a second SIGTERM, half a second after the first, ends it at once while etcd is silent [real time]', async () => {
    await using frozen = await EtcdCluster.start();
    await using bench = await LockBench.make(frozen);
    const holder = await bench.hold();
    frozen.member(0).freeze();
    holder.signal('SIGTERM');
    // Its stdout ends before etcd is asked: only then has the first signal been taken in for sure.
    await holder.endOfFile();
    await delay(600);
    holder.signal('SIGTERM');
    await holder.exited();
    assertWithin(AT_ONCE_MS, holder.releaseTookMs);
    frozen.member(0).thaw();
  });

  test('the SIGTERM that CTDB adds at the end of stdout does not cut the release short [real time]', async () => {
    await using bench = await LockBench.make(cluster);
    for (let round = 0; round < 5; round += 1) {
      const holder = await bench.hold();
      holder.signal('SIGTERM');
      await holder.endOfFile();
      holder.signal('SIGTERM');
      assert.deepEqual(await holder.exited().then(({ status }) => status), 0);
      assert.deepEqual(await bench.leftovers(), []);
    }
  });
});
