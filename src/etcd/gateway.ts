/**
 * etcd's JSON gateway, for `join`. Unlike the gRPC client it takes certificates that are not installed yet, and it adds
 * no messages to those that the helper loads.
 */
import { once } from 'node:events';
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import { json } from 'node:stream/consumers';

/** The gateway leaves out fields that are empty or zero. */
export interface GatewayMember {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs?: readonly string[];
  /** Missing until the member has run with a quorum. */
  readonly clientURLs?: readonly string[];
}

interface Responses {
  '/v3/cluster/member/list': { header?: { cluster_id?: string }; members?: GatewayMember[] };
  '/v3/cluster/member/add': unknown;
  '/v3/cluster/member/remove': unknown;
  '/v3/kv/range': { count?: string };
  '/v2/keys/': unknown;
}

export interface Gateway {
  readonly url: string;
  readonly timeoutMs: number;
  /** PEM. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

/** One call on a connection of its own: a POST, or a GET without a body. Rejects unless etcd answers 200 in time. */
export async function callGateway<Path extends keyof Responses>(
  { url, timeoutMs, tls }: Gateway,
  path: Path,
  body?: object,
): Promise<Responses[Path]> {
  const method = body === undefined ? 'GET' : 'POST';
  const options = { ...tls, method, agent: false, signal: AbortSignal.timeout(timeoutMs) };
  const request = (tls === undefined ? plainRequest : secureRequest)(url + path, options);
  // An error after the headers also fails the response, where it is handled.
  request.on('error', () => undefined).end(body && JSON.stringify(body));
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const content = (await json(response)) as Responses[Path] & { message?: string };
  if (response.statusCode !== 200) throw new Error(content.message ?? response.statusMessage);
  return content;
}
