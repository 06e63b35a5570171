/** Stops the node's etcd member for good. It stays a member in the eyes of the others, until the node is retired. */
import { existsSync } from 'node:fs';
import { chown, readFile, realpath, rename } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { CLIENT_PORT } from '../../bundle/cluster.ts';
import { readMounts } from '../../inspect/storage/mounts.ts';
import { asidePrefixOf, findDataPlace, partsOf, readSetting } from '../../setup/member/data.ts';
import { listMembers, ownerOf } from '../../setup/member/reach.ts';
import { hasAcl } from '../../setup/node/acl.ts';
import { onPath, syncDirectory } from '../../setup/node/files.ts';
import { FILES, KEY_DIRECTORY, SERVICE, STATE_DIRECTORY } from '../../setup/node/layout.ts';
import { mustRun, unhurried } from '../../setup/node/must-run.ts';
import type { Plan } from '../../setup/node/plan.ts';
import { statIfPresent, textOf } from '../../setup/node/read.ts';
import { readUnit } from '../../setup/node/systemd.ts';
import type { CommandContext } from '../context.ts';

const USERS = '/etc/passwd';

export async function planMember(plan: Plan, { run, clock }: CommandContext): Promise<void> {
  const unit = await readUnit(run, SERVICE);
  if (unit.isRunning || unit.isEnabled) {
    await reportQuorum(plan);
    plan.addCommand('systemctl', 'disable', '--now', SERVICE);
  }
  const seconds = Math.floor(clock.wallNow() / 1_000);
  const standard = (await readSetting('ETCD_DATA_DIR')) ?? STATE_DIRECTORY;
  const place = await findDataPlace(standard);
  const isMoved = place.data !== standard || place.wal !== `${standard}/member/wal`;
  const moves =
    isMoved || (await hasMounts())
      ? partsOf(place).map((part) => [part, `${asidePrefixOf(part, standard)}${seconds}`] as const)
      : [[STATE_DIRECTORY, `${STATE_DIRECTORY}.${seconds}`] as const];
  for (const [from, to] of moves.filter(([path]) => existsSync(path))) {
    const move = async (): Promise<void> => {
      // The next system user may get the number of the member's.
      if (existsSync(STATE_DIRECTORY)) await chown(STATE_DIRECTORY, 0, 0);
      await rename(from, to);
      await syncDirectory(dirname(to));
    };
    plan.steps.push({ text: `move ${from} to ${to}`, apply: () => onPath(from, move) });
  }
  // The user owns the directories that the site has made for the data.
  if (isMoved) return;
  // userdel knows only this file, and a user with another home is not the one that `join` made.
  const users = await onPath(USERS, () => readFile(USERS, 'latin1'));
  const [, , , gid, , home] =
    users
      .split('\n')
      .find((line) => line.startsWith(`${SERVICE}:`))
      ?.split(':') ?? [];
  if (home !== STATE_DIRECTORY) return;
  // The directory stays if it has files of the site, and the next user and group may get the member's numbers.
  const directory = await statIfPresent(KEY_DIRECTORY);
  if (directory?.gid === Number(gid)) plan.addCommand('chgrp', '0', KEY_DIRECTORY);
  if (directory !== undefined && (await hasAcl(unhurried(run), KEY_DIRECTORY)))
    plan.addRepair(`take ${SERVICE} out of the ACL of ${KEY_DIRECTORY}`, () =>
      mustRun(run, 'setfacl', '-n', '-x', `u:${SERVICE}`, KEY_DIRECTORY),
    );
  plan.addCommand('userdel', SERVICE);
}

/** A mount point cannot be renamed, and one further down would bring the data back with the next boot. */
async function hasMounts(): Promise<boolean> {
  const directory = `${await realpath(dirname(STATE_DIRECTORY))}/${basename(STATE_DIRECTORY)}/`;
  return (await readMounts()).some(({ point }) => `${point}/`.startsWith(directory));
}

/** Says what becomes of the other members without this one. */
async function reportQuorum(plan: Plan): Promise<void> {
  const own = await readSetting('ETCD_ADVERTISE_CLIENT_URLS');
  const address = /\/\/\[?(.+?)\]?:\d+$/.exec(own ?? '')?.[1];
  // The member cannot run without its address, so the others lose nothing here.
  if (address !== undefined && ownerOf(address) === 'other') {
    plan.next.push(
      `the member at ${address} stays in etcd, and this machine does not have that address: if it is a clone, leave the original as it is, and run join with this machine's bundle`,
    );
    return;
  }
  const known = /ETCDCTL_ENDPOINTS='(.*?)'/.exec(await textOf(FILES.etcdctl))?.[1]?.split(',') ?? [];
  const credentials = { ca: await textOf(FILES.ca), client: await textOf(FILES.client) };
  // The others know best: the files here are as old as the last `join`, and a removed member is told nothing more.
  const members = await listMembers(
    known.filter((url) => url !== own),
    credentials,
  );
  const voters = members?.filter((member) => !('isLearner' in member));
  // A member has no client URL until it has run with a quorum.
  const urls =
    voters?.map(({ peerURLs = [] }) => peerURLs[0]?.replace(/\d+$/, String(CLIENT_PORT)) ?? '') ?? known;
  if (own === undefined || !urls.includes(own)) return;
  const answers = await Promise.all(
    urls.filter((url) => url !== own).map((url) => listMembers([url], credentials)),
  );
  const remaining = answers.filter((answer) => answer !== undefined).length;
  const needed = Math.floor(urls.length / 2) + 1;
  const retire = 'give it to init as NAME=ADDRESS,retired, and run join on the other nodes';
  if (remaining >= needed) plan.next.push(`unless all nodes leave, retire this one: ${retire}`);
  else
    plan.warnings.push({
      id: 'leave-quorum',
      message: `etcd has no quorum without this member, so no node can hold the lock: it needs ${needed} of ${urls.length} members, and ${remaining} of the others answer`,
      remedy: `unless all nodes leave, start the other members, or retire this node first: ${retire}`,
    });
}
