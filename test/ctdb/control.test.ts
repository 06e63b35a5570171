// The client of ctdbd's socket against each release of CTDB. Samba does not promise this protocol to others.
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { socketOf } from '../../src/ctdb/caller.ts';
import { checkControlContract, PUBLIC_ADDRESSES } from '../fence/control-contract.ts';
import { waitFor } from '../support/wait.ts';
import { CtdbCluster } from './support/cluster.ts';
import { makeHub } from './support/hub.ts';
import { CTDB_RELEASES } from './support/node.ts';

describe("ctdbd's socket", { concurrency: true }, () => {
  before(makeHub);
  for (const release of ['bullseye', ...CTDB_RELEASES])
    test(`the CTDB of ${release} keeps the contract`, async () => {
      await using cluster = await CtdbCluster.boot({ release, lock: 'fcntl' });
      const [node, other] = cluster.nodes;
      const lines = PUBLIC_ADDRESSES.map((address) => `${address}/${address.includes(':') ? 64 : 24} eth0\n`);
      await writeFile(join(node.plan.directory, 'etc/public_addresses'), lines.join(''));
      await Promise.all([node.startCtdb(), other.startCtdb()]);
      await waitFor('ctdbd has started', () => node.recoverd(), { withinMs: 60_000 });
      const { pid } = node.ctdbd();
      const hasBroadcasts = release !== 'bullseye';
      await checkControlContract({
        socket: `/proc/${pid}/root${socketOf(pid).replace(/^\/var\/run/, '/run')}`,
        addresses: node.plan.addresses,
        hasBroadcasts,
        setTunable: (name, value) => node.ctdb('setvar', name, String(value)),
        turnLeaderRoleOff: () => node.ctdb(hasBroadcasts ? 'setleaderrole' : 'setrecmasterrole', 'off'),
        isRecoveryDeferred: (seconds) =>
          readFileSync(node.log.file, 'latin1').includes(`Disabling recoveries for ${seconds} seconds`),
        stop: () => node.run('/usr/bin/ctdb', ['-T', '5', 'stop']),
      });
    });
});
