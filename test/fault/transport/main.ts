import { spawnSync } from 'node:child_process';
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { removeStaleNamespaces } from '../network.ts';
import { generate, runSequence } from './sequence.ts';

const USAGE = `Usage: npm run faults:transport -- [OPTIONS]

Runs generated sequences of faults on the endpoints of a holder: the packed binary, or the one that CTDB_HELPER names,
with three real members. The lock must be kept while a quorum is reachable. After healing, each endpoint alone must carry
it within 2 s, and the holder must be back at one socket per endpoint. Needs root.

  --minutes M  start sequences for so long (1.5); each takes about half a minute
  --seed S     seed of the first sequence (1)
  --jobs J     sequences at a time (3)
  --replay S   only the sequence of this seed
  --cases      instead, test/conformance/transport-faults.test.ts with outages of full length`;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1.5' },
    seed: { type: 'string', default: '1' },
    jobs: { type: 'string', default: '3' },
    replay: { type: 'string' },
    cases: { type: 'boolean' },
    help: { type: 'boolean' },
  },
});

const counts = { sequences: 0, failed: 0 };

async function runSeed(seed) {
  const sequence = generate(seed);
  const title = `seed ${seed} ${JSON.stringify(sequence.setUp)}`;
  const notes = [];
  counts.sequences += 1;
  try {
    await runSequence(sequence, (note) => notes.push(note));
    console.log(`ok ${title}`);
  } catch (error) {
    counts.failed += 1;
    const replay = `npm run faults:transport -- --replay ${seed}`;
    const load = `load average ${loadavg()[0].toFixed(1)}; a holder that gets no processor fails, too`;
    console.log([`FAILED ${title}: ${error.message}`, replay, load, ...notes].join('\n  '));
  }
}

async function runSeeds() {
  let seed = Number(values.seed);
  const endMs = performance.now() + Number(values.minutes) * 60_000;
  const job = async () => {
    while (performance.now() < endMs) await runSeed(seed++);
  };
  await Promise.all(Array.from({ length: Number(values.jobs) }, job));
}

if (values.help) {
  console.log(USAGE);
} else if (values.cases) {
  const file = `${import.meta.dirname}/../../conformance/transport-faults.test.ts`;
  const env = { ...process.env, FULL_LENGTH: '1' };
  process.exitCode = spawnSync(process.execPath, [file], { env, stdio: 'inherit' }).status ?? 1;
} else {
  await removeStaleNamespaces();
  await (values.replay === undefined ? runSeeds() : runSeed(Number(values.replay)));
  console.log(`${counts.sequences} sequences, ${counts.failed} failed`);
  process.exit(counts.sequences > 0 && counts.failed === 0 ? 0 : 1);
}
