import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Clock } from '../base/clock.ts';
import { EtcdError } from '../base/errors.ts';
import { silence } from '../cluster/member-failures.ts';
import type { CallOptions, Header } from '../cluster/member.ts';
import type { Endpoint } from '../config/config.ts';
import type { AdminMember, Alarm, MemberStatus } from '../etcd/admin.ts';
import { lookUp } from '../etcd/names.ts';
import { catchEtcdError, CALL_TIMEOUT_MS, withTimeout } from './call.ts';
import { untrustedCertificates } from './connection.ts';
import type { Lock } from './lock.ts';
import { type Page, readPage } from './page.ts';
import { type CertificateExpiry, expiryOf } from './tls/expiry.ts';

// The time that a starting helper has to authenticate (config/timing.ts), without the calls that follow.
const AUTHENTICATION_TIMEOUT_MS = 3_500;
/** A fifteenth of the time that the helper gives a member to respond, and far above the latency of a local network. */
export const SLOW_ROUND_TRIP_MS = 100;
// A busy moment on either machine delays several calls in a row. So a member that seems slow is timed for this much longer.
const CONFIRM_SLOW_MS = 1_000;

/** What is known of an endpoint that responds. */
export interface Probe {
  readonly endpoint: string;
  readonly address: Endpoint;
  /** The IP addresses of its host name. */
  readonly resolved: readonly string[];
  readonly tls: Page['tls'];
  /** Undefined without a password, or when authentication is off. Only a JWT tells its TTL. */
  readonly token: { readonly ttlMs: number | undefined } | undefined;
  /** From the start of the connection until the password has been checked. */
  readonly authenticationMs: number;
  /** From the same start until DNS has answered. */
  readonly lookupMs: number;
  readonly roundTripMs: number;
  /** Undefined when the member shows it only to administrators of etcd, as 3.5.30 does with authentication on. */
  readonly status: MemberStatus | undefined;
  /** From the status, or from the member's health. Undefined when neither shows them. */
  readonly alarms: readonly Alarm[] | undefined;
  /** From the status, or from what the member tells over HTTP; undefined when neither has it. */
  readonly version: string | undefined;
  /** From any response. Undefined when even the lock's directory may not be read. */
  readonly header: Header | undefined;
  /** The wall clock of this node minus that of the member. Undefined when the member does not tell its time. */
  readonly clockSkewMs: number | undefined;
}

export function roleOf({ isLearner, leaderId, header }: MemberStatus): 'leader' | 'follower' | 'learner' {
  if (isLearner) return 'learner';
  return leaderId === header.memberId ? 'leader' : 'follower';
}

/** Resolves to undefined for an answer that this user may not see. */
async function ifAllowed<T>(response: Promise<T>): Promise<T | undefined> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof EtcdError && (error.kind === 'permission' || error.kind === 'auth'))
      return undefined;
    throw error;
  }
}

/** The version in the HTTP answer, which needs no authentication: `{"etcdserver":"3.5.16","etcdcluster":"3.5.0"}`. */
function versionIn(http: Page | undefined): string | undefined {
  return /"etcdserver":"([^"]+)"/.exec(http?.body ?? '')?.[1];
}

/** The alarm in `/health`, which needs no authentication: `{"health":"false","reason":"ALARM NOSPACE"}`. */
function alarmsIn(http: Page | undefined): readonly Alarm[] | undefined {
  if (!/"health":/.test(http?.body ?? '')) return undefined;
  const alarm = /"reason":"ALARM ([A-Z]+)/.exec(http?.body ?? '')?.[1];
  return alarm === undefined ? [] : [{ memberId: '0', alarm }];
}

/** The quota in `/metrics`, in bytes: `etcd_server_quota_backend_bytes 2.147483648e+09`, or a negative number without a limit. */
function quotaIn(http: Page | undefined): number | undefined {
  const bytes = Number(/^etcd_server_quota_backend_bytes (\S+)/m.exec(http?.body ?? '')?.[1]);
  return Number.isNaN(bytes) ? undefined : bytes < 0 ? Infinity : bytes;
}

