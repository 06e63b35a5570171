// A node that is stopped or banned, by whomever: the next recovery grants its files again, so its sessions have to be over.
import assert from 'node:assert/strict';
import { LONG_BAN } from './support/log.ts';
import { banned, inactive, stopped, tell } from './support/scripts.ts';
import { stage } from './support/stage.ts';

/** Two takeover runs fail because of the node. It keeps its public addresses, since the script that releases them hangs. */
const bannedByCtdb = (trial, node) =>
  inactive(
    trial,
    node,
    async () => {
      await trial.onEvents(node, 'releaseip|ipreallocated', 'while [ -e "$0" ]; do sleep 0.2; done');
      await tell(node, 'disable');
      await trial.awaitLine(LONG_BAN, [node]);
    },
    ['unban', 'enable'],
  );

// A takeover run also fails if the node still releases an address, and CTDB repeats the run at once. So a recovery that
// happens to end during the last release costs that ban too, with any lock (docs/design/rare-cases.md#slow-release).
const STILL_RELEASES = /^Release of IP \S+ rejected update for this IP already in flight/;

/** Fails on any fault but CTDB's ban of this node for two failed takeover runs. */
async function makeInactive(trial, play, node, scriptOf) {
  const { ctdb, judge } = trial;
  await play({ ...scriptOf(trial, node), tolerated: ['ban of 300 s'] });
  const hasFailedTwice = scriptOf === bannedByCtdb || judge.lines(STILL_RELEASES, [node]).length >= 2;
  assert.deepEqual(judge.lines(LONG_BAN, hasFailedTwice ? ctdb.others(node) : ctdb.nodes), []);
}

const WAYS = { 'ctdb stop': stopped, 'ctdb ban': banned, 'a ban by CTDB': bannedByCtdb };

// CTDB releases the addresses of a node one by one, so it takes several to outlast the start of the recovery.
for (const addressesPerNode of [0, 5])
  for (const [version, release] of [
    ['4.17', 'bookworm'],
    ['4.22', 'trixie'],
  ])
    stage(
      `on CTDB ${version} with ${addressesPerNode} public addresses a node, no write is lost`,
      { release, addressesPerNode },
      (scene) => {
        for (const [way, scriptOf] of Object.entries(WAYS))
          for (const role of ['other', 'leader'])
            scene(`after ${way} on ${role === 'leader' ? 'the leader' : 'a follower'}`, (trial, play) =>
              makeInactive(trial, play, trial[role], scriptOf),
            );
      },
    );
