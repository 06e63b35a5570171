import { loadavg } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { PREVIOUS } from '../support/previous-release.ts';
import { Bed, optionsOf } from './support/bed.ts';
import { costAtRest } from './support/cost.ts';
import { OUR_BINARY } from './support/node.ts';
import { SiteEtcd } from './support/site-etcd.ts';

// What the lock costs at rest under real CTDB, with all its processes, beside the previous release in the same run.
// The nodes have no smbd, or with --smbd one without sessions. With --tls, etcd has names, TLS and a password.

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '5' },
    profile: { type: 'string', default: 'default' },
    smbd: { type: 'boolean', default: false },
    tls: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help || !(Number(values.minutes) > 0)) {
  console.log('Usage: test/ctdb/run.sh cost [--minutes N] [--profile default|fast] [--smbd] [--tls]');
  process.exit(values.help ? 0 : 2);
}

// The last recovery's helpers have ended by then, and V8 has collected the garbage of the others' start.
const SETTLING_MS = 50_000;

const bedOf = async (binary) => {
  const options = values.tls ? await new SiteEtcd().start(values) : optionsOf(values.profile);
  return Bed.make({ ...options, binaryOf: () => binary, files: values.smbd, clients: false });
};
await using ours = await bedOf(OUR_BINARY);
await using previous = await bedOf(await PREVIOUS.build());

const rows = [];
for (const [release, { ctdb }] of [
  ['this', ours],
  [PREVIOUS.version, previous],
]) {
  const leader = await ctdb.allOk();
  rows.push(
    { release, role: 'leader', node: leader },
    { release, role: 'follower', node: ctdb.others(leader)[0] },
  );
}
await delay(SETTLING_MS);
const costs = await costAtRest(
  rows.map(({ node }) => node),
  Number(values.minutes) * 60,
);

const round = (number) => Number(number.toFixed(1));
console.table(
  rows.map(({ release, role, node }, index) => {
    const { processorMsPerMinute, privateMb, started, processes } = costs[index];
    const fence = processes.find(({ pid }) => pid === node.fences()[0]?.pid);
    return {
      release,
      role,
      'processor, ms a minute': round(processorMsPerMinute),
      'private MB': round(privateMb),
      'of these, the fence': round(fence?.privateMb ?? 0),
      processes: processes.length,
      'new, or ran a child': started,
    };
  }),
);
const share = costs[0].processorMsPerMinute / costs[2].processorMsPerMinute;
console.log(
  `The leader takes ${share.toFixed(2)} of the processor time of ${PREVIOUS.version}; ${values.minutes} minutes, profile ${values.profile}, ${values.smbd ? 'with' : 'without'} smbd, ${values.tls ? 'with' : 'without'} TLS, load ${loadavg()[1].toFixed(1)}`,
);
