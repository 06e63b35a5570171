import { HELPER_SCENARIOS } from './scenarios-helper.ts';
import { LATENCY_SCENARIOS } from './scenarios-latency.ts';
import { LOG_SCENARIOS } from './scenarios-log.ts';
import { MEMBER_SCENARIOS } from './scenarios-members.ts';
import { NETWORK_SCENARIOS } from './scenarios-network.ts';
import { PROOF_SCENARIOS } from './scenarios-proof.ts';
import { STORE_SCENARIOS } from './scenarios-store.ts';

/** Every scenario, in the order of the report. */
export const SCENARIOS = [
  ...NETWORK_SCENARIOS,
  ...LATENCY_SCENARIOS,
  ...MEMBER_SCENARIOS,
  ...PROOF_SCENARIOS,
  ...LOG_SCENARIOS,
  ...STORE_SCENARIOS,
  ...HELPER_SCENARIOS,
];

// Faults on the way from a node to etcd, and of a member that is not the raft leader.
const LEAVES_RAFT_ALONE = /^(holder-|preferred-member-|two-members-cut-off|packet-loss|member-|take-member-)/;

/** Those in which etcd's elections, leases, log or storage decide. The outcome of the others is the helper's alone. */
export const RELEASE_SCENARIOS = SCENARIOS.filter(
  (one) => ![...LATENCY_SCENARIOS, ...HELPER_SCENARIOS].includes(one) && !LEAVES_RAFT_ALONE.test(one.name),
);
