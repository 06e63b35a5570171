import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { TLSSocket } from 'node:tls';
import type { Endpoint, TlsConfig } from '../config/config.ts';
import { makeTlsOptions } from '../etcd/tls.ts';
import { certificatesFrom } from './connection.ts';
import { isSelfSigned } from './tls/certificate.ts';

/** What a member answers over HTTP. etcd answers HTTP on the same port as gRPC. */
export interface HttpResponse {
  readonly body: string;
  /** The member's wall clock, in whole seconds; undefined when the answer has no date. */
  readonly date: Date | undefined;
  /** With TLS: the certificates that the member sent, its own first, without the root; and the negotiated protocol. */
  readonly tls: { readonly chain: readonly X509Certificate[]; readonly protocol: string } | undefined;
}

const MOST_CHARACTERS = 65_536;

/**
 * Sends one GET, with the certificates of the configuration.
 * @throws Node's error, or the signal's reason when aborted
 */
export async function httpGet(
  { host, port, secure }: Endpoint,
  path: string,
  { tls, signal }: { readonly tls: TlsConfig; readonly signal: AbortSignal },
): Promise<HttpResponse> {
  const where = { host, port, path, signal, agent: false };
  const request = secure ? getSecure({ ...(await makeTlsOptions(tls)(host)), ...where }) : getPlain(where);
  request.on('error', () => undefined); // `once` has it
  const [answer] = (await once(request, 'response')) as [IncomingMessage];
  const { socket, headers } = answer;
  const sent = socket instanceof TLSSocket ? certificatesFrom(socket) : [];
  let body = '';
  for await (const part of answer.setEncoding('utf8')) {
    body += String(part);
    if (body.length > MOST_CHARACTERS) break;
  }
  return {
    body,
    date: headers.date === undefined ? undefined : new Date(headers.date),
    tls:
      socket instanceof TLSSocket
        ? {
            chain: sent.filter((one, index) => index === 0 || !isSelfSigned(one)),
            protocol: socket.getProtocol() ?? '',
          }
        : undefined,
  };
}
