// The setting that etcd 3.6 has renamed, in local.env: `join`, `check`, and the block that removes it.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { makeSandbox } from '../support/join-sandbox.ts';
import { lacks } from '../support/namespaces.ts';
import { waitFor } from '../support/wait.ts';

const CHANGELOG = readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8');
const REMOVE = /^```sh remove-setting\n([^`]*)/m.exec(CHANGELOG)[1];
const LOCAL = '/etc/ctdb-etcd/local.env';
const OLD = 'ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION';
const NEW = 'ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION';

/** Debian has no etcd 3.6, so `join` gets a program that only tells a version. The sandbox runs its real etcd all the same. */
const joinWith = (version) => `printf '#!/bin/sh\\necho etcd Version: ${version}\\n' >/run/named
  chmod 755 /run/named; ctdb_etcd_lock join --etcd /run/named /run/keys/vote.bundle`;

const INIT =
  'ctdb_etcd_lock init --name FILES --out /run/keys vote=10.0.0.1,etcd-only fs1=10.0.0.2,ctdb-only';

async function memberWith(version) {
  const node = await makeSandbox('10.0.0.1');
  await node.run(`${INIT}\n${joinWith(version)}`);
  await waitFor('the member serves', async () => (await node.try('ctdb_etcd_lock status')).status === 1);
  return node;
}

async function isWarned(node) {
  const { results } = JSON.parse((await node.try('ctdb_etcd_lock check --json')).stdout);
  return results.some(
    ({ verdict, id, text }) => verdict === 'warning' && id === 'joined-at-risk' && text.includes(LOCAL),
  );
}

describe('local.env', { skip: lacks('sandbox') }, () => {
  test('with the line of a downgrade makes join refuse the step to etcd 3.6, until the line is removed', async () => {
    using node = await memberWith('3.5.32');
    await node.run(`echo ${OLD}=true >${LOCAL}`);
    assert.equal((await node.try(joinWith('3.5.32'))).stderr, '');
    const files = await node.files();
    await assert.rejects(node.run(joinWith('3.6.14')), /local\.env.*\[join-settings\]/);
    assert.equal(await node.files(), files);
    await node.run(`${REMOVE}${joinWith('3.6.14')}`);
  });

  test('loses the line also if its value is quoted, and keeps a false one, and its link', async () => {
    using node = await makeSandbox('10.0.0.1');
    const kept = `${OLD}="false"\nA=true\n`;
    const removed = `${OLD}="true"\n${NEW}='true'\n ${OLD} = true\r\n`;
    await node.run(
      `mkdir -p /etc/ctdb-etcd; ln -s /run/own ${LOCAL}; cat >${LOCAL} <<'END'\n${removed}${kept}END`,
    );
    assert.equal(await node.run(`${REMOVE}cat /run/own`), kept);
  });

  test('is named by check only if both names have a value', async () => {
    using node = await memberWith('3.6.14');
    for (const [text, conflicts] of [
      [`${OLD}=true`, true],
      [`# \\xe4\\r\\n ${OLD} = "false"\\r\\n`, true],
      [`#${OLD}=true\\n${NEW}=true`, false],
      [`${OLD}=true\\n${NEW}=`, false],
    ]) {
      await node.run(`printf '${text}' >${LOCAL}`);
      assert.equal(await isWarned(node), conflicts, text);
    }
  });

  test('with the other name is only a warning of join with etcd 3.5 and 3.7, which start with it', async () => {
    for (const [version, other] of [
      ['3.5.32', NEW],
      ['3.7.1', OLD],
    ]) {
      // A new member, because join does not take one from the sandbox's etcd to 3.7.
      using node = await makeSandbox('10.0.0.1');
      await node.run(`${INIT}; mkdir /etc/ctdb-etcd; echo ${other}=true >${LOCAL}`);
      assert.match(await node.run(`${joinWith(version)} 2>&1`), /local\.env.*\[join-settings\]/);
    }
  });
});
