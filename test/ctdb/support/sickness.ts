/** Nodes that reach the others and cannot use etcd, and the scenes with one of them. */
import assert from 'node:assert/strict';
import { appendFile, copyFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Authority } from '../../support/certificates.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { waitFor } from '../../support/wait.ts';
import { optionsOf, startEtcd } from './bed.ts';
import { LOCK_DIRECTORY } from './cluster.ts';
import { ETCD_ADDRESSES } from './hub.ts';
import { Judge } from './judge.ts';
import { RECOVERED } from './log.ts';
import { tell } from './scripts.ts';

export const UNCHECKED = /\[warn-unchecked\]$/;

export const fileOf = ({ plan }, name) => join(plan.directory, 'etc', name);

/** Each resolves to its cure. */
export const SICKNESSES = {
  'a firewall': async (node) => {
    await node.cut('etcd');
    return () => node.reconnect('etcd');
  },
  'a typo': async (node) => {
    await appendFile(fileOf(node, 'etcd'), 'lock_ttl 9\n');
    return () => writeFile(fileOf(node, 'etcd'), node.plan.etcdConfig);
  },
  'a missing key': async (node) => {
    await rename(fileOf(node, 'key'), fileOf(node, 'gone'));
    return () => rename(fileOf(node, 'gone'), fileOf(node, 'key'));
  },
};

/** Unlike a missing file, this one replaces what the fence has kept. */
async function trustAnotherCa(node) {
  const [file, other] = [
    fileOf(node, 'ca_cert'),
    await Authority.make(await temporaryDirectory('sick'), 'ca'),
  ];
  await rename(file, `${file}.right`);
  await copyFile(other.certFile, file);
  return () => rename(`${file}.right`, file);
}

/** The options of a cluster with TLS and the full lock string, as `join` sets one up. */
export async function asJoined(options) {
  const ca = await Authority.make(await temporaryDirectory('sick'), 'ca');
  const own = await ca.issue({ names: ETCD_ADDRESSES.map((address) => `IP:${address}`) });
  const etcd = await startEtcd([], undefined, { caFile: ca.certFile, ...own });
  const files = { ca_cert: ca.certFile, cert: own.certFile, key: own.keyFile };
  const profile = optionsOf(process.env['CTDB_PROFILE'] ?? 'fast');
  profile.settings.protocol = 'https';
  for (const key in files) profile.settings[key] = `/etc/ctdb/${key}`;
  return {
    ...profile,
    ...options,
    etcd,
    lockArguments: `--directory ${LOCK_DIRECTORY} --cluster-id 0x${await etcd.clusterId()}`,
    prepare: async (ctdb) => {
      for (const node of ctdb.nodes) for (const key in files) await copyFile(files[key], fileOf(node, key));
      await options.prepare?.(ctdb);
    },
  };
}

/** Makes a node sick until the end of the fault, and resolves when a recovery has succeeded with it. */
export async function sicken(trial, node, sickness, infect = SICKNESSES[sickness]) {
  const { ctdb } = trial;
  await trial.untilReadyToRecover();
  const judge = new Judge(ctdb);
  trial.defer(await infect(node));
  // A holder behind a firewall loses the lock, and the next leader runs a recovery.
  if (node !== trial.leader || sickness !== 'a firewall') await tell(trial.leader, 'recover');
  await judge.awaitLine(RECOVERED, [node], 30_000);
  assert.notDeepEqual(judge.lines(UNCHECKED, [node]), []);
  trial.leader = await ctdb.allOk();
  trial.others = ctdb.others(trial.leader);
  assert.deepEqual(trial.stops(), []);
}

// The fence says so when it cannot read its file.
export const tolerated = ['fence failed'];

/** Resolves when these nodes have all files and all public addresses. A recovery that fails grants only the files. */
export async function untilServedBy(trial, nodes) {
  const { ctdb } = trial;
  await trial.untilTakenOver(ctdb.others(...nodes));
  const served = async () => (await Promise.all(nodes.map((node) => node.publicAddresses()))).flat();
  const hasAll = async () => (await served()).length === ctdb.publicAddresses.length;
  await waitFor('the public addresses have moved', hasAll, { withinMs: 60_000, everyMs: 250 });
}

/** The healthy node has to serve on, and gets the files of the two others. */
function diesBeside(trial, dead, sick) {
  const [healthy] = trial.ctdb.others(sick, dead);
  return {
    tolerated,
    lost: [dead],
    mayStop: [sick, dead],
    plans: [trial.plansOf(sick, healthy), trial.plansOf(dead, healthy), trial.plansOf(healthy)].flat(),
    fault: () => trial.powerOff(dead),
  };
}

/** Declares each sickness on a follower and on the leader, followed by a cut of that node, and by the death of another. */
export function sickScenes(scene) {
  for (const sickness in SICKNESSES)
    for (const [role, who] of Object.entries({ other: 'a follower', leader: 'the leader' })) {
      scene(`${who} has ${sickness}, and is then cut off`, async (trial, play) => {
        const node = trial[role];
        await sicken(trial, node, sickness);
        await play({ tolerated, lost: [node], fault: () => trial.network.cut(node, 'nodes', 'etcd') });
      });

      scene(`${who} has ${sickness}, and another node dies`, async (trial, play) => {
        const node = trial[role];
        await sicken(trial, node, sickness);
        await play(
          diesBeside(
            trial,
            trial.others.find((one) => one !== node),
            node,
          ),
        );
      });
    }

  scene('a follower has a firewall, and the leader dies', async (trial, play) => {
    await sicken(trial, trial.other, 'a firewall');
    await play(diesBeside(trial, trial.leader, trial.other));
  });

  // Its holder and its fence have kept the key. So the others stop, and its recovery has to succeed.
  scene('the leader has a missing key, and loses only the nodes', async (trial, play) => {
    const { leader, others, network } = trial;
    await sicken(trial, leader, 'a missing key');
    const lasts = () => untilServedBy(trial, [leader]);
    await play({ tolerated, lost: others, fault: () => network.cut(leader, 'nodes'), lasts });
    // The first attempt for each lost node can end before the fence has noticed it.
    const failures = trial.judge.lines(/failed to set recovery mode NORMAL/, [leader]);
    assert.ok(failures.length <= others.length, failures.join('\n'));
  });

  // Its holder renews over an open connection, so the others stop too, until its ban has released the lock.
  scene('the leader has a wrong CA, and loses only the nodes', async (trial, play) => {
    const { ctdb, leader, network } = trial;
    await sicken(trial, leader, 'a wrong CA', trustAnotherCa);
    await play({ tolerated, lost: [leader], mayStop: ctdb.nodes, fault: () => network.cut(leader, 'nodes') });
  });
}
