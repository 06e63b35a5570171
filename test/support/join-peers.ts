import assert from 'node:assert/strict';
import { MEMBER_CN } from '../../src/bundle/cluster.ts';

/**
 * Asserts that the member at `address` serves a peer with a member's certificate, and no other.
 * @param node a joined machine with a member, which asks from its address `source`
 */
export async function assertKnowsPeersByCertificate(node, source, address) {
  await node.run(`openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -subj /CN=${MEMBER_CN} \
    -addext subjectAltName=IP:${source} -keyout /run/foreign.key -out /run/foreign.pem`);
  const served = [];
  for (const [peer, options] of Object.entries({
    'a client': '-cert /etc/ctdb-etcd/client.pem',
    'a foreign CA': '-cert /run/foreign.pem -key /run/foreign.key',
    'no certificate': '',
    'a member': '-cert /etc/ctdb-etcd/member.pem',
  })) {
    // With TLS 1.3 the refusal comes after the handshake, so only an answer tells.
    const said = await node.run(`printf 'GET /version HTTP/1.0\\r\\n\\r\\n' |
      openssl s_client -quiet -bind ${source} -connect ${address}:2380 ${options} 2>&1 || true`);
    assert.match(said, /^depth=0 /m, `${peer} has reached the member: ${said}`);
    if (said.includes('"etcdserver"')) served.push(peer);
  }
  assert.deepEqual(served, ['a member']);
}
