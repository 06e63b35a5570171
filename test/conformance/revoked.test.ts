// The packed helper with a client certificate that the members' list of revoked certificates has.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { CHECK } from '../../src/etcd/errors.ts';
import { runAdmin } from '../support/admin-command.ts';
import { Authority } from '../support/certificates.ts';
import { EtcdCluster, ETCD_RELEASES } from '../support/etcd-cluster.ts';
import { HelperBase } from '../support/helper-base.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { ANSWER_MS, assertWithin } from '../support/real-time.ts';

// The member hangs up without a reason, as one that restarts does, so it is asked again until the time is up.
void describe('a client certificate [real time]', { concurrency: true }, () => {
  for (const release of ETCD_RELEASES) {
    test(`that is revoked, etcd ${release}: 3 in time, in one line that leads to check, which names the cause; a good one still gives 0`, async (t) => {
      const authority = await Authority.make(await temporaryDirectory('revoked'), 'authority');
      const member = await authority.issue();
      const [revoked, good] = [await authority.issue(), await authority.issue()];
      const list = await authority.revoke([revoked.certFile]);
      await using cluster = await EtcdCluster.start({
        release,
        tls: { caFile: authority.certFile, ...member, clientCertAuth: true },
        args: [`--client-crl-file=${list}`],
      });
      const settingsOf = ({ certFile, keyFile }) => ({
        ...{ hosts: cluster.hosts, protocol: 'https', ca_cert: authority.certFile, netbios_name: 'REVOKED' },
        ...{ cert: certFile, key: keyFile },
      });
      await using base = await HelperBase.make(settingsOf(revoked));
      const refused = await base.refuse('net-plain', 'tls-refused-cert');
      t.diagnostic(`${refused.tookMs.toFixed(0)} ms ${refused.stderr.trimEnd()}`);
      assertWithin(ANSWER_MS, refused.tookMs);
      assert.equal(refused.stderrLines.length, 1, refused.stderr);
      assert.ok(refused.stderr.includes(CHECK), refused.stderr);
      const { stdout } = await runAdmin(['check'], base.environment);
      t.diagnostic(stdout);
      assert.match(stdout, /--client-crl-file[^[]*\[tls-revoked\]/);
      await base.configure(settingsOf(good));
      await (await base.hold()).release();
    });
  }
});
