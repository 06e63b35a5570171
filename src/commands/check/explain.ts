import type { EtcdError } from '../../base/errors.ts';
import type { Endpoint } from '../../config/config.ts';
import { CHECK } from '../../etcd/errors.ts';
import type { CheckedConfig } from './config.ts';
import { explainConnection } from '../../inspect/connection.ts';
import { explainLogin } from './login.ts';

/** What went wrong, with its entry in docs/failure-guide.md. */
type Explanation = Pick<EtcdError, 'id' | 'message' | 'remedy'>;

/**
 * The precise cause of a failed call, in place of the short text that the helper has for it.
 * @param endpoint that was asked; undefined when several were, which have then answered before
 */
export async function explain(
  error: EtcdError,
  { config, directory }: CheckedConfig,
  endpoint?: Endpoint,
): Promise<Explanation> {
  const { kind, id, message, remedy } = error;
  const known = { id, message, remedy: remedy === CHECK ? undefined : remedy };
  if (kind === 'auth' || kind === 'permission')
    return (await explainLogin(error, config, directory)) ?? known;
  const isAboutConnection = ['tls', 'notEtcd', 'unavailable', 'timeout', 'unknown'].includes(kind);
  if (endpoint === undefined || !isAboutConnection) return known;
  return (await explainConnection(endpoint, config.tls)) ?? known;
}
