/** Finds out why a member cannot be used: by connections of its own, which have the time that the helper has not. */
import type { X509Certificate } from 'node:crypto';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { asDiagnostic, type EtcdError, errorText } from '../base/errors.ts';
import { isInZone, readOwnAddresses } from '../base/interfaces.ts';
import type { Endpoint, TlsConfig } from '../config/config.ts';
import { makeTlsOptions } from '../etcd/tls.ts';
import { type Diagnostic, paste } from '../base/diagnostic.ts';
import { explainDistrust } from './tls/distrust.ts';
import { explainAlert, wrongName } from './tls/refusal.ts';
import { loadTls } from './tls/tls-files.ts';

// In milliseconds. A member that works needs a few round trips.
const TIMEOUT_MS = 2_000;

/** etcd listens from its start, and answers no client until it has had a quorum. A stalled process looks the same. */
export const WAITS_FOR_PEERS: Diagnostic = {
  id: 'net-silent',
  message: 'the member accepts connections and answers none: it waits for its peers, or is stalled',
  remedy:
    'start or join the other members, and open their peer port between them, usually 2380; if they are healthy, restart this one, and replace it if it stays silent',
};

/** How far a connection came. */
interface Attempt {
  /** What it was doing at the end; `done` when the member has answered in HTTP/2. */
  readonly at: 'tcp' | 'tls' | 'http2' | 'done';
  readonly error: Error | undefined;
  /** With TLS, the certificates that the member has sent, its own first. */
  readonly sent: readonly X509Certificate[];
}

/** The certificates that the other side has sent, its own first. */
export function certificatesFrom(socket: TLSSocket): X509Certificate[] {
  const sent: X509Certificate[] = [];
  for (let next = socket.getPeerX509Certificate(); next !== undefined; next = next.issuerCertificate) {
    const { raw } = next;
    if (sent.some((known) => known.raw.equals(raw))) break;
    sent.push(next);
  }
  return sent;
}

/** Opens a connection as the helper does, up to the first answer in HTTP/2. Sends no request. */
function attempt({ host, port }: Endpoint, tls: ConnectionOptions | undefined): Promise<Attempt> {
  const { promise, resolve } = Promise.withResolvers<Attempt>();
  let at: Attempt['at'] = 'tcp';
  let sent: Attempt['sent'] = [];
  // The first event counts: an error comes before the end of the connection.
  const end = (error?: Error): void => {
    resolve({ at, error, sent });
    tcp.destroy();
  };
  const speak = (socket: Socket): void => {
    at = 'http2';
    const session = connectHttp2('http://member', { createConnection: () => socket });
    session.on('error', end);
    session.once('remoteSettings', () => {
      at = 'done';
      end();
    });
  };
  const tcp = connectTcp({ host, port, signal: AbortSignal.timeout(TIMEOUT_MS) }, () => {
    if (tls === undefined) {
      speak(tcp);
      return;
    }
    at = 'tls';
    const secured = connectTls({ ...tls, socket: tcp, ALPNProtocols: ['h2'] }, () => {
      sent = certificatesFrom(secured);
      speak(secured);
    });
    secured.on('error', end);
    secured.once('close', () => {
      end();
    });
  });
  tcp.on('error', end);
  tcp.once('close', () => {
    end();
  });
  return promise;
}

/** The certificates of a member with which TLS has failed, perhaps because one of them has expired. */
export async function untrustedCertificates(
  endpoint: Endpoint,
  { kind }: EtcdError,
): Promise<readonly X509Certificate[]> {
  return kind === 'tls' ? (await attempt(endpoint, { rejectUnauthorized: false })).sent : [];
}

/**
 * Why no connection to `endpoint` can be made. Undefined when one can be made, and when this has nothing to add to what the
 * helper says.
 */
