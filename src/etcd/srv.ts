/** Finds the members by SRV records in DNS. */
import { promises as dns, type SrvRecord } from 'node:dns';
import { SetupError } from '../base/errors.ts';
import type { Config, Endpoint } from '../config/config.ts';
import { endpointsOf, MOST_ENDPOINTS } from '../config/endpoints.ts';

/** etcd's two names of the service, then the two older ones. */
const SERVICES = [
  { service: '_etcd-client-ssl._tcp', secure: true },
  { service: '_etcd-client._tcp', secure: false },
  { service: '_etcd-ssl._tcp', secure: true },
  { service: '_etcd._tcp', secure: false },
];

// In milliseconds, for all questions together. The lock must still be taken within the 4 s of the answer to CTDB.
const LIMIT_MS = 2_000;

export type ResolveSrv = (name: string) => Promise<readonly SrvRecord[]>;

/** The endpoints of one service, the most important first; none when DNS says that there are no records. */
async function endpointsAt(name: string, secure: boolean, resolve: ResolveSrv): Promise<Endpoint[]> {
  try {
    const found = (await resolve(name))
      // RFC 2782: the root as target means that the service does not exist.
      .filter((record) => record.name !== '' && record.name !== '.')
      .toSorted((a, b) => a.priority - b.priority || b.weight - a.weight)
      .map((record) => ({ secure, host: record.name.replace(/\.$/, ''), port: record.port }));
    return endpointsOf(found, secure, 0).slice(0, MOST_ENDPOINTS);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? '';
    if (code === 'ENOTFOUND' || code === 'ENODATA') return [];
    const text = `Cannot find etcd: no answer from DNS about the SRV records of ${name} (${code})`;
    throw new SetupError('srv-dns', text, 'check DNS, or set hosts instead of srv_domain');
  }
}

/** The configuration with the endpoints that DNS names, where it has `srv_domain`. Rejects as `discover` does. */
export async function withEndpoints(config: Config): Promise<Config> {
  const { srvDomain, tlsWantedBy } = config;
  if (srvDomain === undefined) return config;
  return { ...config, srvDomain: undefined, endpoints: await discover(srvDomain, tlsWantedBy) };
}

/**
 * The members by the records of `domain`: those of the first service that has any. When one question fails, the search
 * ends, because a later service could lead to plain text where the earlier one means TLS.
 * @param tlsWantedBy the setting that asks for TLS; services in plain text are then not used
 * @throws {SetupError} when there are no such records, or DNS does not answer
 */
export async function discover(
  domain: string,
  tlsWantedBy: string | undefined,
  resolve?: ResolveSrv,
): Promise<Endpoint[]> {
  const resolver = new dns.Resolver({ timeout: LIMIT_MS / 4, tries: 2 });
  const stop = setTimeout(() => {
    resolver.cancel();
  }, LIMIT_MS);
  const ask = resolve ?? ((name): Promise<SrvRecord[]> => resolver.resolveSrv(name));
  const asked = SERVICES.map(({ service, secure }) => ({
    service,
    isUsable: secure || tlsWantedBy === undefined,
    answer: endpointsAt(`${service}.${domain}`, secure, ask),
  }));
  let plain: string | undefined;
  try {
    void Promise.allSettled(asked.map(({ answer }) => answer)); // an answer behind the first good one does not matter
    for (const { service, isUsable, answer } of asked) {
      const endpoints = await answer;
      if (endpoints.length > 0 && isUsable) return endpoints;
      if (endpoints.length > 0) plain ??= service;
    }
  } finally {
    clearTimeout(stop);
  }
  const found =
    plain === undefined
      ? `no SRV records (${SERVICES.map(({ service }) => service).join(', ')})`
      : `SRV records for plain text only (${plain}), and ${tlsWantedBy ?? ''} asks for TLS`;
  const text = `Cannot find etcd: srv_domain "${domain}" has ${found}`;
  throw plain === undefined
    ? new SetupError('srv-none', text, 'correct it, or set hosts instead')
    : new SetupError(
        'srv-plain',
        text,
        'set hosts instead, as in "Turn TLS on while CTDB runs" in the manual',
      );
}
