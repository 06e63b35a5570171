import { spawnTied } from '../../support/processes.ts';

/** Raises the machine's load by `count`, until the returned function is called. */
export function burden(count) {
  const loops = Array.from({ length: count }, () =>
    // A session each, because the kernel can share the processors among sessions.
    spawnTied('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore', detached: true }),
  );
  return () => loops.forEach((loop) => loop.kill('SIGKILL'));
}
