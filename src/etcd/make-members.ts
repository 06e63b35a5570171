/**
 * The folder `etcd` implements the port of `cluster/member.ts` over the network, on stock channels of grpc-js. It
 * repeats no call, except once with a new login. A call that failed may still have taken effect in etcd.
 */
import type { Notice } from '../base/log.ts';
import type { Config } from '../config/config.ts';
import { type CallsOptions, makeCalls } from './calls.ts';
import { EtcdMember } from './etcd-member.ts';

interface MembersOptions extends Pick<CallsOptions, 'log' | 'allowsPassword' | 'secrets'> {
  /** Called once for something that works but needs attention. */
  readonly onWarning?: (warning: Notice) => void;
}

/** The members of the configuration, one for each endpoint. None is connected yet. */
export function makeMembers(config: Config, { onWarning, log, ...rest }: MembersOptions = {}): EtcdMember[] {
  let hasWarned = false;
  // No failure: the login must be configured before authentication can be switched on while a lock is held.
  const onAuthOff = (endpoint: string): void => {
    const text = `etcd at ${endpoint}: authentication is not enabled, so anyone can change the lock; unless join set etcd up, ask etcd's owner to turn it on, once all its clients have credentials`;
    if (!hasWarned) onWarning?.({ id: 'warn-auth-off', text });
    hasWarned = true;
  };
  const options = { ...rest, onAuthOff, log: config.verbosity === 3 ? log : undefined };
  return makeCalls(config, config.endpoints, options).map((calls) => new EtcdMember(calls));
}
