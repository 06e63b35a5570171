import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHECK, etcdErrorFrom, MEANINGS } from '../../../src/etcd/errors.ts';

const WITH_BOTH = { tls: { certFile: 'client.pem' }, login: { username: 'samba' } };

/** By kind: the text of an error, and its identifier. */
const TEXTS = {
  leaseNotFound: { '5 NOT_FOUND: etcdserver: requested lease not found': 'etcd-lease' },
  leaseExists: { '9 FAILED_PRECONDITION: etcdserver: lease already exists': 'etcd-lease' },
  noSpace: { '8 RESOURCE_EXHAUSTED: etcdserver: mvcc: database space exceeded': 'etcd-full' },
  rejected: {
    '15 DATA_LOSS: etcdserver: corrupt cluster': 'etcd-corrupt',
    '11 OUT_OF_RANGE: etcdserver: too large lease TTL': 'etcd-ttl',
  },
  noLeader: {
    '14 UNAVAILABLE: etcdserver: no leader': 'etcd-leaderless',
    '14 UNAVAILABLE: etcdserver: leader changed': 'etcd-election',
    '9 FAILED_PRECONDITION: etcdserver: not leader': 'etcd-election',
    '2 UNKNOWN: not a primary lessor': 'etcd-election',
    '2 UNKNOWN: raft proposal dropped': 'etcd-election',
  },
  timeout: {
    '14 UNAVAILABLE: etcdserver: request timed out': 'net-silent',
    '2 UNKNOWN: context deadline exceeded': 'etcd-others',
    '4 DEADLINE_EXCEEDED: Deadline exceeded': 'net-silent',
  },
  auth: {
    '3 INVALID_ARGUMENT: etcdserver: authentication failed, invalid user ID or password': 'auth-wrong',
    '3 INVALID_ARGUMENT: etcdserver: user name is empty': 'auth-wanted',
    '16 UNAUTHENTICATED: no token': 'auth-wanted',
    'cannot read password_file "password": ENOENT': 'auth-file',
  },
  permission: {
    '7 PERMISSION_DENIED: etcdserver: permission denied': 'auth-permission',
    '9 FAILED_PRECONDITION: etcdserver: user name not found': 'auth-permission',
  },
  unavailable: {
    '14 UNAVAILABLE: etcdserver: rpc not supported for learner': 'etcd-learner',
    '16 UNAUTHENTICATED: etcdserver: invalid auth token': 'auth-passing',
    '3 INVALID_ARGUMENT: etcdserver: revision of auth store is old': 'auth-passing',
    '8 RESOURCE_EXHAUSTED: etcdserver: too many requests': 'net-silent',
    '8 RESOURCE_EXHAUSTED: Received message larger than max (70000 vs 65536)': 'net-large',
    '14 UNAVAILABLE: Received HTTP status code 503': 'net-gateway',
    '14 UNAVAILABLE: etcdserver: server stopped': 'net-closed',
    'connect ECONNREFUSED 192.0.2.1:2379': 'net-refused',
    'connect EHOSTUNREACH 192.0.2.1:2379': 'net-unreachable',
    'connect ETIMEDOUT 192.0.2.1:2379': 'net-timeout',
    'connect EACCES 192.0.2.1:2379': 'net-forbidden',
    'getaddrinfo ENOTFOUND etcd1': 'net-name',
    'getaddrinfo EAI_AGAIN etcd1': 'net-dns',
    'no connection within 0.5 s (dial_timeout)': 'net-dial',
    'closed during the TLS handshake': 'tls-closed',
    'read ECONNRESET': 'net-reset',
    'Failed to connect': 'net-plain',
    'Channel closed': 'net-closed',
    'the member ended the call': 'net-closed',
  },
  notEtcd: {
    'no network interface "eth9" on this host': 'net-zone',
    'Protocol error': 'net-http1',
    'tlsv1 alert no application protocol': 'net-http1',
    '12 UNIMPLEMENTED: Received HTTP status code 404': 'net-http',
    '8 RESOURCE_EXHAUSTED: Received message larger than max (1752460652 vs 65536)': 'net-http',
    '13 INTERNAL: Response message parsing error: invalid wire type 7': 'net-http',
    '12 UNIMPLEMENTED: unknown service etcdserverpb.KV': 'net-old',
  },
  tls: {
    'cannot read ca_cert "ca.pem": ENOENT': 'tls-file',
    'cert "client.pem" has no certificate in PEM': 'tls-no-pem',
    'x509 certificate routines::key values mismatch': 'tls-pair',
    'Passphrase required for encrypted key': 'tls-key-password',
    'Provider routines::bad decrypt': 'tls-key-wrong',
    'DECODER routines::unsupported': 'tls-no-key',
    'certificate has expired': 'tls-expired',
    'certificate is not yet valid': 'tls-early',
    'unable to verify the first certificate': 'tls-authority',
    "Hostname/IP does not match certificate's altnames": 'tls-name',
    'unsuitable certificate purpose': 'tls-usage',
    'EE certificate key too weak': 'tls-weak',
    'permitted subtree violation': 'tls-constraints',
    'tlsv13 alert certificate required': 'tls-wants-cert',
    'tlsv1 alert protocol version': 'tls-version',
    'tlsv1 alert unknown ca': 'tls-refused-cert',
    'tlsv1 alert internal error': 'tls-refused',
    'SSL routines::wrong version number': 'tls-no-tls',
  },
  unknown: { '2 UNKNOWN: something new': 'net-other' },
};

