import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { shellWord } from '../../src/base/shell-word.ts';
import { inOwnMounts } from './namespaces.ts';
import { processState } from './processes.ts';
import { waitFor } from './wait.ts';

const PROGRAM = fileURLToPath(new URL('./fuse-stand-in.py', import.meta.url));

/** Options of a test that list it as not run where this user has no FUSE. */
export const NEEDS_FUSE = { skip: spawnSync('test', ['-w', '/dev/fuse']).status !== 0 && 'needs /dev/fuse' };

/** A command in front of another that gives it a file or directory `path` that a FUSE program serves. */
export function withFuseOn(path, pidFile) {
  const mounted = `grep -q ' ${path} ' /proc/self/mountinfo`;
  return inOwnMounts(
    `python3 ${shellWord(PROGRAM)} ${path} ${pidFile} & until ${mounted} && [ -s ${pidFile} ]; do sleep 0.02; done`,
  );
}

/** Stops the FUSE program: everything that asks it for something waits from then on. */
export async function hang(pidFile) {
  // The file is empty for a moment, and pid 0 would be all processes of this test.
  const read = () => (existsSync(pidFile) && Number(readFileSync(pidFile, 'latin1'))) || undefined;
  const pid = await waitFor('the FUSE program', read);
  process.kill(pid, 'SIGUSR1');
  await waitFor('the FUSE program has stopped', () => processState(pid) === 'T');
}
