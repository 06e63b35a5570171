/**
 * With `node --import`, this takes the place of test/ctdb/compare/measure.ts. A cluster is one process that sleeps.
 * `FAKE_TRIALS` has the trials of each lock as JSON: `{ ours: […], fcntl: […] }`. Each has the fields in which its result
 * differs from a good one. A trial with `loops` makes its cluster loop, and one with `waits` runs beside that.
 */
import { once } from 'node:events';
import { registerHooks } from 'node:module';
import { spawnTied } from './processes.ts';

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier.endsWith('/compare/measure.ts') ? import.meta.url : specifier, context),
});

const trials = JSON.parse(process.env['FAKE_TRIALS']);
const LISTS = ['losses', 'hangs', 'panics', 'missedEvents', 'stops', 'longBans', 'errors'];
const GOOD = { pauseS: 10, overlapS: 0, figures: '', ...Object.fromEntries(LISTS.map((list) => [list, []])) };
const loopEnded = Promise.withResolvers();

export async function makeBed({ lock }) {
  const child = spawnTied('sleep', ['1000'], { stdio: 'ignore' });
  const lines = [];
  const log = { end: 0, grep: (pattern) => lines.filter(({ text }) => pattern.test(text)) };
  const ctdb = { nodes: [{ pnn: 0, log, processes: () => [child] }], keepLogs: async () => undefined };
  return { lock, child, lines, ctdb, [Symbol.asyncDispose]: async () => void child.kill() };
}

export async function measure({ lock, child, lines }) {
  if (child.signalCode !== null) throw new Error('the cluster has been killed');
  const trial = trials[lock].shift();
  if (trial === undefined) throw new Error('one trial too many');
  const { loops, waits, ...fields } = trial;
  // A lower count is no loop.
  lines.push({ text: `High hopcount ${loops ? 100_099 : 99_999} dbid:locking.tdb` });
  if (loops) loopEnded.resolve(once(child, 'exit'));
  if (loops || waits) await loopEnded.promise;
  return { result: { ...GOOD, ...fields }, isFit: true };
}

export const measurePause = measure;
