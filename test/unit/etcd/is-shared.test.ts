import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { nodeAddresses } from '../../../src/ctdb/tool/nodes.ts';
import { isShared } from '../../../src/etcd/is-shared.ts';
import { NEEDS_OWN_ADDRESS, OWN_ADDRESS as own } from '../../support/own-address.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const directory = await temporaryDirectory('nodes');
const servers = ['127.0.0.1', '0.0.0.0'].map((address) => ({ address, server: createServer() }));

before(async () => {
  for (const { address, server } of servers)
    await new Promise((resolve) => server.listen(0, address, resolve));
});
after(() => servers.forEach(({ server }) => server.close()));

const judge = (host, port, nodes, listnodes = { kind: 'missing' }) => {
  const file = join(directory, 'nodes');
  writeFileSync(file, nodes.map((line) => `${line}\n`).join(''));
  return isShared([{ secure: false, host, port }], () =>
    nodeAddresses(async () => listnodes, { CTDB_BASE: directory }),
  );
};

void describe('an etcd that listens on loopback alone', () => {
  const portOf = (index) => servers[index].server.address().port;

  void it('is only here when CTDB has other nodes', async () => {
    assert.equal(await judge('127.0.0.1', portOf(0), [own, '192.0.2.1']), 'no');
    for (const host of ['localhost', '0.0.0.0', '::', '::ffff:127.0.0.1', '127.1'])
      assert.equal(await judge(host, portOf(0), ['192.0.2.1', own]), 'no');
  });

  void it('is only here when CTDB lists other nodes that are in no nodes file', async () => {
    const listnodes = { kind: 'exited', code: 0, stdout: `|0|${own}|\n|1|192.0.2.1|\n` };
    assert.equal(await judge('127.0.0.1', portOf(0), [], listnodes), 'no');
  });

  void it('is only here when the nodes are unknown, or this one is not among them', async () => {
    assert.equal(await judge('127.0.0.1', portOf(0), [], { kind: 'timeout' }), 'no');
    assert.equal(await judge('127.0.0.1', portOf(0), ['203.0.113.1', '203.0.113.2']), 'no');
  });

  void it('is probed at the address of this node, however that is spelled', NEEDS_OWN_ADDRESS, async () => {
    for (const address of [own, `0:0:0:0:0:FFFF:${own}`]) {
      const nodes = ['2001:db8::1', address];
      assert.equal(await judge('127.0.0.1', portOf(0), nodes), 'no');
      assert.equal(await judge('127.0.0.1', portOf(1), nodes), 'unclear');
    }
  });

  void it('serves the only node there is', async () => {
    assert.equal(await judge('127.0.0.1', portOf(0), [own, '#192.0.2.1', '# 192.0.2.2']), 'yes');
    assert.equal(await judge('127.0.0.1', portOf(0), []), 'yes');
  });

  void it('serves nodes that are all on this host', async () =>
    assert.equal(await judge('127.0.0.1', portOf(0), ['127.0.0.1', '127.0.0.2']), 'yes'));

  void it('can be reached by the others when it is not on loopback', async () => {
    assert.equal(await judge('etcd1.invalid', portOf(0), [own, '192.0.2.1']), 'yes');
    assert.equal(await isShared([], assert.fail), 'yes'); // srv_domain
  });
});
