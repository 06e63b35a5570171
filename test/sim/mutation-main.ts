import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import FOUND from './mutations-found.json' with { type: 'json' };
import { MUTATIONS } from './mutations.ts';
import { runWorker } from './run-workers.ts';

const USAGE = `Usage: npm run sim:mutations -- [--only TEXT] [--jobs J] [--seed S]

Makes each of the mistakes of test/sim/mutations.ts in the source, one at a time and in memory only, and lets the simulation
look for it. A mistake that is not found within its number of schedules means that a property is missing. The seed
that found it last time, in test/sim/mutations-found.json, is tried first.

  --only TEXT  only mutations whose name contains TEXT
  --jobs J     worker threads (one per processor)
  --seed S     seed of the first schedule (1)
  --write      record the seeds that found them`;

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    jobs: { type: 'string', default: String(availableParallelism()) },
    seed: { type: 'string', default: '1' },
    write: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

/** Whether the source fails in this schedule as it stands: then the mutation has nothing to do with it. */
async function failsUnmutated(seed, { only }) {
  let fails = false;
  await runWorker(
    { mutation: undefined, only, firstSeed: seed, stride: 1, schedules: 1 },
    ({ violations }) => {
      fails = violations.length > 0;
      return true;
    },
  );
  return fails;
}

async function look(mutation, firstSeed, count) {
  let next = firstSeed;
  const endSeed = firstSeed + count;
  while (next < endSeed) {
    const found = [];
    const task = { mutation, only: mutation.only, firstSeed: next, stride: 1, schedules: endSeed - next };
    await runWorker(task, ({ violations }) => {
      found.push(...violations);
      return found.length === 0;
    });
    const [first] = found;
    if (first === undefined) break;
    const { seed, violation } = first;
    if (!(await failsUnmutated(seed, mutation))) return { mutation, property: violation?.property, seed };
    console.log(`Seed ${seed} fails without any mutation: npm run sim -- --replay ${seed}`);
    process.exitCode = 1;
    next = seed + 1;
  }
  return { mutation, property: undefined, seed: undefined };
}

async function find(mutation) {
  const lastSeed = FOUND[mutation.name];
  const again = lastSeed === undefined ? undefined : await look(mutation, lastSeed, 1);
  return again?.seed === undefined ? look(mutation, Number(values.seed), mutation.within) : again;
}

function tell({ mutation, seed, property }) {
  const outcome =
    property === undefined ? `SURVIVED ${mutation.within} schedules` : `found by seed ${seed}: ${property}`;
  console.log(`${property === undefined ? '✗' : '✓'} ${mutation.name}: ${outcome}`);
}

async function main() {
  const chosen = MUTATIONS.filter(({ name }) => name.includes(values.only));
  const findings = new Map();
  const queue = chosen.toSorted((a, b) => a.within - b.within); // the quick ones first
  const workOff = async () => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const finding = await find(next);
      findings.set(next, finding);
      tell(finding);
    }
  };
  await Promise.all(Array.from({ length: Number(values.jobs) }, workOff));
  const inOrder = chosen.flatMap((mutation) => findings.get(mutation) ?? []);
  const survivors = inOrder.filter(({ property }) => property === undefined);
  if (values.write) {
    const rows = MUTATIONS.map((mutation) => {
      const finding = findings.get(mutation);
      return [mutation.name, finding === undefined ? FOUND[mutation.name] : finding.seed];
    });
    writeFileSync(
      `${import.meta.dirname}/mutations-found.json`,
      `${JSON.stringify(Object.fromEntries(rows), null, 2)}\n`,
    );
  }
  console.log(`\n${inOrder.length} mutations, ${survivors.length} survived`);
  return survivors.length === 0 && inOrder.length > 0 ? 0 : 1;
}

if (values.help) console.log(USAGE);
else if ((await main()) !== 0) process.exitCode = 1;
