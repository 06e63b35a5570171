// The address space that docs/containers.md tells a site to allow. Most of it is the 64 MB that glibc reserves for each
// thread that calls malloc, and host names keep the most threads at work.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DnsServer } from '../support/dns-server.ts';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { FakeCtdbd } from '../support/fake-ctdbd.ts';
import { testWithOwnNames } from '../support/own-names.ts';
import { childrenOf } from '../support/processes.ts';

const PAGE = readFileSync(new URL('../../docs/containers.md', import.meta.url), 'utf8');
const ALLOWED_MB = 1_000 * Number(/([\d.]+) GB of address space/.exec(PAGE)[1]);

// glibc's limit grows with the processors. This is that of a machine with 16.
const env = { MALLOC_ARENA_MAX: '128' };
const NODE_2_IS_LOST = { flags: [0, 0, 1] };

const peakMbOf = (pid) =>
  Math.ceil((/^VmPeak:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))[1] * 1_024) / 1e6);

testWithOwnNames(import.meta.url, () => {
  test('with names in hosts, a holder and a fence that reads the lock fit into the address space of the manual', async (t) => {
    await using dns = await DnsServer.start('127.0.0.1');
    await using etcd = await EtcdCluster.start();
    const names = Array.from({ length: 7 }, (_, index) => `etcd${index}.test`);
    for (const name of names) dns.zones.set(name, { addresses: ['127.0.0.1'] });
    const hosts = names.map((name) => `${name}:${etcd.member(0).clientPort}`).join();
    await using ctdbd = await FakeCtdbd.start({ hosts });
    const output = ctdbd.run(['-vv'], { isElection: true, env });
    assert.equal(await ctdbd.until('the helper answers', output), '0', ctdbd.log);
    const [holder] = childrenOf(ctdbd.process.pid).flatMap(childrenOf);
    const fence = await ctdbd.fence();
    await ctdbd.rounds(3);
    ctdbd.set(NODE_2_IS_LOST);
    await ctdbd.until('the fence has seen the holder', () =>
      /Fence: no-holder[^]*Fence: serve/.test(ctdbd.log),
    );

    const peaksMb = { holder: peakMbOf(holder), fence: peakMbOf(fence.pid) };
    t.diagnostic(JSON.stringify(peaksMb));
    assert.ok(Math.max(...Object.values(peaksMb)) < ALLOWED_MB, JSON.stringify(peaksMb));
  });
});
