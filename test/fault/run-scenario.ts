import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { etcdPackageVersion } from '../support/etcd-cluster.ts';
import { monotonicMs } from '../support/mutex-parent.ts';
import { judge } from './checker.ts';
import { complaintsOf } from './report.ts';
import { World } from './world.ts';

let lastWorld = Promise.resolve();

/** One at a time: the start of a cluster is what needs the processors most, and would starve the helpers of the others. */
function makeWorld(options) {
  const make = () => World.make(options);
  lastWorld = lastWorld.then(make, make);
  return lastWorld;
}

/** Runs one scenario in a world of its own, writes its history, and says what came of it. Never rejects. */
export async function runScenario(scenario, options, out, run = 1) {
  const startedAtMs = monotonicMs();
  const problems = [];
  let leftovers = [];
  let verdict;
  let documentedOverlaps = [];
  let figures = {};
  const directory = join(out, options.release);
  mkdirSync(directory, { recursive: true });
  const log = join(directory, run === 1 ? `${scenario.name}.log` : `${scenario.name}-${run}.log`);
  try {
    await using world = await makeWorld({ ...options, ...scenario.world });
    let excuses;
    try {
      excuses = await scenario.run(world);
    } catch (error) {
      problems.push(`the scenario broke off: ${String(error)}`);
      await world.mendAll();
    }
    leftovers = await world.finish();
    writeFileSync(log, world.history.toText());
    problems.push(...world.problems);
    figures = world.figures;
    const found = judge(world.history, monotonicMs(), world.times, excuses);
    const isDocumented = ({ forMs }) => forMs <= (scenario.documentedOverlapMs ?? 0);
    documentedOverlaps = found.overlaps.filter(isDocumented);
    verdict = { ...found, overlaps: found.overlaps.filter((overlap) => !isDocumented(overlap)) };
  } catch (error) {
    problems.push(`no world: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
  }
  const outcome = {
    name: scenario.name,
    expectation: scenario.expectation,
    release: etcdPackageVersion(options.release),
    run,
    problems,
    documentedOverlaps,
    verdict,
    leftovers,
    figures,
    seconds: (monotonicMs() - startedAtMs) / 1000,
    log,
  };
  return { ...outcome, held: complaintsOf({ ...outcome, held: false }).length === 0 };
}
