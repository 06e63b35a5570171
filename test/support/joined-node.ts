// A sandbox that has joined, what `check` says about it, and what sites do to one.
import assert from 'node:assert/strict';
import { shellWord } from '../../src/base/shell-word.ts';
import { makeSite } from './join-network.ts';
import { DONE, WOULD } from './join-sandbox.ts';

export const KEYS = '/etc/ctdb-etcd';
export const DROP_INS = '/etc/systemd/system/ctdb.service.d';
export const UNIT = '/etc/systemd/system/ctdb-etcd.service';
export const RESTART = /systemctl (restart|stop) ctdb-etcd/;
export const ROLES = {
  'with CTDB and a member': ['fs1=10.0.0.1'],
  'without a member': ['fs1=10.0.0.1,ctdb-only', 'fs2=10.0.0.2'],
  'without CTDB': ['fs1=10.0.0.1,etcd-only', 'fs2=10.0.0.2,ctdb-only'],
};
export const AS_MEMBER = 'setpriv --reuid=ctdb-etcd --regid=ctdb-etcd --clear-groups';
export const AS_NOBODY = 'setpriv --reuid=65534 --regid=65534 --clear-groups';

export async function joined(list = ROLES['with CTDB and a member'], release = undefined) {
  const site = await makeSite();
  await site.init(...list);
  const node = await site.addLoneNode();
  await node.run(release ? node.join.replace('ctdb_etcd_lock', shellWord(await release.build())) : node.join);
  if (!list[0].includes('ctdb-only')) await node.untilServing();
  const bundle = `${site.directory}/fs1.bundle`;
  return { ...node, bundle, renew: () => site.init(...list), [Symbol.dispose]: site[Symbol.dispose] };
}

/** What `check` says about the set-up and its secrets, as lines of verdict, identifier and text. */
export async function findings(node, command = 'ctdb_etcd_lock') {
  const { results } = JSON.parse((await node.try(`${command} check --json`)).stdout);
  return results
    .filter(({ id }) => /^(joined|setup|warn)-/.test(id))
    .map(({ verdict, id, text }) => `${verdict} ${id} ${text}`);
}

/** Asserts that there is one finding: a warning that the event script only logs. */
export async function assertWarned(node, says, command) {
  const found = await findings(node, command);
  assert.equal(found.length, 1, found.join('\n'));
  assert.match(found[0], /^warning joined-(at-risk|outdated) [^[]*$/);
  assert.match(found[0], says);
}

/** `check` warns, `--dry-run` announces the steps, `join` takes them, and nothing is left. */
export async function assertMended(node, says) {
  await assertWarned(node, says);
  const files = await node.files();
  const announced = (await node.run(`${node.join} --dry-run`)).match(new RegExp(`^${WOULD} .*`, 'gm'));
  assert.equal(await node.files(), files);
  assert.ok((await node.run(node.join)).startsWith(announced.join('\n').replaceAll(WOULD, DONE)));
  assert.deepEqual(await findings(node), []);
  assert.match(await node.run(node.join), /^Nothing to change/);
}

export const standIn = (node, name, body) =>
  node.run(`printf '#!/bin/sh\\n%s\\n' ${shellWord(body)} >/run/bin/${name}; chmod +x /run/bin/${name}`);

/** The sandbox's etcd runs as root, so another process stands for it. */
export const dropPrivileges = (node) =>
  node.run(`${AS_MEMBER} sleep infinity >/dev/null 2>&1 & echo $! >/run/ctdb-etcd.pid
    until grep -qx sleep /proc/$!/comm; do :; done`);

// The copy belongs to root, as the data of the sandbox's etcd does.
export const MOVE_DATA = `cp -a /var/lib/ctdb-etcd/*/ /var/lib/moved; echo ETCD_DATA_DIR=/var/lib/moved >${KEYS}/local.env`;
export const RENUMBER_GROUP = 'sed -i s/^ctdb-etcd:/other:/ /etc/group; groupadd ctdb-etcd';
export const READ_AS_OTHER = `cd ${KEYS}; setpriv --reuid=65534 --regid=other --clear-groups find member.pem* -readable`;
