/** The lines of -vvv. They show no request and no response, because those hold the password and the token. */
import type { Log, Text } from '../base/log.ts';

export type CallLog = Pick<Log, 'trace'>;

/** Starts the time of a call. Returns the function that logs its outcome; only the first one counts. */
export function timeCall(log: CallLog, method: string, endpoint: string): (outcome: Text) => void {
  const startedAtS = process.uptime();
  let isLogged = false;
  return (outcome) => {
    if (isLogged) return;
    isLogged = true;
    log.trace('info-call', () => {
      const name = method.replace(/^lease/, '').toLowerCase(); // `leaseGrant` is etcdctl's `grant`
      const tookMs = ((process.uptime() - startedAtS) * 1_000).toFixed(1);
      return `Call ${name} to ${endpoint}: ${typeof outcome === 'string' ? outcome : outcome()}, ${tookMs} ms`;
    });
  };
}
