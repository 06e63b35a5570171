/** The smallest real Ceph, on a machine of its own that no cut between the nodes touches. */
import { randomUUID } from 'node:crypto';
import { appendFile, copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runChecked } from '../../support/processes.ts';

const ROOT = fileURLToPath(new URL('../../../.cache/ctdb/bookworm-ceph', import.meta.url));

// After a session was killed, its files cannot be read until Ceph gives it up, which takes 60 s (`session_timeout`).
const LIMIT_MS = 150_000;

const configOf = (address) => `[global]
  fsid = ${randomUUID()}
  mon_host = [v2:${address}:3300]
  ms_bind_msgr1 = false
  auth_cluster_required = none
  auth_service_required = none
  auth_client_required = none
  osd_objectstore = memstore
  osd_pool_default_size = 1
  osd_crush_chooseleaf_type = 0
  mon_data = /tmp/$name
  osd_data = /tmp/$name
  mds_data = /tmp/$name
  run_dir = /tmp
  log_file = /var/log/ctdb/log.$name
  mon_cluster_log_to_file = false
[mon]
  public_addr = v2:${address}:3300
[client]
  client_oc = true
`;

// These lines end the section of the share, and its last `path` counts.
const SHARE = `  path = /
  vfs objects = ceph
  ceph:config_file = /shared/ceph.conf
  kernel share modes = no
`;

/** The options of a stage whose share is in CephFS. */
export const ON_CEPH = {
  root: ROOT,
  prepare: async (ctdb) => {
    const machine = await ctdb.bootStorageMachine();
    const admin = (...args) =>
      runChecked('nsenter', machine.entry('python3', ['/shared/ceph-admin.py', ...args]), {
        limitMs: LIMIT_MS,
      });
    await copyFile(new URL('./ceph-admin.py', import.meta.url), join(ctdb.shared, 'ceph-admin.py'));
    await writeFile(join(ctdb.shared, 'ceph.conf'), configOf(machine.address));
    await admin('start');
    for (const { plan } of ctdb.nodes) await appendFile(join(plan.directory, 'smb.conf'), SHARE);
    ctdb.storage = { put: (files) => admin('put', ...files), get: (files) => admin('get', ...files) };
  },
};
