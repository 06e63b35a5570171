import type { Socket } from 'node:net';
import { connect, type ConnectionOptions } from 'node:tls';
import { CallCredentials, ChannelCredentials, type experimental } from '@grpc/grpc-js';
import type { Endpoint } from '../config/config.ts';
import type { TlsOptions } from './tls.ts';

function handshake(socket: Socket, options: ConnectionOptions): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  const secured = connect({ ...options, socket, ALPNProtocols: ['h2'] }, () => {
    resolve(secured);
  });
  secured.on('error', reject);
  secured.once('close', () => {
    reject(new Error('closed during the TLS handshake'));
  });
  return promise;
}

/** The credentials of one channel: plain TCP, or TLS from the files as they are at each dial. */
export class Credentials extends ChannelCredentials {
  readonly #endpoint: Endpoint;
  readonly #tls: TlsOptions;
  readonly #closed: AbortSignal;
  /** Why the last handshake failed; undefined while none has. */
  tlsFailure: unknown;

  /** @param closed aborted when the channel is closed */
  constructor(endpoint: Endpoint, tls: TlsOptions, closed: AbortSignal) {
    super();
    this.#endpoint = endpoint;
    this.#tls = tls;
    this.#closed = closed;
  }

  override _isSecure(): boolean {
    return this.#endpoint.secure;
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(): experimental.SecureConnector {
    const { secure, host } = this.#endpoint;
    let options: ConnectionOptions | undefined;
    return {
      // Called before each dial. grpc-js dials once more after a close if its back-off timer was running.
      waitForReady: async () => {
        options = await (secure && !this.#closed.aborted ? this.#tls(host) : undefined);
        this.#closed.throwIfAborted();
      },
      connect: async (socket) => {
        socket.on('error', () => undefined);
        try {
          return { socket: options === undefined ? socket : await handshake(socket, options), secure };
        } catch (error) {
          this.tlsFailure = error;
          throw error;
        }
      },
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => undefined,
    };
  }
}
