/** What the members say to this node's client certificate. */
import { errorText } from '../base/errors.ts';
import { callGateway, type Gateway, type GatewayMember } from '../etcd/gateway.ts';

// A member accepts connections before it has a quorum, and does not answer them.
const TIMEOUT_MS = 3_000;
// From key "\0" to "\0" means all keys.
const ALL_KEYS = { key: 'AA==', range_end: 'AA==', count_only: true };

/** PEM. */
export interface Credentials {
  readonly ca: string;
  readonly client: string;
}

const gatewayOf = (url: string, { ca, client }: Credentials): Gateway => ({
  url,
  timeoutMs: TIMEOUT_MS,
  tls: { ca, cert: client, key: client },
});

/** Why a member does not serve this node; undefined when it does. A linearizable read succeeds only with a quorum. */
export const findObstacle = (url: string, credentials: Credentials): Promise<string | undefined> =>
  callGateway(gatewayOf(url, credentials), '/v3/kv/range', ALL_KEYS).then(
    () => undefined,
    (error: unknown) =>
      error instanceof Error && error.name === 'AbortError'
        ? `no answer within ${TIMEOUT_MS / 1_000} s`
        : errorText(error),
  );

/** Whether the first member to answer has any key. */
export async function hasKeys(urls: readonly string[], credentials: Credentials): Promise<boolean> {
  const request = { ...ALL_KEYS, serializable: true };
  const calls = urls.map((url) => callGateway(gatewayOf(url, credentials), '/v3/kv/range', request));
  return (await Promise.any(calls).catch(() => undefined))?.count !== undefined;
}

/** The members as the first one to answer knows them. */
export async function listMembers(
  urls: readonly string[],
  credentials: Credentials,
): Promise<GatewayMember[] | undefined> {
  const calls = urls.map((url) => callGateway(gatewayOf(url, credentials), '/v3/cluster/member/list', {}));
  return (await Promise.any(calls).catch(() => undefined))?.members;
}
