import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeOfHolder } from '../../../src/ctdb/holder-node.ts';

const NODES = [
  { pnn: 0, address: '192.0.2.1' },
  { pnn: 2, address: '192.0.2.11' },
];

for (const [what, record, pnn] of [
  ['with the address of a node among others', { addresses: ['198.51.100.7', '192.0.2.11'] }, 2],
  ['with the addresses of two nodes', { addresses: ['192.0.2.1', '192.0.2.11'] }, undefined],
  ['with the address of no node', { addresses: ['192.0.2.111'] }, undefined],
  ['without addresses', {}, undefined],
  ['without a record', null, undefined],
])
  test(`a holder ${what} is on ${pnn === undefined ? 'no known node' : 'that node'}`, () => {
    assert.equal(nodeOfHolder(record, NODES)?.pnn, pnn);
  });
