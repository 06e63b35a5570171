import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bootstrapIdOf, nodeText, parseNodes, parseProfile } from '../../../src/bundle/cluster.ts';

test('a node keeps its role, and its address gets one spelling', () => {
  const nodes = parseNodes(['a=[FD00:0:0::1]', 'b=fd00::0002,ctdb-only', 'c.example=fd00::3,etcd-only']);
  assert.deepEqual(nodes.map(nodeText), ['a=fd00::1', 'b=fd00::2,ctdb-only', 'c.example=fd00::3,etcd-only']);
});

test('names that would be more than text, and lists that cannot make a cluster, are refused', () => {
  const names = [
    '',
    '../a',
    '-a',
    'a b',
    'a\n',
    '%H',
    '$a',
    'a/O',
    'a,b',
    'ä',
    'a'.repeat(65),
    'ctdb-etcd-member',
  ];
  const hosts = [
    '',
    'fs1',
    '10.0.0.1:2379',
    '10.0.0.1/24',
    '127.0.0.1',
    '0.0.0.0',
    '0::1',
    'fe80::1',
    'fd00::1%eth0',
  ];
  for (const nodes of [
    ...names.map((name) => [`${name}=10.0.0.1`]),
    ...hosts.map((host) => [`a=${host}`]),
    ...['other', 'etcd-only', 'ctdb-only', 'retired'].map((role) => [`a=10.0.0.1,${role}`]),
    ['10.0.0.1'],
    ['a=10.0.0.1', 'A=10.0.0.2'],
    ['a=fd00::1', 'b=fd00:0::1'],
    ['a=fd00::1', 'b=10.0.0.2'],
  ])
    assert.throws(() => parseNodes(nodes), { id: 'init-argument' }, String(nodes));
  assert.throws(() => parseProfile('constructor'), { id: 'init-argument' });
});

test('the cluster ID is the one that etcd 3.5.30 logs for these members, in any order', () => {
  const nodes = parseNodes(['a=10.0.0.1', 'b=10.0.0.2', 'c=10.0.0.3', 'd=10.0.0.4,ctdb-only']);
  for (const order of [nodes, nodes.toReversed()])
    assert.equal(
      bootstrapIdOf({ nodes: order, token: '0123456789abcdef0123456789abcdef' }),
      String(0x4a696db365db97c1n),
    );
});
