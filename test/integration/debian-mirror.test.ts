// test/setup/apt.sh, with a mirror on this machine's disk.
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { run, temporaryDirectory } from '../support/processes.ts';

const withMirror = (directory, command) =>
  run('bash', ['-euc', `. test/env.sh; . test/setup/apt.sh; ${command}`], {
    cwd: join(import.meta.dirname, '../..'),
    env: { PATH: process.env['PATH'], DEBIAN_MIRROR_BULLSEYE: `file://${directory}` },
  });

test('a variable names the mirror of one release, and of no other', async () => {
  const { stdout } = await withMirror('/archive', 'debian_mirror bullseye; debian_mirror bookworm');
  assert.match(stdout, /^file:\/\/\/archive\n(?!file:\/\/\/archive).+\n$/);
});

const NEEDS_APT = { skip: (await withMirror('', 'can_install')).status !== 0 && 'needs root and apt' };

for (const fetch of ['bootstrap_root', 'fetch_release_lists'])
  for (const isUnsigned of [false, true])
    test(
      `${fetch} refuses a mirror without ${isUnsigned ? 'a signature' : 'the release'}, and names the variable`,
      NEEDS_APT,
      async () => {
        const mirror = await temporaryDirectory('mirror');
        await mkdir(join(mirror, 'dists/bullseye'), { recursive: true });
        if (isUnsigned)
          await writeFile(join(mirror, 'dists/bullseye/Release'), 'Codename: bullseye\nComponents: main\n');
        const showLog = `trap 'cat ${mirror}/new.log >&2 || :' EXIT`;
        const { status, stderr } = await withMirror(mirror, `${showLog}; ${fetch} ${mirror}/new bullseye ''`);
        assert.deepEqual(
          [status, new RegExp(`file:/*${mirror}`).test(stderr), /^E: .* sign(ed|ature)/m.test(stderr)],
          [1, true, isUnsigned],
          stderr,
        );
        assert.match(stderr, /DEBIAN_MIRROR_BULLSEYE/);
      },
    );
