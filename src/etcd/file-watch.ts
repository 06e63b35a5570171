import type { Clock, Disposer } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Config } from '../config/config.ts';
import { etcdErrorFrom } from './errors.ts';
import { readContext, readLoginPassword } from './tls.ts';

/** Between two looks, in milliseconds. */
export const LOOK_MS = 30_000;

/**
 * Watches the files for TLS and the login while the lock is held. An open connection reads none of them, so a failed
 * renewal would show only when it is too late. Says once that replaced files cannot be used, and once that they can
 * again. A problem counts at the second look, because a certificate and its key are replaced one by one.
 * @returns the function that stops the watch
 */
export function watchFiles(config: Config, clock: Clock, log: Pick<Log, 'warning'>): Disposer {
  const { tls, login } = config;
  const usesTls = tls.caFile !== undefined || tls.certFile !== undefined;
  let problems = 0; // in how many looks on end
  const look = async (): Promise<void> => {
    try {
      if (usesTls) await readContext(tls);
      if (login !== undefined) await readLoginPassword(login);
      if (problems > 1) log.warning('warn-files', 'The TLS and password files can be used again');
      problems = 0;
    } catch (error) {
      problems += 1;
      const { message } = etcdErrorFrom('', error, config);
      const text = `TLS or password files were replaced and cannot be used: ${message}; this holder keeps the old ones, but a new helper cannot connect; run ctdb_etcd_lock check`;
      if (problems === 2) log.warning('warn-files', text);
    }
  };
  if (!usesTls && login?.passwordFile === undefined) return () => undefined;
  return clock.every(LOOK_MS, () => void look());
}
