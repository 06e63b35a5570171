/**
 * etcd's JSON gateway, for `join`. Unlike the gRPC client it takes certificates that are not installed yet, and it adds
 * no messages to those that the helper loads.
 */
import { httpRequest } from './http.ts';

/** The gateway leaves out fields that are empty or zero. */
export interface GatewayMember {
  readonly ID: string;
  /** One of the first members has it from the start, an added one once it has run with a quorum. */
  readonly name?: string;
  readonly peerURLs?: readonly string[];
  /** Missing until the member has run with a quorum. */
  readonly clientURLs?: readonly string[];
  /** A learner copies the log, and has no vote. */
  readonly isLearner?: boolean;
}

interface Responses {
  '/v3/cluster/member/list': {
    header?: { cluster_id?: string; member_id?: string };
    members?: GatewayMember[];
  };
  '/v3/cluster/member/add': unknown;
  '/v3/cluster/member/promote': unknown;
  '/v3/cluster/member/remove': unknown;
  '/v3/maintenance/status': { leader?: string };
  '/v3/maintenance/transfer-leadership': unknown;
  /** Keys and values are in base64. */
  '/v3/kv/range': { count?: string; kvs?: { key: string; value?: string }[] };
  '/v3/kv/put': unknown;
  '/v2/keys/': unknown;
  /** Also on the port for peers, where a member answers before it has a quorum. */
  '/version': { etcdserver?: string; etcdcluster?: string };
}

export interface Gateway {
  readonly url: string;
  readonly timeoutMs: number;
  /** PEM. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

/** A member accepts connections of clients before it has a quorum, and does not answer them. */
export const PROBE_TIMEOUT_MS = 3_000;

/** The way to a member of a cluster that `init` has made. `pem` has a certificate and its key. */
export const gatewayAt = (url: string, ca: string, pem: string): Gateway => ({
  url,
  timeoutMs: PROBE_TIMEOUT_MS,
  tls: { ca, cert: pem, key: pem },
});

/** One call on a connection of its own: a POST, or a GET without a body. Rejects unless etcd answers 200 in time. */
export async function callGateway<Path extends keyof Responses>(
  { url, timeoutMs, tls }: Gateway,
  path: Path,
  body?: object,
): Promise<Responses[Path]> {
  const { hostname, port } = new URL(url);
  const response = await httpRequest({
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port),
    tls,
    path,
    body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const isJson = response.body.startsWith('{');
  const content = (isJson ? JSON.parse(response.body) : {}) as Responses[Path] & { message?: string };
  if (response.status !== 200 || !isJson)
    throw new Error(content.message ?? `HTTP status ${response.status}`);
  return content;
}

/** A `linearizable` read succeeds only with a quorum, and brings the member up to date. */
export async function countKeys(gateway: Gateway, read: 'linearizable' | 'serializable'): Promise<number> {
  // From key "\0" to "\0" means all keys.
  const request = { key: 'AA==', range_end: 'AA==', count_only: true, serializable: read === 'serializable' };
  return Number((await callGateway(gateway, '/v3/kv/range', request)).count ?? 0);
}
