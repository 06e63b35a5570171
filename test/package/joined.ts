import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DROP_IN_FILES } from '../../src/ctdb/files/drop-in.ts';
import { ADDRESS_DROP_IN, FILES, SYSTEMD_DIRECTORY } from '../../src/setup/node/layout.ts';

/** Lays out what `join` leaves, and removes the package. test/systemd/migration.test.ts shows what systemd makes of it. */
export async function assertRemovalAfterJoin(root, remove) {
  const write = (path, text) => {
    mkdirSync(dirname(join(root.path, path)), { recursive: true });
    writeFileSync(join(root.path, path), text);
  };
  write(FILES.ca, '');
  for (const [name, text] of Object.entries({ ...DROP_IN_FILES, [ADDRESS_DROP_IN]: '' }))
    write(`${SYSTEMD_DIRECTORY}/${name}`, text);

  const { status, stdout, stderr } = await remove();
  assert.equal(status, 0, stderr);
  assert.match(stdout, /ctdb_etcd_lock leave/);
  assert.ok(root.has(FILES.ca));
  assert.equal((await root.run('grep', '-r', '/usr/libexec/ctdb', SYSTEMD_DIRECTORY)).stdout, '');

  const [, condition] = /^ExecCondition=(.+)$/m.exec(
    root.read(`${SYSTEMD_DIRECTORY}/ctdb.service.d/handover.conf`),
  );
  for (const [lock, expected] of [
    ['!/usr/libexec/ctdb/ctdb_etcd_lock --directory /a --cluster-id 1', 1],
    ['/shared/lock', 0],
  ]) {
    write('/etc/ctdb/ctdb.conf', `[cluster]\n\tcluster lock = ${lock}\n`);
    assert.equal((await root.run('sh', '-c', condition)).status, expected);
  }
}
