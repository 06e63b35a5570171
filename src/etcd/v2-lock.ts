import { type Clock, sleepUntil } from '../base/clock.ts';
import { type Diagnostic, diagnosticText } from '../base/diagnostic.ts';
import type { Log } from '../base/log.ts';
import type { Config, Endpoint } from '../config/config.ts';
import { httpRequest } from './http.ts';
import { makeTlsOptions, readLoginPassword } from './tls.ts';

// In milliseconds. A member answers within a few, so only a silent one is waited for.
const LIMIT_MS = 400;

type V2Config = Pick<Config, 'tls' | 'login' | 'locksDir' | 'endpoints'>;

interface V2Node {
  readonly key: string;
  readonly value?: string;
  readonly nodes?: readonly V2Node[];
}

/**
 * Looks for a lock of Samba's Python helper, which keeps it in etcd's API v2, where v3 does not show it. It is asked once,
 * before a free lock is taken, for the time in which a cluster changes from one helper to the other.
 * Resolves to undefined when no member that has the API knows it in time. Never rejects.
 */
export async function findV2Lock(
  { tls, login, locksDir, endpoints }: V2Config,
  lockName: string,
  clock: Clock,
  deadlineMs: number,
): Promise<(Diagnostic & { readonly key: string }) | undefined> {
  const over = new AbortController();
  const directory = ['_locks', ...locksDir.split('/'), lockName].map(encodeURIComponent).join('/');
  const path = `/v2/keys/${directory}?quorum=true&recursive=true&sorted=true`;
  const tlsOptions = makeTlsOptions(tls);
  const ask = async ({ secure, host, port }: Endpoint): Promise<V2Node | undefined> => {
    const credentials = login === undefined ? '' : `${login.username}:${await readLoginPassword(login)}`;
    const { status, headers, body } = await httpRequest({
      host,
      port,
      tls: secure ? await tlsOptions(host) : undefined,
      path,
      headers: credentials ? { Authorization: `Basic ${Buffer.from(credentials).toString('base64')}` } : {},
      signal: over.signal,
    });
    // Only API v2 names the cluster. Without it, "not found" says nothing about a lock, and neither does a refusal.
    if (![200, 404].includes(status) || !headers.has('x-etcd-cluster-id'))
      throw new Error('no answer of API v2');
    // The keys are sorted by name, which is the order in which they were made.
    return (JSON.parse(body) as { readonly node?: V2Node }).node?.nodes?.[0];
  };
  const asked = Promise.any(endpoints.map(ask)).catch(() => undefined);
  const limit = sleepUntil(clock, Math.min(clock.now() + LIMIT_MS, deadlineMs), over.signal);
  const found = await Promise.race([asked, limit]);
  over.abort();
  if (found === undefined) return undefined;
  // The value ends in the number of the node: `…_2`.
  const node = /_(\d+)$/.exec(found.value ?? '')?.[1];
  const holder = node === undefined ? 'the Python helper' : `the Python helper on node ${node}`;
  const message = `Lock is held in etcd v2 by ${holder}, key ${found.key}`;
  return { id: 'warn-python', message, remedy: 'run the same helper on all nodes', key: found.key };
}

/** The same for the helper: logs the lock, and resolves to its key. */
export async function lookForV2Lock(
  config: V2Config,
  lockName: string,
  { clock, log }: { readonly clock: Clock; readonly log: Pick<Log, 'warning'> },
  deadlineMs: number,
): Promise<{ readonly key: string; readonly value: string } | undefined> {
  const found = await findV2Lock(config, lockName, clock, deadlineMs);
  if (found !== undefined) log.warning(found.id, diagnosticText(found));
  return found && { key: found.key, value: '' };
}
