import { type Advice, paste } from '../base/diagnostic.ts';
import { EtcdError, type EtcdErrorKind, errorText } from '../base/errors.ts';
import type { Config } from '../config/config.ts';

/** The remedy where `check` knows more than the helper. `check` itself does not print it. */
export const CHECK = 'run ctdb_etcd_lock check for details';
// Remedies that several rows share.
const HOSTS = 'check that etcd runs there and that hosts and port are right';
const NOT_ETCD = 'check that hosts and port lead to etcd 3.4 or newer';
const NETWORK = 'check the network, the firewalls and hosts';
const DNS = 'check the name servers in /etc/resolv.conf, or put the host into /etc/hosts';
const LOGIN = 'set username and password_file, or use a client certificate whose CN is an etcd user';
const GRANT = ['grant it:', paste('etcdctl role grant-permission --prefix=true ROLE readwrite DIRECTORY')];
const LARGE = "delete the large key in the lock's directory";
export const MAJORITY = 'check that most members run, and reach each other on their peer port, usually 2380';
const PROTOCOL = 'check that protocol is what the member speaks, http or https';

const REFUSED = 'the member requires a client certificate, or another one ($1)';

/**
 * The words of a failure, what they mean for the lock, their entry in docs/reference/messages.md, and what the administrator
 * is told: without a message, the words as they are. `$1` is what the first group has matched.
 */
type Row = readonly [words: RegExp, EtcdErrorKind, id: string, message?: string | undefined, remedy?: Advice];

/** The first row that fits counts. */
export const MEANINGS: readonly Row[] = [
  // etcd's own errors (api/v3rpc/rpctypes/error.go). Their texts are the same in all releases, their codes are not.
  [/requested lease not found/, 'leaseNotFound', 'etcd-lease', 'lease not found'],
  [/lease already exists/, 'leaseExists', 'etcd-lease', 'lease already exists'],
  [/no leader/, 'noLeader', 'etcd-leaderless', 'the member has no raft leader', MAJORITY],
  [/not leader|leader changed/, 'noLeader', 'etcd-election', 'the raft leader has changed'],
  [/not a primary lessor|proposal dropped/, 'noLeader', 'etcd-election', 'the raft leader has changed'],
  [/etcdserver: request timed out/, 'timeout', 'net-silent'],
  [
    /context deadline exceeded/,
    'timeout',
    'etcd-others',
    'the other members do not answer this one',
    MAJORITY,
  ],
  [/not supported for learner/, 'unavailable', 'etcd-learner', 'the member is a learner, which cannot vote'],
  [/space exceeded/, 'noSpace', 'etcd-full', "etcd's database is full (alarm NOSPACE)", CHECK],
  [/corrupt cluster/, 'rejected', 'etcd-corrupt', "etcd's data is corrupt (alarm CORRUPT)", CHECK],
  [/too large lease TTL/, 'rejected', 'etcd-ttl', undefined, 'lower lock_ttl'],
  [
    /invalid auth token|auth store is old/,
    'unavailable',
    'auth-passing',
    'the auth token is no longer valid',
  ],
  [/authentication failed/, 'auth', 'auth-wrong', 'wrong user name or password', CHECK],
  [/user name is empty/, 'auth', 'auth-wanted', 'the member requires authentication', LOGIN],
  [/^7 |etcdserver: (permission|user name not)/, 'permission', 'auth-permission', 'permission denied', GRANT],

  // The files of the configuration.
  [/cannot read password_file/, 'auth', 'auth-file', undefined, 'write the password into its first line'],
  [/^cannot read /, 'tls', 'tls-file', undefined, CHECK],
  [/has no certificate in PEM/, 'tls', 'tls-no-pem', undefined, CHECK],
  [/key values mismatch/, 'tls', 'tls-pair', 'key does not belong to cert', CHECK],
  [/passphrase|or cancelled/i, 'tls', 'tls-key-password', 'key needs a password', 'set key_password_file'],
  [/bad decrypt/, 'tls', 'tls-key-wrong', 'the password in key_password_file is wrong', CHECK],
  [/DECODER|no start line/, 'tls', 'tls-no-key', 'key has no private key that OpenSSL can read', CHECK],

  // The way to the member: Node's errors, and what grpc-js makes of them.
  [/ECONNREFUSED (\S+)/, 'unavailable', 'net-refused', 'connection refused by $1', HOSTS],
  [/E(HOST|NET)(UNREACH|DOWN)|EADDRNOTAVAIL/, 'unavailable', 'net-unreachable', 'host unreachable', NETWORK],
  [/ETIMEDOUT/, 'unavailable', 'net-timeout', 'connection timed out', NETWORK],
  [/connect (EACCES|EPERM)/, 'unavailable', 'net-forbidden', 'this host forbids the connection', NETWORK],
  [/no network interface/, 'notEtcd', 'net-zone', undefined, 'correct the interface in hosts'],
  [/ENOTFOUND/, 'unavailable', 'net-name', 'host name not found', 'correct hosts or DNS'],
  [/EAI_[A-Z]+/, 'unavailable', 'net-dns', 'no answer from DNS about this host', DNS],
  [/dial_timeout/, 'unavailable', 'net-dial'],
  [/TLS (handshake|connection)/, 'unavailable', 'tls-closed', 'the member hung up during the $&', PROTOCOL],
  [/ECONNRESET|EPIPE/, 'unavailable', 'net-reset', 'connection reset by the member', HOSTS],
  [/Failed to connect|before starting HTTP/, 'unavailable', 'net-plain', 'the member hung up', PROTOCOL],
  [/Protocol error|NGHTTP2/, 'notEtcd', 'net-http1', 'not etcd: does not speak HTTP/2', PROTOCOL],
  [/no application protocol/, 'notEtcd', 'net-http1', 'not etcd: does not speak HTTP/2 over TLS', HOSTS],
  [/Connection dropped|Channel closed/, 'unavailable', 'net-closed', 'the connection was closed'],
  [/^the member ended/, 'unavailable', 'net-closed'],

  // OpenSSL's and Node's errors of TLS.
  [
    /certificate has expired/,
    'tls',
    'tls-expired',
    "the member's certificate or its CA's has expired",
    CHECK,
  ],
  [
    /not yet valid/,
    'tls',
    'tls-early',
    "the member's certificate is not yet valid",
    "correct this host's clock",
  ],
  [/self.signed|unable to (verify|get)/, 'tls', 'tls-authority', "the member's CA is unknown", CHECK],
  [/altnames/, 'tls', 'tls-name', "the member's certificate is for another name", CHECK],
  [
    /([a-z]+ certificate )?purpose|invalid CA|path length/i,
    'tls',
    'tls-usage',
    "the member's certificate: $&",
    CHECK,
  ],
  [/too (weak|small)/, 'tls', 'tls-weak', 'a certificate has a key or signature that is $&', CHECK],
  [/subtree|name constraint/, 'tls', 'tls-constraints', "the member's certificate: $&", CHECK],
  [
    /alert certificate required/,
    'tls',
    'tls-wants-cert',
    'the member requires a client certificate',
    'set cert',
  ],
  [/alert (protocol version)/, 'tls', 'tls-version', 'the member refused TLS ($1)', 'enable TLS 1.2 there'],
  [
    /alert ([a-z ]*\b(certificate|ca|decrypt error|denied)\b[a-z ]*)/,
    'tls',
    'tls-refused-cert',
    REFUSED,
    CHECK,
  ],
  [/alert ([a-z ]+)/, 'tls', 'tls-refused', 'the member refused TLS ($1)', CHECK],
  [
    /wrong version number|packet length|http request/,
    'tls',
    'tls-no-tls',
    'the member speaks no TLS',
    PROTOCOL,
  ],

  // What another program than etcd answers, then the codes of gRPC (doc/statuscodes.md).
  [/HTTP status code (429|502|503|504)/, 'unavailable', 'net-gateway', 'a gateway answered HTTP $1', HOSTS],
  [/HTTP status code (\d+)/, 'notEtcd', 'net-http', 'not etcd: HTTP status $1', NOT_ETCD],
  // The first letters of a page, read as the length of a message.
  [/larger than max \(\d{9,}/, 'notEtcd', 'net-http', 'not etcd: the answer is not gRPC', NOT_ETCD],
  [/larger than/, 'unavailable', 'net-large', 'the answer exceeds grpc.max_receive_message_length', LARGE],
  [/message parsing error|^the answer /, 'notEtcd', 'net-http', undefined, NOT_ETCD],
  [/^12 UNIMPLEMENTED/, 'notEtcd', 'net-old', undefined, NOT_ETCD],
  [/^16 UNAUTHENTICATED/, 'auth', 'auth-wanted', undefined, LOGIN],
  [/^4 DEADLINE_EXCEEDED/, 'timeout', 'net-silent'],
  [/too many requests/, 'unavailable', 'net-silent'], // the member has fallen behind its own log
  [/^(1|8|9|13|14) /, 'unavailable', 'net-closed'],
];

// grpc-js puts the reason why there is no connection between these words, in some cases with the time.
const LAST_ERROR = /Last error: (?:Error: )?(.*?)(?: \(\d{4}-[^)]*\))?\. Resolution note/s;

