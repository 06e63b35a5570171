/**
 * A stock channel of grpc-js, used for one connection. The library chooses among the addresses and sends the pings. A
 * closed channel leaves nothing behind: no call, no socket and no pending dial.
 */
import { type ChannelOptions, Client, connectivityState, logVerbosity, setLogVerbosity } from '@grpc/grpc-js';
import { EtcdError } from '../base/errors.ts';
import type { Config, Endpoint } from '../config/config.ts';
import { Credentials } from './credentials.ts';
import { etcdErrorFrom } from './errors.ts';
import { DIAL_OPTION, type Dial, SCHEME } from './names.ts';
import type { TlsOptions } from './tls.ts';

const DEFAULT_OPTIONS: ChannelOptions = {
  // Between the dials of one channel, as when one address of a name refuses and another one is silent.
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
  // A watch is the only call that can be silent for long. etcd closes a connection on which pings come more often than
  // every 5 s (--grpc-keepalive-min-time).
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 3_000,
  // In bytes. The largest answer that the helper needs is the list of the members: 35 kB for 32 members.
  'grpc.max_receive_message_length': 65_536,
  // In megabytes: the memory for what the server sends on one connection. Without it there is no limit.
  'grpc-node.max_session_memory': 10,
  'grpc.primary_user_agent': 'ctdb_etcd_lock',
};

/** No configuration changes these. A transaction that is repeated unseen would have an unknown outcome. */
const FIXED_OPTIONS: ChannelOptions = {
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.enable_http_proxy': 0,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_channelz': 0,
};

// grpc-js writes to `console.error`, which throws in the helper because it has no `process.stderr`.
setLogVerbosity(logVerbosity.NONE);

/** `host:port`, with an IPv6 address in brackets. */
export function hostPort({ host, port }: Endpoint): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export class Channel {
  readonly #name: string;
  readonly #config: Config;
  readonly #client: Client;
  readonly #credentials: Credentials;
  readonly #sockets = new AbortController();
  /** For each call under way, the function that fails it. */
  readonly #calls = new Set<(reason: Error) => void>();
  readonly #dialTimer: NodeJS.Timeout | undefined;

  /**
   * Starts to connect.
   * @param turn how many channels the endpoint has had before
   * @param defaults options that the configuration may change
   */
  constructor(endpoint: Endpoint, turn: number, config: Config, tls: TlsOptions, defaults?: ChannelOptions) {
    const { signal } = this.#sockets;
    this.#name = hostPort(endpoint);
    this.#config = config;
    this.#credentials = new Credentials(endpoint, tls, signal);
    this.#client = new Client(`${SCHEME}:${this.#name}`, this.#credentials, {
      ...DEFAULT_OPTIONS,
      ...defaults,
      'grpc.default_authority': config.tls.serverName ?? this.#name,
      ...config.grpcOptions,
      ...FIXED_OPTIONS,
      [DIAL_OPTION]: { turn, signal } satisfies Dial,
    });
    const { dialTimeoutMs } = config;
    if (dialTimeoutMs !== undefined) {
      this.#dialTimer = setTimeout(() => {
        this.close(new Error(`no connection within ${dialTimeoutMs / 1000} s (dial_timeout)`));
      }, dialTimeoutMs);
    }
    void this.#connectOnce();
  }

  get isOpen(): boolean {
    return this.#state !== connectivityState.SHUTDOWN;
  }

  get isConnected(): boolean {
    return this.#state === connectivityState.READY;
  }

  /** Runs a call. Rejects at once when the channel is closed or `signal` is aborted, whatever grpc-js is waiting for. */
  async run<T>(call: (client: Client) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const onAbort = (): void => {
      const message = signal?.reason === 'unwanted' ? 'the call was canceled' : 'no answer in time';
      reject(new EtcdError('timeout', this.#name, message));
    };
    this.#calls.add(reject);
    signal?.addEventListener('abort', onAbort);
    try {
      call(this.#client).then(resolve, reject);
      return await promise;
    } finally {
      this.#calls.delete(reject);
      signal?.removeEventListener('abort', onAbort);
      this.#closeIfAbandoned();
    }
  }

  /** What the failure of a call means. When one address of a name fails in TLS and the next refuses, the first counts. */
  explain(error: unknown): EtcdError {
    const { tlsFailure } = this.#credentials;
    const speaksTls = this.#credentials._isSecure() && tlsFailure === undefined;
    const last = etcdErrorFrom(this.#name, error, this.#config, speaksTls);
    if (last.id !== 'net-refused' || tlsFailure === undefined) return last;
    return etcdErrorFrom(this.#name, tlsFailure, this.#config);
  }

  /** Fails the calls under way with `reason`, and closes the sockets. */
  close(reason?: Error): void {
    if (!this.isOpen) return;
    clearTimeout(this.#dialTimer);
    for (const fail of this.#calls) fail(reason ?? new Error('Channel closed'));
    this.#client.close();
    // A dial may be a few microtasks from its socket, and `net.connect` connects despite a signal that is already aborted.
    process.nextTick(() => {
      this.#sockets.abort();
    });
  }

  get #state(): connectivityState {
    return this.#client.getChannel().getConnectivityState(false);
  }

  /** After a failed dial that no call waits for, grpc-js would go on dialing. */
  #closeIfAbandoned(): void {
    if (this.#calls.size === 0 && this.#state === connectivityState.TRANSIENT_FAILURE) this.close();
  }

  /**
   * Connects, and closes the channel when the connection breaks or the member sends GOAWAY. grpc-js would keep a watch
   * open after GOAWAY, and etcd 3.5.30 waits 7 s for it before it shuts down.
   */
  async #connectOnce(): Promise<void> {
    const channel = this.#client.getChannel();
    const stateChange = (): Promise<unknown> =>
      new Promise((resolve) => {
        channel.watchConnectivityState(this.#state, Infinity, resolve);
      });
    channel.getConnectivityState(true);
    while (this.isOpen && !this.isConnected) {
      await stateChange();
      this.#closeIfAbandoned();
    }
    clearTimeout(this.#dialTimer);
    if (this.isConnected) await stateChange();
    this.close();
  }
}
