/**
 * `npm run model:fence`: checks the shipped fence in a model of CTDB. Exits with 1 after a violation.
 *
 *   --schedules N     so many of each family, or all that it has; 2,000 unless given
 *   --all             every pattern, and 100,000 schedules of the other families
 *   --part K/N        only the Kth of N equal shares of them. The first also has the rule for every pattern
 *   --mutations       whether each mistake of mutations.ts is found instead
 *   --replay FAMILY:N one schedule, with what happens in it
 */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { hookLoader } from '../sim/hooks.ts';
import { MUTATIONS } from './mutations.ts';

const flag = { type: 'boolean' };
const text = { type: 'string' };
const { values: options } = parseArgs({
  options: { schedules: text, all: flag, part: text, mutations: flag, mutation: text, replay: text },
});

const [part, parts] = (options.part ?? '1/1').split('/').map(Number);
if (!(Number.isInteger(part) && Number.isInteger(parts) && part >= 1 && part <= parts))
  throw new Error(`--part is "${options.part}", want something like 2/6`);

if (options.mutations) {
  const missed = MUTATIONS.filter(({ title }, nth) => {
    const args = [
      import.meta.filename,
      '--mutation',
      String(nth),
      '--schedules',
      options.schedules ?? '30000',
    ];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    const [, found] = /^VIOLATED (.*)/m.exec(stdout) ?? [];
    console.log(
      `${found === undefined ? 'FAILED to find' : 'found'}: ${title}\n  ${found?.slice(0, 110) ?? stderr}`,
    );
    return found === undefined;
  });
  console.log(`${MUTATIONS.length - missed.length} of ${MUTATIONS.length} mutations found`);
  process.exit(missed.length === 0 ? 0 : 1);
}

if (options.mutation !== undefined) hookLoader(MUTATIONS[options.mutation]);
const { Violation } = await import('./model.ts');
const { checkAllPatterns } = await import('./patterns.ts');
const { FAMILIES, numberOf } = await import('./schedules.ts');

function violated(what) {
  console.log(`VIOLATED ${what}`);
  process.exit(1);
}

function play(name, number) {
  try {
    FAMILIES[name].play(number, options.replay !== undefined);
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    violated(`${name}:${number}: ${error.message}`);
  }
}

if (options.replay !== undefined) {
  const [name, number] = options.replay.split(':');
  play(name, Number(number));
  process.exit(0);
}

const sizes = options.mutation === undefined ? [2, 3, 4, 5] : [2, 3, 4];
for (const size of part === 1 ? sizes : []) {
  const { patterns, violation } = checkAllPatterns(size);
  if (violation !== undefined) violated(violation);
  console.log(`the rule, ${size} nodes: all ${patterns.toLocaleString('en')} patterns of cuts`);
}

// In turns, so that a mistake is found by the family that shows it soonest.
const totals = Object.entries(FAMILIES).map(([name, { count }]) => {
  const wanted = Number(options.schedules ?? 2_000);
  return [name, options.all ? (count ?? 100_000) : Math.min(count ?? wanted, wanted)];
});
for (let nth = part - 1; totals.some(([, total]) => nth < total); nth += parts)
  for (const [name, total] of totals) if (nth < total) play(name, numberOf(FAMILIES[name], nth));
for (const [name, total] of totals) {
  const share = `${parts > 1 ? `part ${part}/${parts} of ` : ''}${FAMILIES[name].count === total ? 'all ' : ''}`;
  console.log(`${name}: ${share}${total.toLocaleString('en')} schedules, no violation`);
}
