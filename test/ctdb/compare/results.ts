/** Results on disk, so that a trial is not repeated while all that it depends on is the same. */
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, release as kernelRelease } from 'node:os';
import { dirname } from 'node:path';
import { PROFILES } from '../../../src/ctdb/profiles.ts';

const BED_FILES = ['test/ctdb/support/*.{ts,py,sh}', 'test/ctdb/compare/{measure,address-events}.ts'];

export const hashOf = (...contents) =>
  contents
    .reduce((hash, content) => hash.update(content), createHash('sha256'))
    .digest('hex')
    .slice(0, 16);

/** Stands for all that a trial with a lock file depends on. It is the same in each clone on one machine. */
export const hashOfBed = (ctdbVersion) =>
  hashOf(
    JSON.stringify([ctdbVersion, PROFILES, kernelRelease(), availableParallelism()]),
    ...globSync(BED_FILES)
      .sort()
      .map((file) => readFileSync(file)),
  );

/** The results in a file that have this hash, one JSON object a line. */
export function resultsIn(file, hash) {
  mkdirSync(dirname(file), { recursive: true });
  const lineOf = (result) => `${JSON.stringify(result)}\n`;
  const all = () =>
    (existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [])
      .filter(Boolean)
      .map((line) => JSON.parse(line));
  return {
    /** Without the trials that could not be measured, so that they are tried again. */
    read: () => all().filter((one) => one.hash === hash && one.failure === undefined),
    add: (result) => appendFileSync(file, lineOf({ ...result, hash })),
    forget: (isChosen) => {
      const kept = all().filter((one) => one.hash !== hash || !isChosen(one));
      writeFileSync(file, kept.map(lineOf).join(''));
    },
  };
}