export async function explainConnection(endpoint: Endpoint, tls: TlsConfig): Promise<Diagnostic | undefined> {
  const [, zone] = endpoint.host.split('%');
  if (zone !== undefined && readOwnAddresses()?.some((own) => isInZone(own, zone)) === false)
    return {
      id: 'net-zone',
      message: `this host has no network interface "${zone}"`,
      remedy: 'correct the interface in hosts',
    };
  if (!endpoint.secure) {
    const { at, error } = await attempt(endpoint, undefined);
    if (at === 'tcp') return explainRefusal(endpoint.host, error);
    if (error?.name === 'AbortError') return WAITS_FOR_PEERS;
    const { sent } = at === 'done' ? { sent: [] } : await attempt(endpoint, { rejectUnauthorized: false });
    return sent.length === 0
      ? undefined
      : {
          id: 'tls-no-tls',
          message: 'the member speaks TLS',
          remedy: ['put no http:// before the hosts, and set', paste('protocol = https')],
        };
  }
  return explainTls(endpoint, tls).catch(asDiagnostic); // it throws for a file that cannot be used
}

/** Names the addresses of a host name that refuse the connection, because they may be the mistake. */
function explainRefusal(host: string, error: unknown): Diagnostic | undefined {
  // Node tries all addresses and reports the failures together.
  const failures = error instanceof AggregateError ? error.errors : [error];
  const refused = failures.flatMap((one: NodeJS.ErrnoException & { address?: string }) =>
    one.code === 'ECONNREFUSED' ? (one.address ?? []) : [],
  );
  if (refused.length === 0 || isIP(host) !== 0) return undefined;
  const isOwn = host !== 'localhost' && refused.every((address) => /^(127\.|::1$)/.test(address));
  return {
    id: 'net-refused',
    message: `connection refused by ${refused.join(' and ')}${isOwn ? ', which is this host itself' : ''}`,
    remedy: isOwn
      ? `correct the address of "${host}" in /etc/hosts, or write the address into hosts`
      : 'check that etcd runs there and that hosts and port are right',
  };
}

async function explainTls(endpoint: Endpoint, tls: TlsConfig): Promise<Diagnostic | undefined> {
  const { authorities, ownChain } = await loadTls(tls);
  const options = await makeTlsOptions(tls)(endpoint.host).catch(() => undefined);
  if (options === undefined) return undefined; // the helper says why it cannot use the files
  const { at, error } = await attempt(endpoint, options);
  if (at === 'done') return undefined;
  if (at === 'tcp') return explainRefusal(endpoint.host, error);
  if (error?.name === 'AbortError') return WAITS_FOR_PEERS;
  const text = errorText(error);
  const alert = /\balert ([a-z ]+?)\s*:/.exec(text)?.[1];
  if (alert !== undefined)
    return explainAlert(
      alert,
      tls,
      ownChain.map(({ certificate }) => certificate),
    );
  if (at === 'http2') {
    return tls.certFile === undefined || error !== undefined
      ? undefined
      : {
          id: 'tls-revoked',
          message: `the member closed the connection after it got the client certificate of cert "${tls.certFile}"`,
          remedy: "see etcd's log: if the certificate is revoked (--client-crl-file), issue a new one",
        };
  }
  // A handshake that does not ask for trust shows whether trust is missing, and the certificates that explain it.
  const { sent } = await attempt(endpoint, { ...options, rejectUnauthorized: false });
  const [own] = sent;
  if (own !== undefined) {
    return text.includes('altnames')
      ? wrongName(options.host ?? endpoint.host, own)
      : explainDistrust(text, {
          sent,
          authorities: authorities?.certificates.map(({ certificate }) => certificate) ?? [],
          caFile: tls.caFile,
        });
  }
  if (/unsupported protocol/.test(text))
    return {
      id: 'tls-version',
      message: 'the member speaks TLS below 1.2 only',
      remedy: 'enable TLS 1.2 or 1.3 on the member',
    };
  if (
    /wrong version|packet length|http request/.test(text) ||
    (await attempt(endpoint, undefined)).at === 'done'
  )
    return {
      id: 'tls-no-tls',
      message: 'the member does not speak TLS',
      remedy:
        "use its https port, or ask etcd's owner for one beside the plain port; set protocol = http only where no member speaks TLS",
    };
  return {
    id: 'tls-closed',
    message: 'the member closed the connection during the TLS handshake',
    remedy: "see etcd's log; set protocol = http only where no member speaks TLS",
  };
}
