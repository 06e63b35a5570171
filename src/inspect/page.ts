import type { X509Certificate } from 'node:crypto';
import type { Endpoint, TlsConfig } from '../config/config.ts';
import { httpRequest } from '../etcd/http.ts';
import { makeTlsOptions } from '../etcd/tls.ts';
import { certificatesFrom } from './connection.ts';
import { isSelfSigned } from './tls/certificate.ts';

/** What a member shows over HTTP, such as `/version`. */
export interface Page {
  readonly body: string;
  /** The member's wall clock, in whole seconds; undefined when the answer has no date. */
  readonly date: Date | undefined;
  /** With TLS: the certificates that the member sent, its own first, without the root; and the negotiated protocol. */
  readonly tls: { readonly chain: readonly X509Certificate[]; readonly protocol: string } | undefined;
}

/** Reads a page with the certificates of the configuration. Rejects when the member does not show it. */
export async function readPage(
  { host, port, secure }: Endpoint,
  path: string,
  { tls, signal }: { readonly tls: TlsConfig; readonly signal: AbortSignal },
): Promise<Page> {
  let session: Page['tls'];
  const { body, headers } = await httpRequest({
    host,
    port,
    tls: secure ? await makeTlsOptions(tls)(host) : undefined,
    path,
    signal,
    onSecure: (socket) => {
      const chain = certificatesFrom(socket).filter((one, index) => index === 0 || !isSelfSigned(one));
      session = { chain, protocol: socket.getProtocol() ?? '' };
    },
  });
  const date = headers.get('date');
  return { body, date: date === undefined ? undefined : new Date(date), tls: session };
}