/** Calls one member. At the timeout, the error names what the call waited for. */
async function callMember<T>(
  member: AdminMember,
  clock: Clock,
  call: (options: CallOptions) => Promise<T>,
  timeoutMs = CALL_TIMEOUT_MS,
): Promise<T> {
  let silent: EtcdError | undefined;
  try {
    return await withTimeout(clock, call, timeoutMs, () => {
      silent = silence(member.endpoint, timeoutMs, member.waitsFor?.());
    });
  } catch (error) {
    throw silent ?? error;
  }
}

/**
 * The addresses of a host name. Empty when `host` is an address itself, and when the look-up fails: the connection to
 * the endpoint then fails as well, with a message that names the remedy.
 */
async function addressesOf(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [];
  const found = await lookup(host, { all: true, order: 'verbatim' }).catch(() => []);
  return found.map(({ address }) => address);
}

/**
 * Connects, authenticates and reads the status. Resolves to the failure when that is not possible. Only reads.
 * @param roundTrips how many calls are timed at least; the shortest counts
 */
export async function probeEndpoint(
  member: AdminMember,
  { config, directory }: Pick<Lock, 'config' | 'directory'>,
  clock: Clock,
  roundTrips = 1,
): Promise<Probe | EtcdError> {
  const { endpoint, address } = member;
  try {
    const startedAtMs = clock.now();
    // The connection shares this look-up, and reports its failure.
    const lookupMs = Promise.allSettled([lookUp(address.host)]).then(() => clock.now() - startedAtMs);
    const token = await callMember(member, clock, (call) => member.logIn(call), AUTHENTICATION_TIMEOUT_MS);
    const authenticationMs = clock.now() - startedAtMs;
    const resolved = await addressesOf(address.host);
    // Without a password, the first call also opens the connection. So it is not timed.
    let status = await ifAllowed(callMember(member, clock, (call) => member.status(call)));
    let roundTripMs = Infinity;
    const timeCall = async (): Promise<void> => {
      const sentAtMs = clock.now();
      status = await ifAllowed(callMember(member, clock, (call) => member.status(call)));
      roundTripMs = Math.min(roundTripMs, clock.now() - sentAtMs);
    };
    for (let count = 0; count < roundTrips; count += 1) await timeCall();
    const confirmedAtMs = clock.now() + CONFIRM_SLOW_MS;
    while (roundTripMs > SLOW_ROUND_TRIP_MS && clock.now() < confirmedAtMs) await timeCall();
    const header =
      status?.header ??
      (await ifAllowed(callMember(member, clock, (call) => member.readDirectory(directory, call))))?.header;
    const get = (path: string): Promise<Page | undefined> =>
      withTimeout(clock, ({ signal }) => readPage(member.address, path, { tls: config.tls, signal })).catch(
        () => undefined,
      );
    const http = await get('/version');
    // The date of an HTTP response has whole seconds, so half a second is added.
    const clockSkewMs = http?.date && clock.wallNow() - http.date.getTime() - 500;
    const alarms = status === undefined ? alarmsIn(await get('/health')) : status.alarms;
    // The status has it from etcd 3.6 on.
    if (status !== undefined)
      status = { ...status, dbQuotaBytes: status.dbQuotaBytes ?? quotaIn(await get('/metrics')) };
    // The member wrote the token's expiry by its own clock.
    const theirNowMs = clock.wallNow() - (clockSkewMs ?? 0);
    return {
      endpoint,
      address,
      resolved,
      tls: http?.tls,
      token: token && { ttlMs: token.kind === 'simple' ? undefined : token.endsAtMs - theirNowMs },
      authenticationMs,
      lookupMs: await lookupMs,
      roundTripMs,
      status,
      alarms,
      version: status?.version ?? versionIn(http),
      header,
      clockSkewMs,
    };
  } catch (error) {
    return catchEtcdError(error);
  }
}

/** The certificates that a member sends, also when TLS has refused them. */
export async function memberCertificates(
  { endpoint, address }: AdminMember,
  probe: Probe | EtcdError,
): Promise<CertificateExpiry[]> {
  const sent = probe instanceof EtcdError ? await untrustedCertificates(address, probe) : probe.tls?.chain;
  return sent?.map((certificate) => expiryOf('member', endpoint, certificate)) ?? [];
}
