// When the fence searches for smbd. test/ctdb/fence-blind.test.ts has what it finds, with a real one.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { findSight, watchSight } from '../../src/fence/blindness.ts';
import { spawnTied } from '../support/processes.ts';

// Opens or closes a port for each line of its input.
const PORTS = `import socket, sys
servers = {}
for line in sys.stdin:
    port = int(line)
    if port in servers: servers.pop(port).close()
    elif port > 0: servers[port] = socket.create_server(('', port))
    print(flush=True)`;

/** Stands for ctdbd, in a network of its own. Each search that finds no smbd ends with a call of testparm. */
async function startNode() {
  const child = spawnTied('unshare', ['--map-root-user', '--net', 'python3', '-c', PORTS], { stdio: 'pipe' });
  const answers = createInterface(child.stdout);
  const node = {
    pid: child.pid,
    searches: 0,
    toggle: (port) => child.stdin.write(`${port}\n`) && once(answers, 'line'),
    exit: () => child.kill('SIGKILL') && once(child, 'exit'),
    run: async () => {
      node.searches += 1;
      return { kind: 'exited', code: 0, stdout: 'tcp:4455, nbt\n' };
    },
    [Symbol.dispose]: () => child.kill('SIGKILL'),
  };
  await node.toggle(0);
  return node;
}

const ROOT = { skip: process.getuid() !== 0 && 'needs root, to look into every smbd of this machine' };

test('the fence searches only when other sockets listen, and tells each change once', ROOT, async () => {
  using node = await startNode();
  const told = [];
  const seen = [];
  const idle = Array(40).fill(() => undefined);
  const note = () => seen.push([node.searches, told.length]);
  const toggle = (port) => () => node.toggle(port);
  const steps = [...idle, note, toggle(22), note, toggle(4455), ...idle, note, toggle(4455), note, node.exit];
  await watchSight(node.pid, { run: node.run, sleep: async () => steps.shift()() }, ({ blind }) =>
    told.push(blind !== undefined),
  );
  assert.deepEqual(told, [false, true, false]);
  assert.deepEqual(seen, [
    [1, 1],
    [2, 1],
    [4, 2],
    [5, 3],
  ]);
});

/** What the fence tells, if one of these steps happens in each of its pauses: whether it is blind, or undefined. */
async function toldAfter(node, ...steps) {
  const all = [...steps, ...Array(3).fill(() => undefined), node.exit];
  const told = [];
  const tools = { run: () => node.run(), sleep: async () => all.shift()() };
  await watchSight(node.pid, tools, (sight) => told.push(sight && sight.blind !== undefined));
  return told;
}

const isBlindAfter = async (node, ...steps) => (await toldAfter(node, ...steps)).at(-1);

test('a port is noticed at the next look, also if another socket has closed meanwhile', ROOT, async () => {
  using node = await startNode();
  const swap = () => node.toggle(22).then(() => node.toggle(445));
  assert.ok(
    await isBlindAfter(
      node,
      () => node.toggle(22),
      () => undefined,
      swap,
    ),
  );
});

for (const outcome of [
  { kind: 'timeout' },
  { kind: 'exited', code: 1, stdout: '' },
  { kind: 'killed', signal: 'SIGKILL' },
  { kind: 'failed', reason: 'EAGAIN' },
])
  test(`a testparm that has not told the ports is asked again: ${outcome.kind}`, ROOT, async () => {
    using node = await startNode();
    const { run } = node;
    node.run = async () => outcome;
    assert.ok(
      await isBlindAfter(
        node,
        () => node.toggle(4455),
        () => (node.run = run),
      ),
    );
  });

test('while testparm fails, a warning stays, and anything else is unknown', ROOT, async () => {
  using node = await startNode();
  const { run } = node;
  const repair = () => (node.run = run);
  const fail = () => {
    node.run = async () => ({ kind: 'timeout' });
    return node.toggle(22);
  };
  const hide = () => node.toggle(4455);
  const idle = () => undefined;
  const told = await toldAfter(node, fail, idle, repair, fail, hide, repair, idle, fail, idle, repair);
  assert.deepEqual(told, [undefined, false, undefined, true]);
});

test('a node without testparm is searched only once', ROOT, async (t) => {
  using node = await startNode();
  node.run = t.mock.fn(async () => ({ kind: 'missing' }));
  assert.equal(await isBlindAfter(node), false);
  assert.equal(node.run.mock.callCount(), 1);
});

test('a port that is about to close is no alarm', ROOT, async () => {
  using node = await startNode();
  await node.toggle(445);
  assert.deepEqual(await findSight(node.pid, { run: node.run, sleep: () => node.toggle(445) }), {});
  assert.equal(node.searches, 2);
});
