import { type Clock, sleepUntil } from '../base/clock.ts';
import { type Diagnostic, diagnosticText } from '../base/diagnostic.ts';
import { errorText, systemReason } from '../base/errors.ts';
import { type Log, SILENT_LOG } from '../base/log.ts';
import type { Config, Endpoint } from '../config/config.ts';
import { type CallLog, timeCall } from './call-log.ts';
import { hostPort } from './channel.ts';
import { httpRequest } from './http.ts';
import { knownAddressesOf } from './names.ts';
import { makeTlsOptions, readLoginPassword, type TlsOptions } from './tls.ts';

// How long silent members are waited for if another one has no API v2. A member answers within a few milliseconds.
const OTHERS_MS = 400;
// The same while no member has answered. The lease runs meanwhile, so a short one allows only a share of its TTL.
const LIMIT_MS = 1_000;
const LIMIT_TTL_SHARE = 0.2;
// One name can stand for several members, and one that hangs still accepts the connection. The others are asked after this time.
const NEXT_ADDRESS_MS = 250;

// A port that serves only gRPC hangs up on HTTP, or sends something else, which is an error without a code.
const NO_HTTP_CODES = ['ECONNRESET', 'EPIPE', 'unknown'];

type V2Config = Pick<Config, 'tls' | 'login' | 'locksDir' | 'endpoints' | 'ttlMs'>;

/** With `address`, only that one of the host's addresses. */
type Target = Endpoint & { readonly address?: string };

interface V2Node {
  readonly key: string;
  readonly value?: string;
  readonly nodes?: readonly V2Node[];
}

/**
 * Resolves to the keys in the lock's directory, the oldest first; to undefined when the member has no API v2.
 * Rejects when the member tells neither.
 */
async function readQueue(
  { secure, host, port, address }: Target,
  lockName: string,
  { login, locksDir }: V2Config,
  tlsOptions: TlsOptions,
  signal: AbortSignal,
): Promise<readonly V2Node[] | undefined> {
  const directory = ['_locks', ...locksDir.split('/'), lockName].map(encodeURIComponent).join('/');
  const credentials = login === undefined ? '' : `${login.username}:${await readLoginPassword(login)}`;
  const response = await httpRequest({
    host,
    address,
    port,
    tls: secure ? await tlsOptions(host) : undefined,
    // The keys are sorted by name, which is the order in which they were made.
    path: `/v2/keys/${directory}?quorum=true&recursive=true&sorted=true`,
    headers: credentials ? { Authorization: `Basic ${Buffer.from(credentials).toString('base64')}` } : {},
    signal,
  }).catch((error: unknown) => {
    if (!NO_HTTP_CODES.includes(systemReason(error).code)) throw error;
  });
  // With `--host-whitelist`, etcd can refuse a request before any API gets it.
  if (response?.status === 421) throw new Error('HTTP status 421');
  // Only API v2 names the cluster, also in a refusal.
  if (response?.headers.has('x-etcd-cluster-id') !== true) return undefined;
  if (![200, 404].includes(response.status)) throw new Error(`HTTP status ${response.status}`);
  return (JSON.parse(response.body) as { readonly node?: V2Node }).node?.nodes ?? [];
}

/**
 * Looks for a lock of Samba's Python helper, which keeps it in etcd's API v2, where v3 does not show it. It is asked once,
 * before a free lock is taken, for the time in which a cluster changes from one helper to the other. Never rejects.
 * @returns undefined when there is no such lock, or no API v2; a warning without `key` when no member tells
 */
export async function findV2Lock(
  config: V2Config,
  lockName: string,
  clock: Clock,
  deadlineMs: number,
  log: CallLog = SILENT_LOG,
): Promise<(Diagnostic & { readonly key?: string }) | undefined> {
  const over = new AbortController();
  const tlsOptions = makeTlsOptions(config.tls);
  const after = (ms: number): Promise<unknown> =>
    sleepUntil(clock, Math.min(clock.now() + ms, deadlineMs), over.signal);
  const othersAreLate = after(OTHERS_MS);
  const allAreLate = after(Math.min(LIMIT_MS, config.ttlMs * LIMIT_TTL_SHARE));
  const answers: (readonly V2Node[] | undefined)[] = [];
  let failure = 'no answer in time';
  const ask = async (endpoint: Target): Promise<void> => {
    const end = timeCall(log, 'v2-get', hostPort(endpoint));
    try {
      const queue = await readQueue(endpoint, lockName, config, tlsOptions, over.signal);
      end(queue === undefined ? 'no API v2' : 'answered');
      answers.push(queue);
      if (queue !== undefined) over.abort();
      else
        void othersAreLate.then(() => {
          over.abort();
        });
    } catch (error) {
      end(over.signal.aborted ? 'canceled' : () => errorText(error));
      failure = `${endpoint.host}: ${errorText(error)}`;
    }
  };
  const asked = config.endpoints.map(ask);
  void after(NEXT_ADDRESS_MS).then(() => {
    for (const endpoint of over.signal.aborted ? [] : config.endpoints)
      for (const address of knownAddressesOf(endpoint.host).slice(1)) void ask({ ...endpoint, address });
  });
  // The abort also ends the wait for `allAreLate`.
  await Promise.race([Promise.all(asked), allAreLate]);
  over.abort();
  if (answers.length === 0)
    return {
      id: 'python-unknown',
      message: `Cannot find out whether Samba's Python helper holds its lock in etcd v2 (${failure})`,
      remedy: 'make sure that no node runs that helper',
    };
  const found = answers.find((queue) => queue !== undefined)?.[0];
  if (found === undefined) return undefined;
  // The value ends in the number of the node: `…_2`.
  const node = /_(\d+)$/.exec(found.value ?? '')?.[1];
  const holder = node === undefined ? 'the Python helper' : `the Python helper on node ${node}`;
  const message = `Lock is held in etcd v2 by ${holder}, key ${found.key}`;
  return { id: 'warn-python', message, remedy: 'run the same helper on all nodes', key: found.key };
}

interface LookTools {
  readonly clock: Clock;
  readonly log: Pick<Log, 'warning' | 'trace'>;
  /** Gets the warning that no member has told. It is not logged here, because it matters only if the lock is then held. */
  readonly onUnknown: (warning: Diagnostic) => void;
}

/** The same for the helper: logs the lock, and resolves to its key. */
export async function lookForV2Lock(
  config: V2Config,
  lockName: string,
  { clock, log, onUnknown }: LookTools,
  deadlineMs: number,
): Promise<{ readonly key: string; readonly value: string } | undefined> {
  const found = await findV2Lock(config, lockName, clock, deadlineMs, log);
  if (found?.key === undefined) {
    if (found !== undefined) onUnknown(found);
    return undefined;
  }
  log.warning(found.id, diagnosticText(found));
  return { key: found.key, value: '' };
}
