import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EtcdError } from '../../../src/base/errors.ts';
import { waitToDelete } from '../../../src/commands/release/holder-wait.ts';

const TTL_MS = 9_000;

/**
 * Waits from the instant 0 on a lease whose history is given. Resolves to the outcome and its instant.
 * @param renewals their instants, the first of them before 0
 * @param elections `[atMs, extraMs, isShown]`: a new raft leader restarts the lease, and the headers may show its term
 * @param outage from when until when etcd does not answer
 */
async function wait({
  renewals,
  elections = [],
  outage = [],
  keepsKey = false,
  deadAtMs = Infinity,
  holder = {},
}) {
  let nowMs = 0;
  const clock = {
    now: () => nowMs,
    at(atMs, wake) {
      assert.ok(atMs < 100_000, 'The wait does not end');
      nowMs = atMs;
      queueMicrotask(wake);
      return () => undefined;
    },
  };
  const leftMs = () => {
    const [, endMs] = [
      ...renewals.map((atMs) => [atMs, atMs + TTL_MS - 1]),
      ...elections.map(([atMs, extraMs]) => [atMs, atMs + TTL_MS + extraMs]),
    ]
      .sort(([a], [b]) => a - b)
      .findLast(([atMs]) => atMs <= nowMs);
    return endMs - nowMs;
  };
  const key = { key: 'a', createRevision: 1n, leaseId: '10', isNamedByLease: true };
  const member = {
    timeToLive: () => ({ remainingMs: Math.floor(leftMs() / 1_000) * 1_000, grantedTtlMs: TTL_MS }),
    readDirectory: () => ({
      header: { raftTerm: elections.filter(([atMs, , isShown]) => isShown && atMs <= nowMs).length },
      keys: leftMs() >= 0 || keepsKey ? [key] : [],
    }),
  };
  const call = async (send) => {
    if (outage[0] <= nowMs && nowMs < outage[1]) throw new EtcdError('timeout', 'etcd1:2379', 'no answer');
    return send(member);
  };
  const outcome = await waitToDelete(
    { ...key, record: { host: 'fs1', ttlMs: TTL_MS, refreshMs: 2_000 }, ...holder },
    { members: { call } },
    {
      clock,
      out: { write: () => undefined },
      interrupted: new AbortController().signal,
      host: { hostName: 'fs1', isDead: () => nowMs >= deadAtMs },
    },
  ).catch((error) => (error instanceof EtcdError ? 'failed' : Promise.reject(error)));
  return [outcome, nowMs];
}

for (const [fact, history, expected] of [
  ['a key may go with the next renewal', { renewals: [-500, 1_500] }, ['deletable', 1_500]],
  ['a renewal just before the wait does not count', { renewals: [0] }, ['gone', 9_000]],
  ['a holder that was late has to renew twice', { renewals: [-1_000, 3_000, 5_000] }, ['deletable', 5_000]],
  ['a single renewal of a late holder is not enough', { renewals: [-5_000, 1_000] }, ['gone', 10_000]],
  [
    'a holder that is always late is released too',
    { renewals: [-5_000, 1_000, 7_000] },
    ['deletable', 7_000],
  ],
  ['a new raft term is no renewal', { renewals: [-500], elections: [[1_400, -1, true]] }, ['gone', 10_400]],
  [
    'a lease with more than its TTL was not renewed, whatever the term',
    { renewals: [-500], elections: [[1_400, 1_000, false]] },
    ['gone', 11_500],
  ],
  [
    'an election just before the wait is no renewal',
    { renewals: [-3_000], elections: [[-100, 5_000, true]] },
    ['gone', 14_000],
  ],
  [
    'a renewal after an election counts',
    { renewals: [-500, 1_500, 3_500], elections: [[1_000, 1_000, true]] },
    ['deletable', 3_500],
  ],
  [
    'the wait outlasts an outage of etcd, after which the holder has to renew twice',
    { renewals: [-500, 7_500, 9_500, 11_500], outage: [500, 7_000] },
    ['deletable', 9_500],
  ],
  ['an outage of a whole TTL ends it', { renewals: [-500], outage: [500, Infinity] }, ['failed', 9_500]],
  ['the death of the holder ends the wait', { renewals: [-500], deadAtMs: 700 }, ['deletable', 700]],
  [
    'a key that outlasts its lease may go a TTL later',
    { renewals: [0], keepsKey: true },
    ['deletable', 18_000],
  ],
  ['a key of another program may go at once', { renewals: [0], holder: { record: null } }, ['deletable', 0]],
  ['a key without a lease may go at once', { renewals: [0], holder: { leaseId: '0' } }, ['deletable', 0]],
])
  test(`release: ${fact}`, async () => {
    assert.deepEqual(await wait(history), expected);
  });
