import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodes } from '../../../src/bundle/cluster.ts';
import { describeContender } from '../../../src/commands/contender.ts';
import { knownNodesOf, nodeName } from '../../../src/commands/node-name.ts';

const nodes = parseNodes(['fs1=10.0.0.1,retired', 'tie=10.0.0.9,etcd-only', 'fs2=10.0.0.2', 'fs3=10.0.0.3']);
const known = knownNodesOf({ nodes });

test('a node has the same name by its number, by its address and as the holder', () => {
  const record = { host: 'fs2.example.com', addresses: ['192.0.2.7', '10.0.0.2'], process: { pid: 7 } };
  const name = 'fs2 (node 1, 10.0.0.2)';
  assert.equal(nodeName({ pnn: 1 }, known), name);
  assert.equal(nodeName({ address: '10.0.0.2' }, known), name);
  assert.equal(describeContender({ record }, [...known, ...known]), `${name}, pid 7`);
});

test('what is not known is left out', () => {
  assert.equal(nodeName({ address: '10.0.0.9' }, known), 'tie (10.0.0.9)');
  assert.equal(nodeName({ pnn: 1 }, [{ pnn: 1, address: '10.0.0.2' }]), 'node 1 (10.0.0.2)');
  assert.equal(nodeName({ pnn: 7 }, known), 'node 7');
  assert.equal(nodeName({ name: 'fs9' }, known), 'fs9');
});

test('a holder that this node does not list does not get the name of the node with its number', () => {
  const record = { host: 'old', pnn: 1, addresses: ['10.0.0.77'], process: { pid: 7 } };
  assert.equal(describeContender({ record }, known), 'old (node 1, 10.0.0.77), pid 7');
});
