/** What the guard runs when its fence has died while smbd was suspended. */
import { errorText } from '../../base/errors.ts';
import type { Log } from '../../base/log.ts';
import { Sessions } from './sessions.ts';

export function resumeSmbd(listenerPids: string, log: Pick<Log, 'error'>): void {
  const onError = (what: string, error: unknown): void => {
    log.error('fence-failed', `Cannot ${what}: ${errorText(error)}; restart smbd`);
  };
  new Sessions(undefined, onError, listenerPids.split(',').map(Number)).end(false);
  log.error(
    'fence-failed',
    'The fence has ended while smbd was suspended; the sessions are ended, and smbd goes on',
  );
}
