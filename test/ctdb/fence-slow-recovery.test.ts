// The fence's pings queue behind the copy of a database. A stop then aborts the recovery, and so does the next one.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { tell } from './support/scripts.ts';
import { stage } from './support/stage.ts';
import { seconds } from './support/trial.ts';

// 8 MB on 16 Mbit/s take as long as 500 MB on 1 GbE.
const MEGABYTES = 8;
const SLOW_LINK = ['tbf', 'rate', '16mbit', 'burst', '32k', 'latency', '100ms'];

async function fillDatabase({ ctdb, leader }) {
  // The tool reads lines of up to 1024 bytes.
  const lines = Array.from({ length: MEGABYTES * 1_000 }, (_, key) => `"${key}" "${'x'.repeat(1_000)}"\n`);
  await writeFile(join(ctdb.shared, 'records'), lines.join(''));
  await leader.ctdb('attach', 'large.tdb', 'persistent');
  await leader.ctdb('ptrans', 'large.tdb', '/shared/records');
}

async function recoverSlowly(trial) {
  for (const node of trial.ctdb.nodes) {
    const tc = async (verb, ...words) =>
      assert.equal((await node.run('tc', ['qdisc', verb, 'dev', 'eth0', 'root', ...words])).status, 0);
    await tc('add', ...SLOW_LINK);
    trial.defer(() => tc('del'));
  }
  await tell(trial.leader, 'recover');
}

async function runCommand(node, command) {
  const { status, stderr } = await node.run('sh', ['-c', command], 60_000);
  assert.equal(status, 0, stderr);
}

stage('a recovery takes longer than the patience of the fence', {}, (scene) => {
  let command;

  scene('the fence logs a command, which lets the recovery end', async (trial, play, test) => {
    const { ctdb } = trial;
    await fillDatabase(trial);
    const lasts = async () => {
      const fromMs = Date.now();
      const { node, text, atMs } = await trial.awaitLine(/\[fence-recovery-loop\]$/);
      [, command] = /run: (.*) \[/.exec(text);
      await runCommand(node, command);
      await ctdb.allOk();
      test.diagnostic(
        `logged after ${seconds(atMs - fromMs)}, and over ${seconds(Date.now() - atMs)} later: ${command}`,
      );
    };
    const plans = ctdb.nodes.map((node) => trial.plansOf(node)[0]);
    await play({ mayStop: ctdb.nodes, plans, fault: () => recoverSlowly(trial), lasts });
  });

  scene('after that command, a cut in the middle of the recovery loses nothing', async (trial, play) => {
    const { ctdb, leader, other, network } = trial;
    assert.ok(command !== undefined, 'needs the scene before it');
    for (const node of ctdb.nodes)
      await node.ctdb('setvar', 'KeepaliveLimit', `${node.plan.tunables.KeepaliveLimit}`);
    const fault = async () => {
      await Promise.all([recoverSlowly(trial), runCommand(leader, command)]);
      await trial.awaitLine(/^Freeze db: large/, [other]);
      await network.cut(other, 'nodes');
    };
    await play({ lost: [other], fault });
  });
});
