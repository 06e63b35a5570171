// A real smbd whose sessions the fence would miss. containers/containers.test.ts has one with more capabilities than ctdbd.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { FENCE_TITLE } from '../../src/fence/launcher.ts';
import { spawnTied } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { Bed } from './support/bed.ts';
import { HELPER } from './support/cluster.ts';
import { SECOND_PORT, sendSignal } from './support/node.ts';

const PATIENCE = { withinMs: 60_000, everyMs: 250 };

// What systemd does for a socket unit with Accept=yes.
const SOCKET_UNIT = `import socket, subprocess
server = socket.create_server(('', ${SECOND_PORT}))
while True: subprocess.Popen(['smbd', '--foreground'], stdin=server.accept()[0])`;

const CASES = [
  ['smbd', 'smbd --daemon --foreground', false],
  // On a port of which smb.conf does not know.
  [
    'smbd under another name',
    'cp /usr/sbin/smbd /tmp/files; /tmp/files --daemon --foreground --port 4456',
    true,
  ],
  ['smbd under a socket unit', `python3 -c "${SOCKET_UNIT}"`, true],
];

void describe('whether the fence would find the sessions', () => {
  let bed, node;

  before(async () => {
    bed = await Bed.make({ nodes: 1, lockArguments: '--name FSCLUSTER' });
    node = bed.ctdb.node(0);
    const onlySecondPort = `echo "$(sed 's/ports = 445/ports =/' $0)" >$0`;
    assert.equal((await node.run('sh', ['-ec', onlySecondPort, '/etc/samba/smb.conf'])).status, 0);
  });

  after(() => bed[Symbol.asyncDispose]());

  const output = async (...args) => (await node.run(HELPER, args, 60_000)).stdout;
  const warns = async () => (await output('check', '--json')).includes('"fence-blind"');
  const pluginWarns = async () =>
    (await output('check', '--plugin', '--timeout', '50')).includes('[fence-blind]');
  const metric = async () =>
    /^ctdb_etcd_lock_fence_blind (\d)/m.exec(await output('status', '--openmetrics'))?.[1];
  const lines = () => node.log.grep(/\[fence-blind]$/).length;
  const listens = async () => /:445[56] /.test((await node.run('ss', ['-Hltn'])).stdout);
  const fence = () => node.processes().find(({ title }) => title === FENCE_TITLE);

  /** A new fence looks for smbd at once, and an old one only once a minute. */
  async function restartFence() {
    const { pid } = await waitFor('the fence runs', fence, PATIENCE);
    sendSignal(pid, 'SIGKILL');
    await waitFor('another fence runs', () => (fence()?.pid ?? pid) !== pid, PATIENCE);
  }

  async function assertSaid(entry, isBlind) {
    const before = lines();
    {
      using server = spawnTied('nsenter', entry, { stdio: ['pipe', 'ignore', 'inherit'] });
      try {
        await waitFor('it listens', listens, PATIENCE);
        assert.equal(await warns(), isBlind);
        if (isBlind) await waitFor('the fence says so', () => lines() > before, { withinMs: 90_000 });
        assert.equal(await metric(), isBlind ? '1' : '0');
        assert.equal(await pluginWarns(), isBlind);
        assert.equal(lines() - before, Number(isBlind));
      } finally {
        server.stdin.end();
        await waitFor('it has exited', async () => !(await listens()), PATIENCE);
      }
    }
    await restartFence();
    await waitFor('the warning has ended', async () => (await metric()) === '0', PATIENCE);
  }

  // Runs it until the test closes its input.
  const untilEndOfInput = (script) => ['-c', `${script} & read -r _; kill $!; wait`];

  void it('nothing is said on a node without smbd', async () => {
    await waitFor('the fence has looked', metric, PATIENCE);
    assert.deepEqual([await warns(), await metric(), lines()], [false, '0', 0]);
  });

  for (const [name, script, isBlind] of CASES)
    void it(`${name} is ${isBlind ? 'a' : 'no'} warning`, () =>
      assertSaid(node.entry('bash', untilEndOfInput(script)), isBlind));

  void it('smbd in another pid namespace is a warning', () => {
    const entry = node.entry('bash', untilEndOfInput('smbd --daemon --foreground'));
    // All of the node's namespaces but that of its processes.
    return assertSaid(
      entry.flatMap((word) => (word === '--all' ? ['--mount', '--net', '--uts', '--ipc'] : word)),
      true,
    );
  });
});
