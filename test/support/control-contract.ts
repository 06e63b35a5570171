// What the fence relies on in ctdbd. test/ctdb/control.test.ts holds four releases of CTDB to it, and
// test/conformance/fence.test.ts the fake ctdbd.
import assert from 'node:assert/strict';
import { ControlClient } from '../../src/ctdb/socket/control.ts';
import { waitFor } from './wait.ts';
import { stateOf } from './fence-doubles.ts';

export const PUBLIC_ADDRESSES = ['10.99.0.7', 'fd00:99::7'];

/** A client that records what it hears. */
export function connectTo(path) {
  const heard = { leaders: [], notes: [], ends: [] };
  const client = new ControlClient(path, (error) => heard.ends.push(error));
  client.listen({ onLeader: (pnn) => heard.leaders.push(pnn), onNote: (note) => heard.notes.push(note) });
  const state = () => new Promise((resolve) => client.readState(resolve));
  const until = (what, isTrue) =>
    waitFor(
      what,
      async () => {
        assert.deepEqual(heard.ends, []);
        const now = await state();
        return isTrue(now) && now;
      },
      { withinMs: 60_000 },
    );
  return { client, heard, state, until, [Symbol.dispose]: () => client.close() };
}

/**
 * @param bed node 0 of a healthy cluster, in which node 1 is connected and node 2 has never run: `socket`, `addresses`,
 * `hasBroadcasts`, and what an administrator can do and see there
 */
export async function checkControlContract(bed) {
  using own = connectTo(bed.socket);
  const { client, heard, until } = own;

  const first = await until(
    'the node serves',
    ({ runState, isRecovering, isUnhealthy, vnnMap, publicAddresses }) =>
      runState === 'running' &&
      !isRecovering &&
      !isUnhealthy &&
      vnnMap.length > 1 &&
      publicAddresses.length > 0,
  );
  assert.deepEqual(
    {
      ...first,
      nodes: first.nodes.map(({ pnn, address, isDisconnected }) => [pnn, address, isDisconnected]),
      publicAddresses: first.publicAddresses.toSorted(),
      generation: 7,
      clients: 2,
    },
    stateOf({
      nodes: bed.addresses.map((address, pnn) => [pnn, address, pnn === 2]),
      vnnMap: [0, 1],
      publicAddresses: PUBLIC_ADDRESSES,
    }),
  );

  assert.ok(first.clients > 1);

  const answered = [];
  for (const pnn of [2, 1, 1, 1]) client.ping(pnn, (giveUpMs) => answered.push([pnn, giveUpMs]));
  await until('node 1 has answered', () => answered.length >= 3);
  assert.deepEqual(answered, [
    [1, Infinity],
    [1, 25_000],
    [1, 25_000],
  ]);

  const note = { kind: 'standing', pnn: 0, standing: 'inactive', for: [2] };
  client.send('all', note);
  await until('the note has come back', () => heard.notes.length > 0);
  assert.deepEqual(heard.notes, [note]);
  if (bed.hasBroadcasts) await until('a leader broadcasts', () => [0, 1].includes(heard.leaders.at(-1)));

  await bed.setTunable('KeepaliveLimit', 7);
  await until('the keepalive has changed', ({ deadMs }) => deadMs === 35_000);

  // The answers to three pings bring all limits of a node, and the smallest one counts.
  await bed.setTunable('ControlTimeout', 30);
  await until('ControlTimeout has changed', ({ controlTimeoutMs }) => controlTimeoutMs === 30_000);
  const limits = [];
  for (let nth = 0; nth < 3; nth += 1) client.ping(0, (giveUpMs) => limits.push(giveUpMs));
  await until('node 0 has answered', () => limits.length === 3);
  assert.equal(limits[2], 30_000);

  await bed.turnLeaderRoleOff();
  await until('the leader role is off', ({ mayLead }) => !mayLead);

  client.ban(0, 200);
  const banned = await until('the node is frozen', ({ isFrozen }) => isFrozen);
  assert.deepEqual([banned.banS, banned.isRecovered, banned.isRecovering], [200, false, true]);
  client.ban(0, 100);
  await until('the ban is replaced', ({ banS }) => banS === 100);
  client.deferRecovery(7);
  await waitFor('recoveries are deferred', () => bed.isRecoveryDeferred(7));

  await bed.stop();
  let hasChanged = false;
  await waitFor('the flags have changed', () => {
    client.checkState((answer) => (hasChanged ||= answer));
    return hasChanged;
  });
  await until('the node is stopped', ({ isStopped }) => isStopped);
  await bed.setTunable('EnableBans', 0);
  await until('bans are off', ({ mayBan }) => !mayBan);
}
