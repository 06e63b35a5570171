import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { DnsServer } from './dns-server.ts';
import { inOwnMounts, inOwnNetwork, withOwnFile } from './namespaces.ts';
import { run, temporaryDirectory } from './processes.ts';
import { LANE } from './real-time.ts';

const INSIDE = 'CTDB_ETCD_LOCK_TEST_NAMES';

/**
 * Host names come from the system's resolver, which asks port 53 of what /etc/resolv.conf says. So a test file about names
 * runs itself once more, in a network and with files of its own, where 127.0.0.1 is the name server.
 *
 * @param file the test file, as `import.meta.url`
 * @param inside declares the tests
 */
export function testWithOwnNames(file, inside) {
  if (process.env[INSIDE] !== undefined) {
    inside();
    return;
  }
  // This test is in both lanes, and passes the choice of tests on.
  const choice = process.execArgv.filter((option) => /^--test-(name|skip)-pattern=/.test(option));
  test(`names, in a network of their own${LANE === 'real-time' ? ' [real time]' : ''}`, async () => {
    const directory = await temporaryDirectory('names');
    const resolvConf = join(directory, 'resolv.conf');
    writeFileSync(resolvConf, 'nameserver 127.0.0.1\noptions timeout:1 attempts:1\n');
    const hosts = join(directory, 'hosts');
    writeFileSync(hosts, '127.0.0.1 localhost m5.test\n::1 localhost\n');
    const setUp = [
      'ip link set lo up',
      `mount --bind ${resolvConf} "$(readlink -f /etc/resolv.conf)"`,
      `mount --bind ${hosts} /etc/hosts`,
    ].join(' && ');
    // Without that variable the inner run prints its report as text, which is read here.
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, [INSIDE]: '1' };
    // A dial to an address that drops all packets would keep the process alive for two minutes.
    const program = [process.execPath, '--test-force-exit', ...choice, fileURLToPath(file)];
    const [command = '', ...args] = inOwnNetwork(setUp);
    const { status, stdout, stderr } = await run(command, [...args, ...program], { env, limitMs: 200_000 });
    assert.equal(status, 0, `${stdout}\n${stderr}`);
    assert.match(stdout, /^ℹ pass [1-9]\d*$|^# pass [1-9]\d*$/m);
  });
}

let servers = 0;

/** A name server on an address of its own, which tells `address` for `m0.test` to `m2.test`. */
export async function startNameServer(address = '127.0.0.1') {
  const dns = await DnsServer.start(`127.0.1.${(servers += 1)}`);
  for (const index of [0, 1, 2]) dns.zones.set(`m${index}.test`, { addresses: [address] });
  return dns;
}

/** A command in front of another that asks these name servers, without the options with which other tests save time. */
export function withNameServers(...servers) {
  const lines = ['search search.test', ...servers.map(({ address }) => `nameserver ${address}`)];
  return inOwnMounts(withOwnFile('/etc/resolv.conf', lines.join('\\n')));
}
