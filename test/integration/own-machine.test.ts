// What the scripts that start the tests keep away from them: the caller's settings, and the machine's own CTDB.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { inOwnMounts, inPidNamespace } from '../support/namespaces.ts';
import { run, temporaryDirectory } from '../support/processes.ts';

const cwd = join(import.meta.dirname, '../..');

/** Runs a command in the checkout, with stand-ins for the programs that are given as scripts. */
async function start([program, ...args], variables = {}, standIns = {}) {
  const bin = await temporaryDirectory('bin');
  for (const [name, script] of Object.entries(standIns))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return run(program, args, { cwd, env: { PATH: `${bin}:${process.env.PATH}`, ...variables } });
}

test("a site's settings, those of a rebase and an odd TMPDIR do not reach the tests, and their own do", async () => {
  const own = ['ETCD_DIR_3_6', 'ETCD_RELEASE', 'ETCD_SUITES'];
  const foreign = [
    'ETCDCTL_ENDPOINTS',
    'ETCD_WAL_DIR',
    'CTDB_SOCKET',
    'GIT_DIR',
    'GIT_INDEX_FILE',
    'TMPDIR',
    'TMP',
  ];
  const variables = Object.fromEntries([...own, ...foreign].map((name) => [name, '/a b']));
  const { stdout, stderr } = await start(['bash', '-c', '. test/env.sh; env'], variables);
  assert.deepEqual(stdout.match(/^\w+(?==\/a b$)/gm).sort(), own);
  assert.match(stderr, /TMPDIR/);
});

for (const script of ['test/run.sh', 'test/unit/run.sh'])
  test(`${script} refuses a TMPDIR in which no program can run`, async () => {
    const noexec = inOwnMounts('mount -t tmpfs -o noexec tmpfs "$TMPDIR"');
    const variables = { TMPDIR: await temporaryDirectory('noexec') };
    const { status, stdout, stderr } = await start(
      [...noexec, script, 'test/unit/support.test.ts'],
      variables,
    );
    assert.deepEqual([status, stdout], [1, '']);
    assert.match(stderr, /^.*TMPDIR.*\n$/);
  });

test("the machine's ctdb and its processes are hidden", async () => {
  const look = ['test/without-samba.sh', 'sh', '-c', 'pgrep -f own-machin[e] >/dev/null && echo seen; ctdb'];
  const hidden = await start(look, {}, { ctdb: 'exit 7' });
  assert.deepEqual([hidden.status, hidden.stdout, hidden.stderr], [127, '', '']);
});

const named = (name) => `read -r _ < <(printf '${name}' >/proc/self/comm; echo; sleep 600; :)`;
// It exits once its parent has become sleep, which reaps nothing.
const ZOMBIE = `{ (printf smbd >/proc/self/comm; until pgrep -x sleep; do :; done) & exec sleep 600; } >/dev/null &
until pgrep --runstates Z smbd >/dev/null; do :; done`;

const SOCKET = '/run/ctdb/ctdbd.socket';
const listener = (then) => `node -e 'net.createServer().listen("${SOCKET}", () => ${then})'`;

/** Tries a command on a machine that forbids namespaces. It has CTDB's files and tools, and only the processes of `setUp`. */
function withoutNamespaces(setUp, command = 'echo ran') {
  const script = `for d in /etc /run; do mount -t tmpfs tmpfs $d; mkdir $d/ctdb; done
    ${setUp}
    unshare() { return 1; }; export -f unshare
    test/without-samba.sh ${command}`;
  const tools = { ctdb: '', 'ctdb-config': '', testparm: '' };
  return start([...inPidNamespace('asChild'), 'bash', '-ec', script], {}, tools);
}

test('without namespaces, the tests run beside a dead smbd and the socket of a dead ctdbd', async () => {
  const dead = `${listener('process.kill(process.pid, "SIGKILL")')} || test -S ${SOCKET}`;
  const { status, stdout, stderr } = await withoutNamespaces(`${ZOMBIE}; ${dead}`);
  assert.deepEqual([status, stdout], [0, 'ran\n'], stderr);
});

test("without namespaces, neither a test nor its helper finds the machine's tools", async () => {
  const install = 'mount --bind "${PATH%%:*}" /usr/local/sbin';
  const ask = `import { makeRunCommand } from "./src/process/run-command.ts";
    import { ctdbEnvironment } from "./test/support/mutex-parent.ts";
    for (const tool of ["ctdb", "ctdb-config", "testparm"])
      for (const env of [process.env, ctdbEnvironment("/nonexistent"), {}])
        console.log((await makeRunCommand(env)(tool, [], 20_000)).kind);`;
  const { stdout, stderr } = await withoutNamespaces(install, `node -e '${ask}'`);
  assert.equal(stdout, 'missing\nmissing\nexited\n'.repeat(3), stderr);
});

for (const [sign, setUp] of [
  [`${SOCKET} answers`, `read -r _ < <(${listener('console.log()')})`],
  ['ELOOP', `ln -s ${SOCKET} ${SOCKET}`],
  ['node cannot', 'export NODE_OPTIONS=--no-such-option'],
  ...['ctdbd', 'smbd[10.0.0.9]'].map((name) => [name, named(name)]),
  ['/proc hides', 'mount -t proc -o hidepid=2 proc /proc'],
  ['stat cannot be read', 'mount -t tmpfs tmpfs /proc/$$'],
])
  test(`without namespaces, nothing runs where Samba or CTDB may run: ${sign}`, async () => {
    const { status, stdout, stderr } = await withoutNamespaces(setUp);
    assert.deepEqual([status, stdout], [1, '']);
    assert.ok(stderr.includes(sign), stderr);
  });

test('the set-up tells needrestart to leave the services alone', async () => {
  const install = '. test/env.sh; . test/setup/apt.sh; install_debian_packages absent';
  const standIns = { id: 'echo 0', 'apt-get': 'test -n "$NEEDRESTART_SUSPEND"' };
  const { status, stdout } = await start(['bash', '-c', install], {}, standIns);
  assert.match(stdout, /apt-get: absent/);
  assert.equal(status, 0);
});
