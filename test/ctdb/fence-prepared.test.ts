// The fault that takes a node also takes what a new connection to etcd needs. The healthy nodes have to serve on.
import assert from 'node:assert/strict';
import { appendFile, copyFile, cp, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { LONGEST_HANG_MS } from '../../src/fence/settings.ts';
import { RENEW_MS } from '../../src/fence/timing.ts';
import { processState, runChecked, spawnTied } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';
import { FENCED, GIVEN_UP } from './support/log.ts';
import { sendSignal } from './support/node.ts';
import { followerIsCutOff } from './support/scripts.ts';
import { tolerated, untilServedBy } from './support/sickness.ts';
import { FILE_KEYS, NAMES, SiteEtcd } from './support/site-etcd.ts';
import { stage } from './support/stage.ts';
import { seconds } from './support/trial.ts';

// GlusterFS blocks for its network.ping-timeout of 42 s when a node loses its power.
const STORAGE_BLOCKS_MS = 45_000;

const PATIENCE = { withinMs: 90_000, everyMs: 250 };

/** The files of these keys hang on the nodes, until the end of the fault or a call of the result. */
async function hangFiles(trial, nodes, keys) {
  const program = join(import.meta.dirname, '../support/fuse-stand-in.py');
  await copyFile(program, join(trial.ctdb.shared, 'fuse.py'));
  const mounts = [];
  const end = async () => {
    for (const { node, path, pid, nsenter } of mounts.splice(0)) {
      sendSignal(pid, 'SIGKILL');
      nsenter.kill('SIGCONT'); // it has stopped with its child, and has to reap it
      await runChecked('nsenter', node.entry('umount', ['--lazy', '--no-canonicalize', path]));
    }
  };
  trial.defer(end);
  const hang = async (node, key) => {
    const [path, pidFile] = [`/shared/${key}`, `/run/${key}.pid`];
    const nsenter = spawnTied('nsenter', node.entry('python3', ['/shared/fuse.py', path, pidFile]), {
      stdio: 'ignore',
    });
    await waitFor('it is mounted', async () => (await node.run('rm', [pidFile])).status === 0, PATIENCE);
    const { pid } = node.processes().find((one) => one.title === 'python3' && one.command.includes(pidFile));
    mounts.push({ node, path, pid, nsenter });
    sendSignal(pid, 'SIGUSR1');
    await waitFor('it hangs', () => processState(nsenter.pid) === 'T');
  };
  await Promise.all(nodes.flatMap((node) => keys.map((key) => hang(node, key))));
  return end;
}

function silenceDns(trial, { nameServers }) {
  for (const dns of nameServers) {
    dns.mood = 'silent';
    trial.defer(() => (dns.mood = 'answers'));
  }
}

/** The script in which a node loses its power just after `before`. */
const dies = (trial, node, before = () => undefined) => ({
  lost: [node],
  fault: async () => {
    await before(trial.ctdb.others(node));
    await trial.powerOff(node);
  },
  lasts: () => untilServedBy(trial, trial.ctdb.others(node)),
});

/** A stage on a new cluster, whose fences have never read the lock. `declare` gets its etcd too. */
function siteStage(title, options, declare) {
  const site = new SiteEtcd();
  stage(
    title,
    async () => ({ ...(await site.start(options)), ...options }),
    (scene) => declare(scene, site),
  );
}

siteStage('nobody stops', {}, (scene, site) => {
  scene('when DNS falls silent, and a follower dies', (trial, play) =>
    play(dies(trial, trial.other, () => silenceDns(trial, site))),
  );

  for (const key of ['ca_cert', 'password_file']) {
    scene(`when ${key} hangs, and a follower dies`, (trial, play) =>
      play({ ...dies(trial, trial.other, (rest) => hangFiles(trial, rest, [key])), tolerated }),
    );

    scene(`when ${key} hangs, and the leader dies`, async (trial, play) => {
      const { leader } = trial;
      let endHang;
      const script = dies(trial, leader, async (rest) => (endHang = await hangFiles(trial, rest, [key])));
      // A new holder needs the file, so the takeover waits for it.
      const lasts = async () => {
        await delay(STORAGE_BLOCKS_MS);
        await endHang();
        await script.lasts();
      };
      await play({ ...script, lasts, tolerated });
    });
  }
});

siteStage('of two nodes, the leader takes all addresses', { nodes: 2 }, (scene, site) => {
  scene('when DNS falls silent, and the follower dies', (trial, play) =>
    play(dies(trial, trial.other, () => silenceDns(trial, site))),
  );

  scene('when it loses the follower together with its files', (trial, play) => {
    const { leader, other, network } = trial;
    const fault = () => hangFiles(trial, [leader], FILE_KEYS).then(() => network.cut(leader, 'nodes'));
    return play({ lost: [other], fault, lasts: () => untilServedBy(trial, [leader]), tolerated });
  });
});

siteStage('with the bare lock string, nobody stops', { lockArguments: '' }, (scene) => {
  scene('when the files of one follower hang, and the other dies', (trial, play) =>
    play({ ...dies(trial, trial.other, () => hangFiles(trial, [trial.third], FILE_KEYS)), tolerated }),
  );
});

const HUNG = /did not answer.*\[fence-failed]$/;
const configOf = ({ plan }) => join(plan.directory, 'etc/etcd');
const setFence = (node, value) => appendFile(configOf(node), `fence = ${value}\n`);

/** Before they hang, the files fail for a moment. A fence that saw that would end `fence = no`. */
async function hangAtOnce(trial, node, keys) {
  const [{ pid }] = node.fences();
  sendSignal(pid, 'SIGSTOP');
  await hangFiles(trial, [node], keys).finally(() => sendSignal(pid, 'SIGCONT'));
}

/** Resolves when the node's fence has read its settings since this call. It then asks DNS. */
async function untilPrepared({ nameServers }, { pnn }) {
  const dns = nameServers[pnn];
  await delay(RENEW_MS); // for the questions of a round that is under way
  dns.asked = [];
  await waitFor('the fence has prepared again', () => dns.asked.includes(NAMES[0]), PATIENCE);
}

siteStage('fence = no', {}, (scene, site) => {
  scene('outlasts a hang of the password, and ends in it when the file says yes', async (trial, play) => {
    const { other } = trial;
    await setFence(other, 'no');
    await untilPrepared(site, other);
    await hangAtOnce(trial, other, ['password_file']);
    const lasts = async () => {
      for (const line of [GIVEN_UP, HUNG]) await trial.awaitLine(line, [other]);
      // In this time the fence asks for the setting three times.
      await delay(3 * RENEW_MS);
      assert.deepEqual(trial.judge.lines(FENCED), []);
      await setFence(other, 'yes');
      await trial.awaitLine(FENCED, [other]);
    };
    const unfenced = ['granted twice', 'records lost', ...tolerated];
    await play({ ...followerIsCutOff(trial, 'nodes', 'etcd'), lasts, tolerated: unfenced });
  });
});

siteStage('fence = no', {}, (scene, site) => {
  scene('ends when a read that hangs for good hides a new file', async (trial, play) => {
    const { other, ctdb } = trial;
    const file = configOf(other);
    await copyFile(file, `${file}.local`);
    await setFence(other, 'no');
    await cp(file, join(ctdb.shared, 'config/file'));
    await runChecked('ln', ['-sf', '/shared/config/file', file]);
    await untilPrepared(site, other);
    await hangAtOnce(trial, other, ['config']);
    await trial.awaitLine(HUNG, [other]);
    await rename(`${file}.local`, file);
    await trial.judge.awaitLine(/without fence = no/, [other], LONGEST_HANG_MS + PATIENCE.withinMs);
    await play({ ...followerIsCutOff(trial, 'nodes', 'etcd'), tolerated });
  });
});

const REPLACED = 'after new addresses, a new CA, certificate and password, nobody stops';

siteStage(REPLACED, {}, (scene, site) => {
  scene('when a follower dies at once', async (trial, play) => {
    await site.replaceAll();
    trial.leader = await trial.ctdb.allOk();
    await play(dies(trial, trial.ctdb.others(trial.leader)[0]));
  });
});

siteStage(REPLACED, {}, (scene, site) => {
  scene('when all files and DNS hang a minute later, and a follower dies', async (trial, play) => {
    await site.replaceAll();
    trial.leader = await trial.ctdb.allOk();
    await trial.untilReadyToRecover();
    for (const dns of site.nameServers) dns.asked = [];
    const hasAsked = ({ asked }) => NAMES.every((name) => asked.includes(name));
    await waitFor('each fence has prepared again', () => site.nameServers.every(hasAsked), PATIENCE);
    const script = dies(trial, trial.ctdb.others(trial.leader)[0], (rest) => {
      silenceDns(trial, site);
      return hangFiles(trial, rest, FILE_KEYS);
    });
    await play({ ...script, tolerated });
  });
});

siteStage('with one name in hosts', { members: 1 }, (scene, site) => {
  scene('the nodes serve again after a restore of etcd, while the third is down', async (trial, play, t) => {
    const { ctdb, etcd, other } = trial;
    const rest = ctdb.others(other);
    // The new log must not reach the index of the fences' tokens during this test.
    await site.age(1_000);
    const lasts = async () => {
      await trial.untilTakenOver([other]);
      assert.deepEqual(trial.stops(), []);
      await site.restore();
      for (const node of rest) await trial.awaitLine(FENCED, [node]);
      for (const member of etcd.members) member.start();
      const restoredAtMs = Date.now();
      await ctdb.allOk(rest, { withinMs: PATIENCE.withinMs });
      t.diagnostic(`both are OK ${seconds(Date.now() - restoredAtMs)} after the start of the members`);
    };
    await play({ ...dies(trial, other), mayStop: ctdb.nodes, lasts });
  });
});
