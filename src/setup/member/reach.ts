/** What the members say to this node's client certificate, whether a port is open, and whose an address is. */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { errorText, systemReason } from '../../base/errors.ts';
import { readOwnAddresses } from '../../base/interfaces.ts';
import {
  callGateway,
  countKeys,
  gatewayAt,
  type GatewayMember,
  PROBE_TIMEOUT_MS,
} from '../../etcd/gateway.ts';

/** PEM. */
export interface Credentials {
  readonly ca: string;
  readonly client: string;
}

export interface Failure {
  readonly url: string;
  /** `foreign`: something answers that is not this cluster, or cannot prove it. `refused`: nothing listens. */
  readonly kind: 'foreign' | 'refused' | 'silent';
  readonly reason: string;
}

export function failureAt(url: string, error: unknown): Failure {
  const { code } = systemReason(error);
  if (code === 'ECONNREFUSED') return { url, kind: 'refused', reason: 'connection refused' };
  // OpenSSL's codes, such as CERT_SIGNATURE_FAILURE. After a semicolon, Node.js adds advice on its own options.
  if (/CERT|SIGNATURE|SSL|TLS/.test(code))
    return { url, kind: 'foreign', reason: `TLS: ${errorText(error).replace(/;.*/, '')}` };
  const reason = code === 'ABORT_ERR' ? `no answer in ${PROBE_TIMEOUT_MS / 1_000} s` : errorText(error);
  return { url, kind: 'silent', reason: code.startsWith('E') ? code : reason };
}

/** `10.0.0.2:2380, 10.0.0.3:2380 (connection refused), …` */
export const failuresText = (failures: readonly Failure[]): string =>
  [...Map.groupBy(failures, ({ reason }) => reason)]
    .map(([reason, same]) => `${same.map(({ url }) => new URL(url).host).join(', ')} (${reason})`)
    .join(', ');

/** Why a member does not serve this node; undefined when it does. */
export const whyNotServing = (url: string, { ca, client }: Credentials): Promise<string | undefined> =>
  countKeys(gatewayAt(url, ca, client), 'linearizable').then(
    () => undefined,
    (error: unknown) =>
      error instanceof Error && error.name === 'AbortError'
        ? `no answer within ${PROBE_TIMEOUT_MS / 1_000} s`
        : errorText(error),
  );

/** Whether the first member to answer has any key. */
export async function hasKeys(urls: readonly string[], { ca, client }: Credentials): Promise<boolean> {
  const calls = urls.map((url) => countKeys(gatewayAt(url, ca, client), 'serializable'));
  return (await Promise.any(calls).catch(() => 0)) > 0;
}

/** The members as the first one to answer knows them. */
export async function listMembers(
  urls: readonly string[],
  { ca, client }: Credentials,
): Promise<GatewayMember[] | undefined> {
  const calls = urls.map((url) => callGateway(gatewayAt(url, ca, client), '/v3/cluster/member/list', {}));
  return (await Promise.any(calls).catch(() => undefined))?.members;
}

/** `closed` means that the machine is up, and nothing listens. */
export function probePort(
  address: string,
  port: number,
  timeoutMs = PROBE_TIMEOUT_MS,
): Promise<'open' | 'closed' | 'silent'> {
  const socket = connect(port, address);
  return once(socket, 'connect', { signal: AbortSignal.timeout(timeoutMs) })
    .then(
      () => 'open' as const,
      (error: unknown) => (systemReason(error).code === 'ECONNREFUSED' ? 'closed' : 'silent'),
    )
    .finally(() => socket.destroy());
}

// A kernel accepts a connection within one round trip. A machine that is off delays the command by this much.
const ACCEPT_MS = 500;

/**
 * Sets apart the peers whose port is open, and that do not answer there. A member answers its peers even without a quorum,
 * but the kernel accepts connections for a stalled one too.
 */
export async function separateStalled(
  failures: readonly Failure[],
): Promise<{ readonly stalls: Omit<Diagnostic, 'id'>[]; readonly unreached: Failure[] }> {
  const areStalled = await Promise.all(
    failures.map(async ({ url, kind }) => {
      const { hostname, port } = new URL(url);
      const address = hostname.replace(/^\[|\]$/g, '');
      return kind === 'silent' && (await probePort(address, Number(port), ACCEPT_MS)) === 'open';
    }),
  );
  return {
    stalls: failures
      .filter((_, index) => areStalled[index])
      .map(({ url }) => ({
        message: `the member at ${new URL(url).host} accepts connections and does not answer: it is stalled or overloaded`,
        remedy: 'run check on that machine, and restart no other member until that one answers',
      })),
    unreached: failures.filter((_, index) => !areStalled[index]),
  };
}

/** Whose an address is. Only the interfaces that are up count. */
export function ownerOf(address: string): 'own' | 'other' | 'unknown' {
  const all = readOwnAddresses();
  if (all === undefined) return 'unknown';
  return all.some((one) => one.address === address) ? 'own' : 'other';
}
