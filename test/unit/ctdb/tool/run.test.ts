import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readNodeStatus } from '../../../../src/ctdb/tool/node-status.ts';
import { listNodes } from '../../../../src/ctdb/tool/nodes.ts';
import { nodeTimeoutOf, readTunables } from '../../../../src/ctdb/tool/tunables.ts';

const prints =
  (stdout, code = 0) =>
  async () => ({ kind: 'exited', code, stdout, stderr: '' });
const hangs = async () => ({ kind: 'timeout' });

test('flags are read by the name of their column, whatever the exit status', async () => {
  for (const [column, cell] of [
    ['', ''],
    ['Unknown|', '0|'],
  ]) {
    const table = `|Node|IP|Disconnected|${column}Banned|Disabled|Unhealthy|Stopped|Inactive|PartiallyOnline|ThisNode|
|0|fd00::1|0|${cell}1|0|0|0|1|0|Y|
|2|fd00::3|1|${cell}0|0|1|0|1|0|N|
`;
    const nodes = await readNodeStatus(prints(table, 11));
    assert.deepEqual(
      nodes.map((node) => [node.pnn, node.address, ...Object.keys(node).filter((key) => node[key] === true)]),
      [
        [0, 'fd00::1', 'isThisNode', 'isBanned', 'isInactive'],
        [2, 'fd00::3', 'isDisconnected', 'isUnhealthy', 'isInactive'],
      ],
    );
  }
});

test('silence is not taken for a cluster without nodes, or for default tunables', async () => {
  for (const read of [listNodes, readNodeStatus, readTunables]) assert.equal(await read(hangs), undefined);
  assert.deepEqual(await listNodes(prints('', 1)), []);
});

test('keepalive 2/3 gives a node up after 6 to 8 s', async () => {
  const tunables = await readTunables(prints('KeepaliveInterval   = 2\nKeepaliveLimit      = 3\n'));
  assert.deepEqual(nodeTimeoutOf(tunables), { earliestMs: 6_000, latestMs: 8_000 });
});
