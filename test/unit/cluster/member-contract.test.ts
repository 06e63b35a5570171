// The fakes under the contract of the port. test/integration/etcd-client.test.ts puts real etcd under the same one.
import { describe } from 'node:test';
import { Cluster } from '../../sim/cluster.ts';
import { EtcdServer } from '../../sim/etcd-server.ts';
import { Machine, OWN_PROC } from '../../sim/machine.ts';
import { Link } from '../../sim/network.ts';
import { Random } from '../../sim/random.ts';
import { Route } from '../../sim/route.ts';
import { SimMember } from '../../sim/sim-member.ts';
import { SimProcess } from '../../sim/sim-process.ts';
import { Timeline } from '../../sim/timeline.ts';
import { FakeMember, KindEtcd } from '../../support/fake-member.ts';
import { callContract, eventContract } from '../../support/member-contract.ts';
import { disposable } from '../../support/transport.ts';

// It does nothing unasked: a test calls the handlers of a watch, and removes a lease, by itself.
void describe('the member of the unit tests', () => {
  callContract(() => {
    const [member, etcd] = [new FakeMember('etcd0:2379'), new KindEtcd()];
    member.onCall = (call) => setImmediate(etcd.serve, call);
    return disposable(member);
  });
});

/** Three members without the bugs that a schedule may draw. */
const HEALTHY = {
  electionMs: [1_000, 1_000, 1_000],
  checksLeadership: 'always',
  keptEntries: 5_000,
  checkpointMs: Infinity,
  keysGoFirstMs: 0,
  commitMs: [1, 8],
  drift: 0,
};
const NO_CHECKER = new Proxy({}, { get: () => () => undefined });

function simulatedMember(isLeader) {
  const [timeline, random] = [new Timeline(), new Random(1)];
  const cluster = new Cluster(HEALTHY, timeline, random, NO_CHECKER);
  const node = cluster.nodes.find((each) => (each === cluster.leader.node) === isLeader);
  const server = new EtcdServer(cluster, node);
  const machine = new Machine('host', timeline, random, { drift: 0, proc: OWN_PROC });
  const member = new SimMember(
    new SimProcess(machine, 'helper', 1),
    new Route(server, [server], undefined, 'none', random),
    new Link(machine, node, timeline, random),
    NO_CHECKER,
  );
  // One event in each turn of the event loop, so no simulated time passes between an answer and the test's next call.
  let turn = setImmediate(function step() {
    turn = setImmediate(step);
    timeline.run(timeline.nowMs + 100, () => true);
  });
  return Object.assign(member, { [Symbol.dispose]: () => clearImmediate(turn) });
}

for (const isLeader of [true, false]) {
  void describe(`the member of the simulation, as ${isLeader ? 'raft leader' : 'follower'}`, () => {
    callContract(() => simulatedMember(isLeader));
    eventContract(() => simulatedMember(isLeader));
  });
}
