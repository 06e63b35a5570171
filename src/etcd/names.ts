/**
 * Finds the addresses of host names for the channels of grpc-js, and for HTTP. The library's own resolver forgets them
 * with the channel, and a channel is thrown away as soon as a call fails. Here they are kept for the life of the
 * process, so that a name server that falls silent costs no holder its lock.
 */
import { promises as dns } from 'node:dns';
import { isIP, isIPv4, type LookupFunction } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { type ChannelOptions, experimental, Metadata, status } from '@grpc/grpc-js';
import { errorText } from '../base/errors.ts';
import { isInZone, readOwnAddresses } from '../base/interfaces.ts';

/** The scheme of the targets whose names are found here: `etcd:HOST:PORT`. */
export const SCHEME = 'etcd';

/** The channel option that carries a `Dial` to the resolver. */
export const DIAL_OPTION = 'ctdb_etcd_lock.dial';

export interface Dial {
  /** Each turn starts with the next address of the name, because the first may be a member without a quorum. */
  readonly turn: number;
  /** Destroys the channel's sockets. grpc-js cannot cancel a dial, but it passes each address as it is to `net.connect`. */
  readonly signal: AbortSignal;
}

// In milliseconds. Each new channel asks for the addresses, up to ten times a second.
const ASK_AGAIN_AFTER_MS = 5_000;

// In milliseconds. A name server that answers at all needs a few, a distant one 50.
const OTHER_FAMILY_MS = 100;

const known = new Map<string, readonly string[]>();
// One question about each name at a time, because a question that gets no answer keeps a thread busy.
const asked = new Map<string, Promise<readonly string[]>>();

/** True while no address of `host` is known and the answer is awaited. */
export function isLookedUp(host: string): boolean {
  return asked.has(host) && !known.has(host);
}

/** The addresses that were last found for a name. */
export const knownAddressesOf = (host: string): readonly string[] => known.get(host) ?? [];

/** No channel dials the name from now on, until DNS has it again. */
export const forgetAddressesOf = (host: string): boolean => known.delete(host);

/** The zone of a link-local address can be the number of an interface, but sockets take its name only. */
export function withNamedZone(address: string): string {
  const [bare = '', zone] = address.split('%');
  if (zone === undefined) return address;
  const own = readOwnAddresses();
  if (own === undefined) return address;
  const found = own.find((one) => isInZone(one, zone));
  if (found === undefined) throw new Error(`no network interface "${zone}" on this host`);
  return `${bare}%${found.name}`;
}

/**
 * Asks for IPv4 and IPv6 apart, because some name servers never answer one of the two questions. A question for both
 * would then have no answer at all.
 */
async function askSystem(host: string): Promise<readonly string[]> {
  const found: string[][] = [];
  const questions = [4, 6].map(async (family, index) => {
    const answer = await dns.lookup(host, { all: true, family });
    found[index] = answer.map(({ address }) => withNamedZone(address));
  });
  try {
    await Promise.any(questions);
  } catch (error) {
    const { errors } = error as AggregateError;
    throw errors.find((one) => !errorText(one).includes('ENOTFOUND')) ?? errors[0];
  }
  await Promise.race([Promise.allSettled(questions), delay(OTHER_FAMILY_MS, undefined, { ref: false })]);
  return [...new Set(found.flat())];
}

/** The addresses of a host. Rejects when there are none. */
export function lookUp(host: string): Promise<readonly string[]> {
  if (isIPv4(host)) return Promise.resolve([host]); // without loading node:dns
  const running = asked.get(host);
  if (running !== undefined) return running;
  // getaddrinfo does not find a name with a dot at its end in /etc/hosts.
  const answer = askSystem(host).catch((error: unknown) => {
    if (host.endsWith('.')) return askSystem(host.slice(0, -1));
    throw error;
  });
  asked.set(host, answer);
  answer.then(
    (addresses) => {
      known.set(host, addresses);
      setTimeout(() => asked.delete(host), ASK_AGAIN_AFTER_MS).unref();
    },
    () => asked.delete(host),
  );
  return answer;
}

/**
 * For `net.connect` with `autoSelectFamily`: gives a socket the addresses that the channels use. Node's own look-up would
 * wait for a thread, behind the questions that a name server leaves open.
 */
export const lookUpForSocket: LookupFunction = (host, _, done) => {
  Promise.resolve(known.get(host) ?? lookUp(host)).then(
    (addresses) => {
      const found = addresses.map((address) => ({ address, family: isIP(address) }));
      done(null, found);
    },
    (error: unknown) => {
      done(error as Error, []);
    },
  );
};

/** Tells one channel the addresses of its host: those that are known at once, and others when they are found. */
class Resolver implements experimental.Resolver {
  readonly #target: experimental.HostPort;
  readonly #listener: experimental.ResolverListener;
  readonly #dial: Dial;
  /** What the channel was told last. Another object after each `destroy`, which can be followed by a new use. */
  #told = { addresses: '' };

  constructor(
    { path }: experimental.GrpcUri,
    listener: experimental.ResolverListener,
    options: ChannelOptions,
  ) {
    this.#target = experimental.splitHostPort(path) ?? { host: path };
    this.#listener = listener;
    this.#dial = options[DIAL_OPTION] as Dial;
  }

  /** For HTTP/2, which gets the real one with each call. */
  static getDefaultAuthority(): string {
    return SCHEME;
  }

  updateResolution(): void {
    const { host: name, port = 0 } = this.#target;
    const { turn, signal } = this.#dial;
    const told = this.#told;
    const isStale = (): boolean => told !== this.#told || signal.aborted;
    const tell = (addresses: readonly string[]): void => {
      if (isStale() || told.addresses === addresses.join()) return;
      told.addresses = addresses.join();
      const first = turn % addresses.length;
      const inTurn = [...addresses.slice(first), ...addresses.slice(0, first)];
      const endpoints = inTurn.map((host) => ({ addresses: [{ host, port, signal }] }));
      this.#listener(experimental.statusOrFromValue(endpoints), {}, null, '');
    };
    const last = known.get(name);
    if (last !== undefined) setImmediate(tell, last);
    lookUp(name).then(tell, (error: unknown) => {
      if (isStale() || last !== undefined) return;
      const failure = { code: status.UNAVAILABLE, details: errorText(error), metadata: new Metadata() };
      this.#listener(experimental.statusOrFromError(failure), {}, null, '');
    });
  }

  destroy(): void {
    this.#told = { addresses: '' };
  }
}

experimental.registerResolver(SCHEME, Resolver);