// The code that grpc-js puts in front of a status, and the name that etcd puts in front of its errors.
const PREFIX = /^(\d+ [A-Z_]+: )?(etcdserver: )?/;

/** Some causes have the same words, and differ in what the configuration has. */
function entryFor(id: string, { tls, login }: Pick<Config, 'tls' | 'login'>): string {
  if (tls.certFile === undefined) return id === 'tls-refused-cert' ? 'tls-wants-cert' : id;
  const aboutCertificate: Record<string, string> = {
    'auth-wanted': 'auth-no-cn',
    'auth-permission': 'auth-cn',
  };
  return (login === undefined ? aboutCertificate[id] : undefined) ?? id;
}

/**
 * What a failed call to `endpoint` means.
 * @param speaksTls TLS is in use and no handshake has failed, so `protocol` is not at fault. etcd hangs up after the
 *   handshake when the client certificate is revoked
 */
export function etcdErrorFrom(
  endpoint: string,
  error: unknown,
  config: Pick<Config, 'tls' | 'login'>,
  speaksTls = false,
): EtcdError {
  if (error instanceof EtcdError) return error;
  const whole = error instanceof Error ? error.message : String(error);
  const text = errorText(LAST_ERROR.exec(whole)?.[1] ?? whole);
  for (const [words, kind, id, message, remedy] of MEANINGS) {
    const match = words.exec(text);
    if (match === null) continue;
    const said = message?.replace('$&', match[0]).replace('$1', match[1] ?? '') ?? text.replace(PREFIX, '');
    // The endpoint is printed in front of the message, so an address is not repeated. Node writes IPv6 without brackets.
    const brief = match[1] === endpoint.replace(/[[\]]/g, '') ? said.replace(` by ${match[1]}`, '') : said;
    const advice = speaksTls && remedy === PROTOCOL ? CHECK : remedy;
    return new EtcdError(kind, endpoint, brief, advice, entryFor(id, config));
  }
  return new EtcdError('unknown', endpoint, text);
}
