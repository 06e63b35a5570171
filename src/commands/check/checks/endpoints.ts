import { formatDuration, formatLatency } from '../../../cli/output.ts';
import { isLoopback } from '../../../etcd/is-shared.ts';
import { type Probe, roleOf, SLOW_ROUND_TRIP_MS } from '../../../inspect/endpoint.ts';
import type { CallFailure } from '../../../inspect/explain.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Finding, type Findings, finding, note, ok, orRemedy, warning } from '../finding.ts';
import { memberCertificates } from './certificates.ts';

// Certificates, tokens and the comparison of logs depend on the wall clock. The lock does not.
const CLOCK_SKEW_MS = 5_000;
// At etcd's default --bcrypt-cost of 10 it takes 70 ms. A starting helper has 3.7 s for all its calls.
const SLOW_AUTHENTICATION_MS = 900;
// A new token costs the member 50 to 100 ms (bcrypt), and a renewal comes every 2 s.
const SHORT_TOKEN_MS = 30_000;

export function* checkDiscovery({ config, discoveryFailure, endpoints }: Facts): Findings {
  if (discoveryFailure) yield finding('problem', discoveryFailure);
  if (endpoints && config?.srvDomain)
    yield ok('srv-ok', `${endpoints.length} members under ${config.srvDomain}`);
}

export function* checkEndpoints({
  config,
  endpoints = [],
  probes = [],
  unreachable = [],
  ownMember,
  tlsFiles,
  wallNowMs,
}: Facts): Findings {
  // A file that cannot be used is one problem (`checkTlsFiles`), and not another one for each endpoint.
  const fileId = tlsFiles && 'failure' in tlsFiles && !tlsFiles.isUsable ? tlsFiles.failure.id : undefined;
  const results = [...probes, ...unreachable.filter(({ id }) => id !== fileId)].sort(
    (a, b) => endpoints.indexOf(a.endpoint) - endpoints.indexOf(b.endpoint),
  );
  for (const result of results) {
    if ('message' in result) yield failure(result, probes.length > 0 && result.endpoint !== ownMember);
    else {
      yield* connection(result);
      yield* memberCertificates(result, wallNowMs);
      if (config?.login) yield* authentication(result, config.login.username);
      yield* clockSkew(result);
    }
  }
}

function failure(cause: CallFailure, canDoWithout: boolean): Finding {
  const area = cause.id.startsWith('tls-') ? 'tls' : cause.id.startsWith('auth-') ? 'login' : 'connect';
  return orRemedy(
    finding(canDoWithout ? 'warning' : 'problem', cause, area),
    'check that etcd runs there and that no firewall blocks the connection',
  );
}

function* connection({ endpoint, address, resolved, version, status, roundTripMs }: Probe): Findings {
  const message = [
    ...(resolved.length > 0 ? [resolved.join(' ')] : []),
    `etcd ${version ?? 'of unknown version'}`,
    ...(status ? [roleOf(status)] : []),
    `round trip ${formatLatency(roundTripMs)}`,
  ].join(', ');
  yield roundTripMs <= SLOW_ROUND_TRIP_MS
    ? ok('connect-ok', message, endpoint)
    : warning(
        'connect-slow',
        message,
        'check the network, and the load of this node and of the member',
        endpoint,
      );
  const addresses = resolved.length > 0 ? resolved : [address.host];
  if (!address.secure && !addresses.every(isLoopback))
    yield note('tls-plain', 'not encrypted: anyone on the network can read and change the lock', endpoint);
}

function* authentication({ endpoint, token, authenticationMs, lookupMs }: Probe, username: string): Findings {
  if (token === undefined) {
    yield warning(
      'login-off',
      'authentication is off: anyone who reaches etcd can take the lock',
      "if join set etcd up, remove username and its password; otherwise ask etcd's owner to turn it on, once all nodes, the holder and all other clients have credentials",
      endpoint,
    );
    return;
  }
  if (authenticationMs > SLOW_AUTHENTICATION_MS)
    yield warning(
      'login-slow',
      `authentication takes ${formatLatency(authenticationMs)} of the 3.7 s in which the helper must answer`,
      lookupMs > authenticationMs / 2
        ? 'most of that is DNS: check the name servers in /etc/resolv.conf, or put the host into /etc/hosts'
        : "check the load of the member, and ask etcd's owner about its --bcrypt-cost",
      endpoint,
    );
  const { ttlMs } = token;
  const when =
    ttlMs === undefined
      ? '5 min after its last use, unless --auth-token-ttl sets another time'
      : `after ${formatDuration(ttlMs)}`;
  const message = `authenticated as "${username}"; the token expires ${when}`;
  yield ttlMs === undefined || ttlMs >= SHORT_TOKEN_MS
    ? ok('login-ok', message, endpoint)
    : warning('login-short', message, "ask etcd's owner for tokens that last longer", endpoint);
}

function* clockSkew({ endpoint, clockSkewMs = 0 }: Probe): Findings {
  if (Math.abs(clockSkewMs) <= CLOCK_SKEW_MS) return;
  const skew = `${Math.round(Math.abs(clockSkewMs) / 1000)} s ${clockSkewMs > 0 ? 'behind' : 'ahead of'}`;
  yield warning(
    'clock-gap',
    `its clock is ${skew} the clock of this host`,
    'synchronize both clocks with NTP',
    endpoint,
  );
}

/** If the directory can be read without authentication, it can be written without it too. */
export function* checkAnonymousAccess({ config, view }: Facts): Findings {
  if (view && config && config.login === undefined && config.tls.certFile === undefined)
    yield note('login-none', 'etcd requires no authentication: anyone who reaches it can take the lock away');
}

/**
 * Wherever a proxy is in the list, the helper can answer `3`: when the proxy responds before the members, when it spreads
 * its calls, or when it hides the lock's key behind a namespace. A reader cannot see a namespace, so each proxy is a problem.
 */
export function checkProxies({ dryRun }: Facts): Findings {
  return dryRun?.proxies?.map((proxy) => finding('problem', proxy, 'connect')) ?? [];
}
