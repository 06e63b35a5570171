import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { PREVIOUS } from '../support/previous-release.ts';
import { runChecked } from '../support/processes.ts';

/** The package of the previous release. It is made once, by the release's own script. */
export async function previousDeb() {
  await PREVIOUS.build();
  // The script writes the checksums last.
  if (!existsSync(join(PREVIOUS.tree, 'dist/SHA256SUMS')))
    await runChecked(process.execPath, ['packaging/package.mjs', '--no-build', '--deb'], {
      cwd: PREVIOUS.tree,
      limitMs: 600_000,
    });
  return join(PREVIOUS.tree, `dist/ctdb-etcd-lock_${PREVIOUS.version}-1_amd64.deb`);
}
