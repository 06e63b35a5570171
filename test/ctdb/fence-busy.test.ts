// One node is short of processor time or of memory, or has many clients. CTDB_LOCK=fcntl runs the control.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { runChecked, spawnTied } from '../support/processes.ts';
import { waitFor, within } from '../support/wait.ts';
import { optionsOf } from './support/bed.ts';
import { ControlGroup } from './support/control-group.ts';
import { OUR_BINARY, sendSignal } from './support/node.ts';
import { followerIsCutOff, tell } from './support/scripts.ts';
import { stage } from './support/stage.ts';

const CORES = 0.5;
const LOAD_PER_CORE = 50;
const CLIENTS = 10_000;

const untilReady = (what, child) => within(what, 60_000, once(child.stdout, 'data'));

/** The script, with `begin` just before its fault. */
const after = (begin, script) => ({
  ...script,
  fault: async () => {
    await begin();
    await script.fault();
  },
});

const losesPower = (trial, node) => ({ lost: [node], fault: () => trial.powerOff(node) });

function groupUntilEnd(trial) {
  const group = new ControlGroup(CORES);
  trial.defer(() => group.remove());
  return group;
}

/** The node's processes are in the group too: a priority counts only among the members of one. */
function overload(trial, node, loadPerCore = LOAD_PER_CORE) {
  const group = groupUntilEnd(trial);
  group.add(...node.processes());
  for (let loop = 0; loop < CORES * loadPerCore; loop += 1) group.spawn('sh', ['-c', 'while :; do :; done']);
}

const CONNECT = `
import resource, socket, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
clients = [socket.socket(socket.AF_UNIX) for _ in range(${CLIENTS})]
for client in clients: client.connect('/run/ctdb/ctdbd.socket')
print('connected', flush=True)
sys.stdin.read()`;

async function connectClients(trial, node) {
  await runChecked('prlimit', ['--pid', String(node.ctdbd().pid), `--nofile=${CLIENTS + 1_000}`]);
  const clients = spawnTied('nsenter', node.entry('python3', ['-c', CONNECT]), {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  trial.defer(() => clients.stdin.end());
  await untilReady('the clients are connected', clients);
}

// CTDB logs how long each helper took if that exceeds RecLockLatencyMs.
const tunables = { ...optionsOf('fast').tunables, RecLockLatencyMs: 1 };
const TOOK = /^High RECLOCK latency [\d.]+s for operation/;
const CHECKED = /^High RECLOCK latency .* daemon reclock|^Time out getting recovery lock/;

stage('on a node with a high load', { tunables }, (scene) => {
  scene('a follower serves on when the leader loses its power', (trial, play) =>
    play(after(() => overload(trial, trial.other), losesPower(trial, trial.leader))),
  );

  scene('the leader serves on when a follower loses its power', (trial, play) =>
    play(after(() => overload(trial, trial.leader), losesPower(trial, trial.other))),
  );

  scene('a follower that is cut off stops in time', (trial, play) =>
    play(after(() => overload(trial, trial.other), followerIsCutOff(trial, 'nodes'))),
  );

  scene(`a node with ${CLIENTS} clients wins an election at its first attempt`, async (trial, play, test) => {
    const { leader, other, third, judge } = trial;
    const fault = async () => {
      await connectClients(trial, other);
      // With the whole load, the start of the runtime alone takes most of the time for an answer.
      overload(trial, other, 10);
      for (const node of [third, leader]) {
        trial.defer(() => node.ctdb('setleaderrole', 'on'));
        await node.ctdb('setleaderrole', 'off');
      }
    };
    const lasts = async () => {
      const { text } = await trial.awaitLine(/^(Took|Unable to take) cluster lock/, [other]);
      if (!text.startsWith('Took')) return;
      await tell(leader, 'recover'); // this election is followed by no recovery
      await trial.awaitLine(CHECKED, [other]);
    };
    await play({ fault, lasts });
    for (const line of judge.lines(TOOK, [other])) test.diagnostic(line);
    judge.assertNoComplaint();
  });
});

const CACHE_BYTES = 20e6;
const READS_PER_S = 150;

// Reads from a file that is many times the cache. That of its hole costs no disk, so the cache turns over quickly.
const THRASH = `
import mmap, random, sys
size = 1 << 30
file = open(sys.argv[1], 'w+b')
file.truncate(size)
pages = mmap.mmap(file.fileno(), size, prot=mmap.PROT_READ)
print('waiting', flush=True)
sys.stdin.readline()
for _ in range(2000): pages[random.randrange(size)]
print('reading', flush=True)
while True: pages[random.randrange(size)]`;

/** The disk of a file. A partition cannot be throttled. */
async function diskOf(file) {
  const device = `/sys/dev/block/${(await runChecked('stat', ['-c', '%Hd:%Ld', file])).trim()}`;
  const isPartition = readFileSync(`${device}/uevent`, 'latin1').includes('DEVTYPE=partition');
  return readFileSync(`${device}${isPartition ? '/..' : ''}/dev`, 'latin1').trim();
}

/** The node's fence gets a small page cache that others use up, and a slow disk. CTDB_VMTOUCH=no leaves the remedy out. */
async function thrash(trial, node) {
  const group = groupUntilEnd(trial);
  const { binary, directory } = node.plan;
  // A page belongs to the group that reads it first, so the fence starts anew, with no page of its program in the cache.
  const [{ pid, parentPid }] = node.fences();
  group.add({ pid: parentPid });
  sendSignal(parentPid, 'SIGSTOP');
  sendSignal(pid, 'SIGKILL');
  await waitFor('the fence has exited', () => node.fences().length === 0);
  await runChecked('sh', ['-c', 'sync "$0" && vmtouch -e "$0"', binary]);
  if (process.env['CTDB_VMTOUCH'] !== 'no')
    await untilReady('the program is locked', group.spawn('stdbuf', ['-oL', 'vmtouch', '-l', binary]));
  sendSignal(parentPid, 'SIGCONT');
  await waitFor('a new fence watches', () => node.fences().some(({ title }) => title === 'ctdb_etcd_fence'));

  const reader = group.spawn('python3', ['-c', THRASH, join(directory, 'hole')]);
  await untilReady('the reader waits', reader);
  // Before it reads: the kernel sets a limit only once it has evicted enough, and the reader would be faster.
  group.limitCache(CACHE_BYTES, await diskOf(binary), READS_PER_S);
  reader.stdin.write('\n');
  await untilReady('the cache has turned over', reader);
}

// The nodes get one copy for each spelling, and share no page of it.
const binaryOf = (pnn) => `${dirname(OUR_BINARY)}/${'./'.repeat(pnn)}${basename(OUR_BINARY)}`;

stage('with a page cache that thrashes, and vmtouch', { lock: 'ours', binaryOf }, (scene) => {
  /** The fence's shell reports the restart, so no other line of that kind may come. */
  const playThrashing = async (trial, play, script) => {
    await play({ ...after(() => thrash(trial, trial.other), script), tolerated: ['fence failed'] });
    assert.equal(trial.judge.lines(/\[fence-failed\]$/).length, 1);
  };

  scene('a follower serves on when the leader loses its power', (trial, play) =>
    playThrashing(trial, play, losesPower(trial, trial.leader)),
  );

  scene('a follower that is cut off stops in time', (trial, play) =>
    playThrashing(trial, play, followerIsCutOff(trial, 'nodes')),
  );
});
