/** What the members say to this node's client certificate, whether a port is open, and whose an address is. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { errorText, systemReason } from '../base/errors.ts';
import { readOwnAddresses } from '../base/interfaces.ts';
import { callGateway, countKeys, gatewayAt, type GatewayMember, PROBE_TIMEOUT_MS } from '../etcd/gateway.ts';

/** PEM. */
export interface Credentials {
  readonly ca: string;
  readonly client: string;
}

/** Why a member does not serve this node; undefined when it does. */
export const findObstacle = (url: string, { ca, client }: Credentials): Promise<string | undefined> =>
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
export function probePort(address: string, port: number): Promise<'open' | 'closed' | 'silent'> {
  const socket = connect(port, address);
  return once(socket, 'connect', { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) })
    .then(
      () => 'open' as const,
      (error: unknown) => (systemReason(error).code === 'ECONNREFUSED' ? 'closed' : 'silent'),
    )
    .finally(() => socket.destroy());
}

/** Whose an address is. Only the interfaces that are up count. */
export function ownerOf(address: string): 'own' | 'other' | 'unknown' {
  const all = readOwnAddresses();
  if (all === undefined) return 'unknown';
  return all.some((one) => one.address === address) ? 'own' : 'other';
}
