import type { Diagnostic } from '../base/diagnostic.ts';
import type { EtcdError } from '../base/errors.ts';
import type { Endpoint } from '../config/config.ts';
import { CHECK } from '../etcd/errors.ts';
import { explainAuthentication } from './authentication.ts';
import { explainConnection } from './connection.ts';
import type { Lock } from './lock.ts';

/** A failed call, with its cause. */
export type CallFailure = Diagnostic & Pick<EtcdError, 'kind' | 'endpoint'>;

const CONNECTION_KINDS = ['tls', 'notEtcd', 'unavailable', 'timeout', 'unknown'];

/**
 * Finds the precise cause of a failed call, in place of the short text that the helper has for it.
 * @param address the endpoint to examine; undefined when connections are known to work
 */
export async function explain(
  error: EtcdError,
  { config, directory }: Pick<Lock, 'config' | 'directory'>,
  address?: Endpoint,
): Promise<CallFailure> {
  const { kind, endpoint } = error;
  let cause: Diagnostic | undefined;
  if (kind === 'auth' || kind === 'permission') cause = await explainAuthentication(error, config, directory);
  else if (address && CONNECTION_KINDS.includes(kind)) cause = await explainConnection(address, config.tls);
  const { id, message, remedy } = cause ?? error;
  return { kind, endpoint, id, message, remedy: remedy === CHECK ? undefined : remedy };
}
