// What `check` says when the installed files, ctdbd's nodes and etcd's members disagree.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnosticText } from '../../../../src/base/diagnostic.ts';
import { runChecks } from '../../../../src/commands/check/checklist.ts';
import { needsAction } from '../../../../src/commands/check/finding.ts';
import { DEFAULT_TUNABLES } from '../../../../src/ctdb/tool/tunables.ts';
import { findRefusedCallers } from '../../../../src/inspect/callers.ts';
import { healthyFacts } from '../../../support/facts.ts';

const nodes = (...pnns) => pnns.map((pnn) => ({ pnn, address: `10.0.0.${pnn + 1}` }));

/** Node 0 of three, from `join`, with the member etcd1. */
function joinedFacts() {
  const facts = healthyFacts();
  facts.joined = {
    state: 'joined',
    clusterId: String(0xabc),
    members: [1, 2, 3].map((id) => ({ name: `etcd${id}`, url: `http://etcd${id}:2379` })),
    retired: ['10.0.0.9'],
    own: {
      name: 'etcd1',
      endpoint: 'etcd1:2379',
      service: { subState: 'running', fileState: 'enabled', restarts: 0, startedAgoMs: 1_000 },
    },
    outdatedFiles: [],
    risks: [],
  };
  Object.assign(facts.ctdb, {
    roles: nodes(0, 1, 2).map((node) => ({ ...node, isThisNode: node.pnn === 0 })),
    listedNodes: nodes(0, 1, 2),
    refusedCallers: [],
    peers: [{ pnn: 1, tunables: DEFAULT_TUNABLES, nodes: nodes(0, 1, 2) }],
  });
  return facts;
}

const FOURTH = { id: '4', name: 'etcd4', clientUrls: ['http://etcd4:2379'] };
const add = (member) => (facts) => facts.memberLists[0].members.push(member);
const down = (index) => (facts) => {
  const [{ endpoint }] = facts.probes.splice(index, 1);
  facts.unreachable = [{ id: 'net-refused', message: 'connection refused', endpoint }];
};
const remove = (index) => [down(index), (facts) => facts.memberLists[0].members.splice(index, 1)];
const service = (state) => (facts) => Object.assign(facts.joined.own.service, state);
const risk = (one) => (facts) => facts.joined.risks.push(one);
const ctdb = (changes) => (facts) => Object.assign(facts.ctdb, changes);
const peerHas = (list) => (facts) => (facts.ctdb.peers[0].nodes = list);
const top = (changes) => (facts) => Object.assign(facts, changes);
const alone = (facts) => {
  for (const node of facts.ctdb.roles) node.isDisconnected = !node.isThisNode;
  facts.ctdb.peers = [];
};
const heldAt = (address) => (facts) => {
  facts.view.contenders[0].record.addresses = [address];
  facts.ctdb.leader = { kind: 'none' };
};
const reversed = nodes(0, 1, 2).map(({ pnn, address }) => ({ pnn: 2 - pnn, address }));
const namesake = (facts) => (facts.hostName = facts.view.contenders[0].record.host);

