// A cluster is upgraded node by node, so the previous release and this one share a lock, and what administrators have
// written for the one works with the other. What must not go is taken from that release itself.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { writeFenceReport } from '../../src/ctdb/fence-report.ts';
import { noteOf, textOfNote } from '../../src/ctdb/socket/replies.ts';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { Authority } from '../support/certificates.ts';
import { configOf } from '../support/config-text.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { codeOf, namedIn } from '../support/identifiers.ts';
import { LockBench } from '../support/lock-bench.ts';
import { helperProgram } from '../support/mutex-parent.ts';
import { PREVIOUS } from '../support/previous-release.ts';
import { run, runChecked, temporaryDirectory } from '../support/processes.ts';

function assertNoneGone(old, present) {
  assert.notEqual(old.length, 0);
  assert.deepEqual([...new Set(old).difference(new Set(present))], []);
}

/** Every field of a JSON value with its type, such as `.holder.pid: number`. */
function fieldsOf(value, path = '') {
  if (value === null) return [path];
  if (typeof value !== 'object') return [path, `${path}: ${typeof value}`];
  const below = Object.entries(value).flatMap(([name, each]) =>
    fieldsOf(each, Array.isArray(value) ? `${path}[]` : `${path}.${name}`),
  );
  return [path, ...below];
}

