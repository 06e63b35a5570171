import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { lastDenial } from '../../../../src/inspect/selinux.ts';
import { makeRunCommand } from '../../../../src/process/run-command.ts';
import { MAIN_THREAD } from '../../../support/main-thread.ts';
import { temporaryDirectory } from '../../../support/processes.ts';

const directory = await temporaryDirectory('selinux');
writeFileSync(join(directory, 'ausearch'), `#!/bin/sh\ncat ${directory}/audit.log\n`, { mode: 0o755 });

const denial = (thread, domain) =>
  `denied  { read } for  pid=7 comm="${thread}" name="etcd" scontext=system_u:system_r:${domain}:s0 tclass=file`;
const record = (thread, domain) => `type=AVC msg=audit(1.2:3): avc:  ${denial(thread, domain)}\n`;

for (const [port, isOurs] of [
  [2379, true],
  [2380, false],
])
  test(`a denied connection to port ${port} is ${isOurs ? 'reported' : 'no fault'}`, async () => {
    const line = record('ctdb_etcd_lock', 'ctdbd_t').replace('name="etcd"', `dest=${port}`);
    writeFileSync(join(directory, 'audit.log'), line);
    assert.equal((await lastDenial(makeRunCommand({ PATH: directory }))) !== undefined, isOurs);
  });

for (const [thread, domain, isOurs] of [
  ['ctdb_etcd_lock', 'ctdbd_t', true],
  ['libuv-worker', 'ctdbd_t', true],
  [MAIN_THREAD, 'ctdbd_t', true],
  ['node-V8Worker', 'ctdbd_t', true],
  ['libuv-worker', 'httpd_t', false],
  ['ethtool', 'ctdbd_t', false],
])
  test(`a denial of ${thread} in ${domain} is ${isOurs ? 'found in a long log' : 'not ours'}`, async () => {
    const others = record('smbd', 'smbd_t').repeat(1_000);
    writeFileSync(join(directory, 'audit.log'), others + record(thread, domain) + others);
    const found = await lastDenial(makeRunCommand({ PATH: directory }));
    assert.equal(found, isOurs ? denial(thread, domain) : undefined);
  });