/** The state, the changes that make it, all that then needs action, and what the first of that says. */
const ROWS = [
  ['all agree', [], ''],
  [
    'a node was appended',
    [ctdb({ listedNodes: nodes(0, 1, 2, 3) })],
    'ctdb-reload',
    /lacks node 3.*reloadnodes/,
  ],
  ['a node was retired', [ctdb({ listedNodes: nodes(0, 1) })], 'ctdb-reload', /has node 2.*reloadnodes/],
  [
    'an address was changed',
    [ctdb({ listedNodes: [...nodes(0, 1), { pnn: 2, address: '10.0.0.7' }] })],
    'ctdb-reload',
    /undo.*retire/,
  ],
  ['the list cannot be read', [ctdb({ listedNodes: 'unknown' })], 'ctdb-unknown'],
  ['a peer does not show its list', [peerHas('unknown')], 'ctdb-unknown'],
  ['a peer has another node', [peerHas(nodes(0, 1, 2, 3))], 'ctdb-nodes-differ', /node 1 has node 3.* join /],
  ['a peer has another order', [peerHas(reversed)], 'ctdb-nodes-differ', /^(?!.*reloadnodes).*restart CTDB/],
  [
    'the order was changed',
    [ctdb({ listedNodes: reversed })],
    'ctdb-reload',
    /undo.*passwords; only if.*restart CTDB/,
  ],
  ['a peer lacks a node', [peerHas(nodes(0, 1))], 'ctdb-nodes-differ', /node 1 lacks node 2/],
  [
    'the lists differ without join',
    [peerHas(nodes(0, 1)), top({ joined: undefined })],
    'ctdb-nodes-differ',
    /same list/,
  ],

  ['a new node calls', [ctdb({ refusedCallers: ['10.0.0.4'] })], 'ctdb-stranger', /10\.0\.0\.4.*reloadnodes/],
  ['a retired node calls', [ctdb({ refusedCallers: ['10.0.0.9'] })], 'ctdb-stranger', /retired.* leave/],
  ['a node has just been let in', [ctdb({ refusedCallers: ['10.0.0.3'] })], ''],
  [
    'a node calls that only this one does not know',
    [ctdb({ refusedCallers: ['10.0.0.4'] }), peerHas(nodes(0, 1, 2, 3))],
    'ctdb-nodes-differ',
  ],
  ['an unknown node holds the lock', [heldAt('10.0.0.4')], 'ctdb-rival', /stop CTDB there/],
  ["the holder has this node's host name", [heldAt('10.0.0.2'), namesake], 'ctdb-rival', /run check there/],
  [
    'this node holds the lock',
    [heldAt('10.0.0.1'), top({ hostName: 'new' })],
    'ctdb-rival',
    /by hand.*CTDB here, /,
  ],
  ['the holder refuses this node', [heldAt('10.0.0.2'), alone], 'ctdb-rival ctdb-node-down', /reloadnodes/],

  ['this node reaches no other', [alone], 'ctdb-node-down', /Split brain.* start CTDB/],

  ['only prepared', [top({ joined: { state: 'prepared' } })], 'joined-prepared'],
  [
    'the record of join is damaged',
    [top({ joined: { state: 'unreadable', failure: { id: 'setup-damaged', message: '' } } })],
    'setup-damaged',
  ],
  [
    'a file is outdated',
    [(facts) => facts.joined.outdatedFiles.push('/a')],
    'joined-outdated',
    /\/a; .*join/,
  ],
  [
    'the member has a risk',
    [risk({ message: 'no room', remedy: 'make some' })],
    'joined-at-risk',
    /no room; make/,
  ],
  ['only root could tell of a risk', [risk({ message: 'no access', isNote: true })], ''],
  ['the member is not enabled', [service({ fileState: 'disabled' })], 'joined-at-risk', /systemctl enable/],
  ['the member is enabled until the boot', [service({ fileState: 'enabled-runtime' })], 'joined-at-risk'],
  ['systemd does not say what it starts', [service({ fileState: undefined })], 'joined-at-risk', /not say/],
  ['the node has no member', [(facts) => (facts.joined.own = undefined)], ''],
  ['etcd has grown', [add(FOURTH)], 'joined-behind', /added etcd4/],
  ['etcd has a learner', [add({ ...FOURTH, isLearner: true })], ''],
  ['etcd has no quorum to confirm its list', [add(FOURTH), top({ view: undefined })], 'members-missing'],
  ['another etcd answers', [add(FOURTH), (facts) => (facts.joined.clusterId = '1')], 'members-missing'],
  ['etcd has shrunk', remove(2), 'members-few joined-behind', /removed etcd3/],
  ['this node is retired', remove(0), 'members-few joined-retired', / leave/],
  [
    'a member is being replaced',
    [...remove(2), add({ id: '5', name: '', clientUrls: [], isLearner: true })],
    'net-refused members-few',
  ],

  [
    'the member waits for a restart',
    [down(0), service({ subState: 'auto-restart' })],
    'joined-member members-few',
    /journalctl/,
  ],
  [
    'the member has just been restarted again',
    [down(0), service({ restarts: 5 })],
    'joined-member members-few',
    /journalctl/,
  ],
  [
    'systemd prepares yet another restart of the member',
    [down(0), service({ subState: 'start-pre', restarts: 5, startedAgoMs: 1e6 })],
    'joined-member members-few',
    /journalctl/,
  ],
  [
    'systemd prepares the first start',
    [down(0), service({ subState: 'start-pre' })],
    'net-refused members-few',
  ],
  [
    'the member was restarted long ago',
    [down(0), service({ restarts: 5, startedAgoMs: 1e6 })],
    'net-refused members-few',
  ],
  [
    'the member is stopped',
    [down(0), service({ subState: 'dead' })],
    'joined-member members-few',
    /enable --now/,
  ],
  ['systemd does not say', [down(0), service({ subState: undefined })], 'net-refused members-few'],
  ["another machine's member is down", [down(1), service({ restarts: 5 })], 'net-refused members-few'],
];

for (const [state, changes, ids, says] of ROWS)
  test(`${state}: ${ids || 'nothing to do'}`, () => {
    const facts = joinedFacts();
    for (const change of changes) change(facts);
    const found = runChecks(facts).filter(needsAction);
    assert.equal(found.map(({ id }) => id).join(' '), ids);
    if (says) assert.match(found.map(diagnosticText).join('\n'), says);
  });

test('many ended connections show a refused node, and those of a monitor do not', async () => {
  const lines = (peer, count) => `0      0      10.0.0.1:4379 ${peer}:40000       \n`.repeat(count);
  const stdout = lines('10.0.0.4', 20) + lines('10.0.0.50', 6) + lines('[fd00::4]', 500);
  assert.deepEqual(await findRefusedCallers(async () => ({ kind: 'exited', code: 0, stdout })), [
    '10.0.0.4',
    'fd00::4',
  ]);
  assert.equal(await findRefusedCallers(async () => ({ kind: 'missing' })), 'unknown');
});