for (const [kind, texts] of Object.entries(TEXTS)) {
  test(`errors of kind ${kind} get their identifiers`, () => {
    for (const [text, id] of Object.entries(texts)) {
      const error = etcdErrorFrom('a:1', new Error(text), WITH_BOTH);
      assert.deepEqual([text, error.kind, error.id], [text, kind, id]);
    }
  });
}

test('without any one row of the table, one of these texts would mean something else', () => {
  const texts = Object.values(TEXTS).flatMap(Object.keys);
  const meaningsBy = (rows) => texts.map((text) => rows.find(([words]) => words.test(text))?.slice(1, 3));
  for (const [index, [words]] of MEANINGS.entries())
    assert.notDeepEqual(
      meaningsBy(MEANINGS.toSpliced(index, 1)),
      meaningsBy(MEANINGS),
      `no text needs ${words}`,
    );
});

test('the identifier depends on the credentials in the configuration', () => {
  for (const [text, tls, id] of [
    ['tlsv1 alert unknown ca', {}, 'tls-wants-cert'],
    ['etcdserver: user name is empty', WITH_BOTH.tls, 'auth-no-cn'],
    ['etcdserver: permission denied', WITH_BOTH.tls, 'auth-cn'],
  ])
    assert.equal(etcdErrorFrom('a:1', new Error(text), { tls }).id, id);
});

test('a member that hangs up or speaks no HTTP/2 leads to protocol, but to check if it speaks TLS', () => {
  for (const text of ['Failed to connect', 'Protocol error']) {
    const remedyOf = (speaksTls) => etcdErrorFrom('a:1', new Error(text), WITH_BOTH, speaksTls).remedy;
    assert.match(remedyOf(false), /protocol/);
    assert.equal(remedyOf(true), CHECK);
  }
});

test('a refusal names the address only if the endpoint does not', () => {
  for (const [endpoint, address, isNamed] of [
    ['etcd1:2379', '192.0.2.1', true],
    ['192.0.2.1:2379', '192.0.2.1', false],
    ['[2001:db8::1]:2379', '2001:db8::1', false],
  ]) {
    const { message } = etcdErrorFrom(endpoint, new Error(`connect ECONNREFUSED ${address}:2379`), WITH_BOTH);
    assert.equal(message.includes(address), isNamed, message);
  }
});
