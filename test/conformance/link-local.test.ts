// The packed helper, `check`, and a member at a link-local address, in the forms in which it is written.
import assert from 'node:assert/strict';
import { networkInterfaces } from 'node:os';
import { after, before, describe, test } from 'node:test';
import { Authority } from '../support/certificates.ts';
import { checkLock } from '../support/check-lock.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { HelperBase } from '../support/helper-base.ts';
import { testWithOwnNames } from '../support/own-names.ts';
import { runChecked, temporaryDirectory } from '../support/processes.ts';

// Own names come with a network of their own, in which the address can be.
testWithOwnNames(import.meta.url, () => {
  void describe('a member at a link-local address', () => {
    let plain;
    let secure;
    let caFile;
    before(async () => {
      const commands = [
        'link add d0 type veth peer name d1',
        'link set d0 up',
        'link set d1 up',
        'address add fe80::1/64 dev d0 nodad',
      ];
      for (const command of commands) await runChecked('ip', command.split(' '));
      const authority = await Authority.make(await temporaryDirectory('link-local'), 'authority');
      caFile = authority.certFile;
      const tls = { caFile, ...(await authority.issue({ names: ['IP:fe80::1'] })) };
      // It listens on all addresses: etcd takes no zone in its URLs.
      const address = () => '[::]';
      [plain, secure] = await Promise.all([
        EtcdCluster.start({ address }),
        EtcdCluster.start({ address, tls }),
      ]);
    });
    after(() => Promise.all([plain.stop(), secure.stop()]));

    /** @param said the identifier of the line; undefined: the lock is taken without a line */
    const tryBoth = async (settings, said) => {
      await using base = await HelperBase.make({ netbios_name: 'LINK', ...settings });
      const helper = await (said === undefined ? base.hold() : base.refuse(said));
      await helper.release();
      const { status, findings } = await checkLock(base);
      const ids = findings.filter(({ verdict }) => verdict === 'problem').map(({ id }) => id);
      const expected = said === undefined ? [] : [said];
      assert.deepEqual([ids, status === 2], [expected, said !== undefined]);
      assert.equal(helper.stderrLines.length, expected.length, helper.stderr);
    };

    const index = () => networkInterfaces()['d0']?.find(({ address }) => address === 'fe80::1')?.scopeid;
    const forms = [
      ['[ADDRESS%d0]', (port) => `[fe80::1%d0]:${port}`, undefined],
      ['[ADDRESS%25d0], as in a URL', (port) => `[fe80::1%25d0]:${port}`, undefined],
      ['http://[ADDRESS%25d0]', (port) => `http://[fe80::1%25d0]:${port}`, undefined],
      ['[ADDRESS%INDEX]', (port) => `[fe80::1%${String(index())}]:${port}`, undefined],
      ['[ADDRESS] without a zone', (port) => `[fe80::1]:${port}`, 'conf-host'],
      ['ADDRESS%d0:PORT without brackets', (port) => `fe80::1%d0:${port}`, 'conf-host'],
      ['[ADDRESS%d9], an interface that is not there', (port) => `[fe80::1%d9]:${port}`, 'net-zone'],
      ['[ADDRESS%25d9], the same as in a URL', (port) => `[fe80::1%25d9]:${port}`, 'net-zone'],
    ];
    for (const [form, host, said] of forms) {
      test(`${form}: ${said === undefined ? '0' : '3'}, and check agrees`, () =>
        tryBoth({ hosts: host(plain.member(0).clientPort) }, said));
    }
    for (const zone of ['d0', '25d0']) {
      test(`https://[ADDRESS%${zone}]: 0, and check agrees`, () =>
        tryBoth(
          { hosts: `https://[fe80::1%${zone}]:${secure.member(0).clientPort}`, ca_cert: caFile },
          undefined,
        ));
    }
  });
});
