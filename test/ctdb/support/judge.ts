import assert from 'node:assert/strict';
import { waitFor } from '../../support/wait.ts';
import { LOCK_DIRECTORY } from './cluster.ts';
import { LEADER_TIMEOUT } from './log.ts';

/** What CTDB logs when a lock misbehaves; it gives up at 5 s, and a busy machine alone takes more than the 1 s that it likes. */
export const CTDB_COMPLAINTS = [
  /High RECLOCK latency (?![0-4]\.)/,
  /Unexpected error when testing recovery lock/,
  /Time out getting recovery lock/,
  /able to take recovery lock/,
  /Took recovery lock from daemon/,
  /Unable to take cluster lock - timeout/,
  /Unable to take cluster lock - unknown error/,
  /Banning node/,
  /banning credits/,
];

// `fence-inactive` only follows a stop or a ban.
const COMPLAINTS = [...CTDB_COMPLAINTS, /\[fence-(?!inactive)/];

/** Looks at what happens in a cluster from its making on. */
export class Judge {
  #cluster;
  #marks;

  constructor(cluster) {
    this.#cluster = cluster;
    this.#marks = new Map(cluster.nodes.map((node) => [node, node.log.end]));
  }

  /** The place in a node's log at which this judge began to look. */
  since(node) {
    return this.#marks.get(node) ?? 0;
  }

  /** The first line that matches, on any of the nodes; resolves to the node and the line's time. */
  async awaitLine(pattern, nodes = this.#cluster.nodes, withinMs = 60_000) {
    return waitFor(
      `a log has a line ${String(pattern)}`,
      () =>
        nodes
          .flatMap((node) => node.log.grep(pattern, this.since(node)).map((line) => ({ node, ...line })))
          .sort((a, b) => a.atMs - b.atMs)[0],
      { withinMs, everyMs: 50 },
    );
  }

  /** Every line that matches, as `node N: text`. */
  lines(pattern, nodes = this.#cluster.nodes) {
    return nodes.flatMap((node) =>
      node.log.grep(pattern, this.since(node)).map(({ text }) => `node ${node.pnn}: ${text}`),
    );
  }

  /**
   * `long-ban` in the manual: a leader that has lost the lock reads its own last broadcast, begins a recovery and bans itself
   * (samba, `leader_handler` and `do_recovery` in ctdb/server/ctdb_recoverd.c). Load keeps that broadcast longer on its way.
   */
  hasBannedItself(node) {
    const lines = this.lines(/leader=|lock helper terminated|lock not held|banning credits/, [node]);
    return new RegExp(`broadcast, leader=${node.pnn}\n.*lock not held`).test(lines.join('\n'));
  }

  /**
   * Resolves to how often CTDB waited for its leader timeout before it started the first helper that took the lock. The time
   * that this helper needed does not count, because it depends on the machine.
   */
  async leaderTimeouts() {
    const took = await this.awaitLine(/^Took cluster lock/);
    const upTo = (pattern, node, last) =>
      node.log.grep(pattern, this.since(node)).filter(({ atMs }) => atMs <= last.atMs);
    const attempt = upTo(/^Attempting to take cluster lock/, took.node, took).at(-1);
    assert.ok(attempt !== undefined, `node ${took.node.pnn} has logged no attempt to take the lock`);
    return Math.max(...this.#cluster.nodes.map((node) => upTo(LEADER_TIMEOUT, node, attempt).length));
  }

  /** CTDB found nothing wrong with its lock, and banned nobody; `except` names complaints that are expected. */
  assertNoComplaint(...except) {
    const complaints = COMPLAINTS.flatMap((pattern) => this.lines(pattern)).filter(
      (line) => !except.some((pattern) => pattern.test(line)),
    );
    assert.deepEqual(complaints, []);
  }

  /** etcd holds one key and one lease, those of the leader's helper, and no node has a zombie. */
  async assertTidy(leader) {
    const { etcd, nodes } = this.#cluster;
    assert.ok(etcd !== undefined);
    const look = async () => {
      const keys = await etcd.keys(LOCK_DIRECTORY);
      return {
        holders: keys.map(({ value }) => JSON.parse(value).host),
        leases: await etcd.leases(),
        ours: keys.map(({ leaseHex }) => leaseHex),
        zombies: nodes.flatMap((node) => node.zombies()),
        helpers: nodes.map((node) => node.helpers().length),
      };
    };
    const wanted = (found) => {
      try {
        const { leases } = found;
        assert.equal(leases.length, 1);
        assert.deepEqual(found, {
          holders: [`fs${leader.pnn}`],
          leases,
          ours: leases,
          zombies: [],
          helpers: nodes.map((node) => (node === leader ? 1 : 0)),
        });
        return true;
      } catch {
        return false;
      }
    };
    // A recovery or a takeover may just be going on. The wait is shorter than a lease, which would tidy up by itself.
    let seen;
    await waitFor(
      'etcd and the nodes are tidy',
      async () => {
        seen = await look();
        return wanted(seen);
      },
      { withinMs: 5_000, everyMs: 250 },
    ).catch(() => assert.fail(`etcd and the nodes are not tidy: ${JSON.stringify(seen)}`));
  }
}
