import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decide, RULE } from '../../../src/fence/rule.ts';
import { situationOf } from '../../../src/fence/situation.ts';
import { LIMITS, factsOf } from '../../support/fence-doubles.ts';

// Node 1 of three looks at node 0, unless an example says otherwise. Node 2 answers.
const DUE = { silentMs: LIMITS.patienceMs };
const LAST_MOMENT = { silentMs: LIMITS.lastMomentMs };
const GIVEN_UP = { link: 'given-up', silentMs: 25_000 };
const CLOSED = { link: 'closed' };
const HUNG = { silentMs: LIMITS.patienceMs };
const [heldBy, unproven] = [true, undefined].map((isRenewing) => (pnn) => ({ pnn, isRenewing }));
const NO_ETCD = { lockAgeMs: 5_000 };

const EXAMPLES = [
  [
    'all nodes shut down, and etcd goes first',
    'serve',
    { self: { stage: 'shutdown' }, 0: CLOSED, ...NO_ETCD },
  ],
  ['it is cut off while it shuts down', 'fence-no-etcd', { self: { stage: 'shutdown' }, 0: DUE, ...NO_ETCD }],
  ['it is stopped while it shuts down', 'fence-inactive', { self: { stage: 'shutdown', isInactive: true } }],
  [
    'its ctdbd hangs, and the last ping was late',
    'fence-ctdbd',
    { self: { silentMs: LIMITS.patienceMs - 250 }, 0: DUE, 2: DUE },
  ],
  ['its ctdbd hangs', 'fence-ctdbd', { self: HUNG }],
  ['its ctdbd has never answered', 'fence-ctdbd', { self: { ...HUNG, stage: 'unknown' }, peers: [] }],
  ['the ctdbd of the only node hangs', 'serve', { self: HUNG, peers: [] }],
  ['it has been stopped or banned', 'fence-inactive', { self: { isInactive: true } }],
  ['it is banned, and its sessions are ended', 'serve', { self: { isInactive: true }, isFenced: true }],
  ['the only node is stopped', 'serve', { self: { isInactive: true }, peers: [] }],
  ['a node of higher rank is back', 'fence-reset', { outrankedBy: 2 }],
  ['it steps down before the others are lost', 'fence-unhealthy', { stepsDown: true }],
  [
    'a holder renews that neither its record nor a broadcast names',
    'fence-other-side',
    { 0: GIVEN_UP, holder: heldBy(undefined) },
  ],
  [
    'the same, where CTDB has no broadcasts',
    'serve',
    { 0: GIVEN_UP, holder: heldBy(undefined), hasBroadcasts: false },
  ],
  [
    'it is stopped in a half cut',
    'fence-half-cut',
    { self: { isStopped: true }, 0: { ...DUE, standing: 'inactive' } },
  ],
  ['all nodes answer, and etcd does not', 'serve', NO_ETCD],
  ['it has had no recovery yet', 'serve', { self: { stage: 'new' }, 0: CLOSED, ...NO_ETCD }],
  ['a node is due, and etcd is silent', 'fence-no-etcd', { 0: DUE, leader: 2, ...NO_ETCD }],
  [
    'a leader leads on after the give-up, and etcd is silent',
    'serve',
    { 0: GIVEN_UP, leader: 2, ...NO_ETCD },
  ],
  ['a lost node renews the lock', 'fence-other-side', { 0: DUE, holder: heldBy(0) }],
  ['a lost node has the key, and there is time left', 'no-holder', { 0: DUE, holder: unproven(0) }],
  ['a lost node has the key at the last moment', 'fence-other-side', { 0: LAST_MOMENT, holder: unproven(0) }],
  ['a lower node serves beyond a half cut', 'fence-half-cut', { 0: { ...DUE, standing: 'serving' } }],
  [
    'a higher node serves beyond a half cut',
    'serve',
    { 2: { ...DUE, standing: 'serving' }, holder: heldBy(0) },
  ],
  ['a lower node waits beyond a half cut', 'serve', { 0: { ...DUE, standing: 'waiting' } }],
  ['it holds the lock in a half cut', 'serve', { 0: { ...DUE, standing: 'serving' }, holder: heldBy(1) }],
  [
    'it may not lead, and would outrank a node that can take the free lock',
    'fence-half-cut',
    {
      self: { isServing: false, mayLead: false },
      2: { ...GIVEN_UP, standing: 'waiting' },
      holder: undefined,
    },
  ],
  ['the lock is free, and it is in the minority', 'fence-no-lock', { 0: DUE, 2: DUE, holder: undefined }],
  [
    'the lock is free, and it has led',
    'fence-no-lock',
    { self: { claimsLead: true }, 0: DUE, holder: undefined },
  ],
  ['the lock is free, and it is in the majority', 'no-holder', { 0: DUE, holder: undefined }],
  [
    'the lock is free, and an exited node abstains',
    'no-holder',
    { 0: DUE, 2: CLOSED, lastLeader: 0, holder: undefined },
  ],
  ['the holder is on its side', 'serve', { 0: DUE }],
];

for (const [name, verdict, changes] of EXAMPLES)
  test(`${verdict}: ${name}`, () => assert.equal(decide(factsOf(changes)), verdict));

test('each row of the rule has an example', () => {
  const rows = EXAMPLES.map(([, , changes]) =>
    RULE.findIndex(([, fits]) => fits(situationOf(factsOf(changes)))),
  );
  assert.deepEqual(new Set(rows), new Set([-1, ...RULE.keys()]));
});
