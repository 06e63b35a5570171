import { execFileSync } from 'node:child_process';

/** What `ps` shows for the helper until it has set its name. The tests run on the Node.js that is in the binary. */
export const MAIN_THREAD = execFileSync(
  process.execPath,
  ['-p', 'fs.readFileSync("/proc/self/comm", "latin1")'],
  {
    encoding: 'utf8',
  },
).trim();