/** Every metric that has a sample, alone and with each of its labels. */
function seriesOf(text) {
  return [...text.matchAll(/^(\w+)(.*)$/gm)].flatMap(([, name, rest]) => [
    name,
    ...[...rest.matchAll(/[{,](\w+)="/g)].map(([, label]) => `${name} ${label}`),
  ]);
}

test('a lock as release 1.0.0 wrote it gives the answer 1, and status shows its holder', async () => {
  await using bench = await LockBench.alone();
  const [, lease] = /lease (\w+)/.exec(await bench.cluster.etcdctl(['lease', 'grant', '120']));
  const key = `/_locks/_ctdb/${bench.name}/${lease.replace(/^0+/, '')}`;
  const value = `{"node":"fs2","host":"fs2","pnn":1,"pid":4711,"since":"2026-11-28T18:08:45.000Z","version":"1.0.0","ttl":120,"refresh":60,"via":"etcd1:2379","start_ticks":12345,"boot_id":"6a","namespaces":"1/2"}`;
  await bench.cluster.etcdctl(['put', '--lease', lease, key, value]);
  await bench.contend();
  const { stdout } = await run(helperProgram(), ['status', '--json'], { env: bench.environment });
  assert.partialDeepStrictEqual(JSON.parse(stdout).holder, { key, host: 'fs2', pnn: 1, pid: 4711 });
});

void describe(`release ${PREVIOUS.version} and this one`, { skip: PREVIOUS.lacking }, () => {
  const programs = { old: PREVIOUS.program, new: helperProgram() };
  const importPrevious = (path) => import(join(PREVIOUS.tree, path));
  before(() => PREVIOUS.build());
  let caFile;
  // With TLS, for the metric of certificates.
  const cluster = EtcdCluster.forSuite(async () => {
    const ca = await Authority.make(await temporaryDirectory('ca'), 'ca');
    caFile = ca.certFile;
    return { tls: { caFile, ...(await ca.issue()) } };
  });
  // No lease expires during a test, so a lock that becomes free was released or reclaimed.
  const newBench = () =>
    LockBench.make(cluster, { protocol: 'https', ca_cert: caFile, lock_ttl: 120, refresh: 2 });

  /** Runs a command of both releases, which have to exit alike; resolves to the old and the new output. */
  async function outputsOf(args, env) {
    const old = await run(programs.old, args, { env });
    const present = await run(programs.new, args, { env });
    assert.equal(present.status, old.status, `${args.join(' ')}: ${present.stdout}${present.stderr}`);
    return [old.stdout, present.stdout];
  }

  test('are two programs', async () => {
    assert.ok((await runChecked(programs.old, ['--version'])).includes(PREVIOUS.commit));
  });

  for (const [first, second] of [
    ['old', 'new'],
    ['new', 'old'],
  ]) {
    const [one, other] = [{ program: programs[first] }, { program: programs[second] }];

    test(`the ${first} holder excludes the ${second} helper until it lets go`, async () => {
      await using bench = await newBench();
      const args = ['--name', bench.name, '--cluster-id', `0x${await cluster.clusterId()}`];
      const holder = await bench.hold({ ...one, args });
      await bench.contend({ ...other, args });
      assert.equal((await holder.release()).status, 0);
      await (await bench.hold({ ...other, args })).release();
      assert.deepEqual(await bench.leftovers(), []);
    });

    test(`the ${second} helper reclaims the lock of a killed ${first} one`, async () => {
      await using bench = await newBench();
      const holder = await bench.hold(one);
      holder.signal('SIGKILL');
      await holder.exited();
      assert.equal((await bench.key()).value.pid, holder.pid);
      await (await bench.hold(other)).release();
      assert.deepEqual(await bench.leftovers(), []);
    });

    test(`the ${second} commands show and release the lock of the ${first} holder`, async () => {
      await using bench = await newBench();
      const holder = await bench.hold(one);
      const command = (...args) => runChecked(other.program, args, { env: bench.environment });
      assert.equal(JSON.parse(await command('status', '--json')).holder.pid, holder.pid);
      await command('release', '--force');
      assert.equal((await holder.exited()).status, 4);
      assert.match(holder.stderr, /\[lost-key\]$/m);
      assert.deepEqual(await bench.leftovers(), []);
    });
  }

  test('no field of the record in etcd has gone', async () => {
    await using bench = await newBench();
    const records = [];
    for (const program of Object.values(programs)) {
      const holder = await bench.hold({ program });
      records.push(fieldsOf((await bench.key()).value));
      await holder.release();
    }
    assertNoneGone(...records);
  });

  test('no JSON field, metric or label has gone, and the exit statuses are the same', async () => {
    await using bench = await newBench();
    // Without a pid of ctdbd, the commands would show the fence of any other test on this machine.
    const bin = await bench.script(
      'ctdb',
      'case "$*" in *leader | *pnn | *getpid) echo 5 ;; *) exit 1 ;; esac',
    );
    const env = { ...bench.environment, PATH: `${bin}:${bench.environment.PATH}` };
    const compareJson = async (command) =>
      assertNoneGone(
        ...(await outputsOf([command, '--json'], env)).map((text) => fieldsOf(JSON.parse(text))),
      );
    await compareJson('status');
    await bench.hold();
    await compareJson('check');
    const plugin = await outputsOf(['check', '--plugin'], env);
    assertNoneGone(...plugin.map((line) => line.split('|')[1].match(/\S+(?==)/g)));

    await cluster.etcdctl(['put', `${bench.directory}waiting`, 'x']);
    await compareJson('status');
    // The metrics of the fence are there only beside a ctdbd, and one of them only while the node is fenced.
    await using ctdbd = await FakeCtdbd.start({});
    const fenced = { cause: 'fence-no-etcd', reason: 'etcd is silent', since: '2026-01-01T00:00:00.000Z' };
    await writeFenceReport(ctdbd.process.pid, { fenced, sight: {} });
    await bench.script(
      'ctdb',
      `case "$*" in *getpid) echo ${ctdbd.process.pid} ;; *leader | *pnn) echo 5 ;; *) exit 1 ;; esac`,
    );
    const [old, present] = (await outputsOf(['status', '--openmetrics'], env)).map(seriesOf);
    assertNoneGone(old, present);
    assertNoneGone(codeOf('docs/**/*.md', PREVIOUS.tree).match(/(?<=^\| `)ctdb_etcd_lock_\w+/gm), present);
  });

  test('no command or option has gone', async () => {
    const optionsOf = (help) => help.match(/(?<=^ {2,6}(?:-\w, )?)--?[a-zA-Z][\w-]*/gm);
    const helps = await outputsOf(['--help']);
    assertNoneGone(...helps.map(optionsOf));
    for (const command of helps[0].match(/(?<=^ {2})[a-z]+(?= {2})/gm))
      assertNoneGone(...(await outputsOf([command, '--help'])).map(optionsOf));
  });

  test('no key of the configuration has gone, or has another default', async () => {
    const [old, present] = await Promise.all([
      importPrevious('src/config/keys.ts'),
      import('../../src/config/keys.ts'),
    ]);
    const defaultsOf = ({ KEYS, CHANNEL_OPTIONS }) =>
      Object.entries({ ...KEYS, ...CHANNEL_OPTIONS }).flatMap(([name, { standard }]) =>
        standard === undefined ? name : [name, `${name} = ${standard}`],
      );
    assertNoneGone(defaultsOf(old), defaultsOf(present));

    const { DESCRIBED_KEYS } = await importPrevious('packaging/release/key-texts.ts');
    const linesOf = (name, lines = {}) => {
      lines[name] = `${name} = ${DESCRIBED_KEYS.find((key) => key.name === name).example}`;
      const { needs = [name] } = old.KEYS[name];
      return needs.some((needed) => needed in lines) ? Object.values(lines) : linesOf(needs[0], lines);
    };
    for (const { name, oldName = name } of DESCRIBED_KEYS) {
      const text = [...new Set([...linesOf(name), 'protocol = https'])].join('\n');
      for (const spelling of [name, oldName]) {
        const { warnings } = configOf(text.replace(name, spelling));
        assert.deepEqual(
          warnings.filter(({ id }) => id === 'warn-key'),
          [],
          spelling,
        );
      }
    }
  });

  test('no identifier of a message has gone', async () => {
    const { GUIDE_IDS: ids } = await importPrevious('test/support/failure-guide.ts');
    assertNoneGone(namedIn(codeOf('src/**/*.ts', PREVIOUS.tree), ids), namedIn(codeOf('src/**/*.ts'), ids));
  });

  test("the fences read each other's notes", async () => {
    const old = await importPrevious('src/ctdb/socket/replies.ts');
    for (const note of [
      { kind: 'standing', pnn: 0, standing: 'inactive', for: [2] },
      { kind: 'reset', pnn: 0, rank: 1, agoMs: 500 },
      { kind: 'handover', from: 0, to: [1] },
    ]) {
      assert.deepEqual(old.noteOf(Buffer.from(textOfNote(note))), note);
      assert.partialDeepStrictEqual(noteOf(Buffer.from(old.textOfNote(note))), note);
    }
  });
});
