/**
 * The fence's way to etcd. It connects only in a fault, and that fault can take DNS and the files with it. So it keeps the
 * addresses, the files for TLS and the password at hand, as a holder does.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Clock, type Disposer, sleepUntil } from './base/clock.ts';
import { errorText } from './base/errors.ts';
import type { Log } from './base/log.ts';
import { ClusterGuard } from './cluster/cluster-guard.ts';
import { Members } from './cluster/members.ts';
import type { Config } from './config/config.ts';
import { timingOf } from './config/timing.ts';
import type { EtcdMember } from './etcd/etcd-member.ts';
import { makeMembers } from './etcd/make-members.ts';
import { forgetAddressesOf, lookUp } from './etcd/names.ts';
import { keepSecrets, PATIENCE_MS, type Secrets } from './etcd/tls.ts';
import { type LockSource, type LockView, watchLock } from './fence/lock-watch.ts';
import type { Settings } from './fence/settings.ts';

interface LockReader {
  /** Gets anew what a connection needs, and opens none. Never rejects. */
  readonly prepare: () => Promise<void>;
  /** Reads the lock until the result is called. Connections to etcd exist only meanwhile. */
  readonly watch: (onView: (view: LockView) => void) => Disposer;
}

export function makeLockReader(settings: Settings, clock: Clock, log: Pick<Log, 'detail'>): LockReader {
  const allowsPassword = settings.allowsPassword.bind(settings);
  let kept: { readonly of: unknown; readonly secrets: Secrets } | undefined;
  let isWatching = false;

  /** What was read from one file never stands for another file, or for another user. */
  const secretsOf = ({ tls, login }: Config): Secrets => {
    const of = { tls, login };
    if (kept === undefined || !isDeepStrictEqual(kept.of, of)) kept = { of, secrets: keepSecrets(of) };
    return kept.secrets;
  };

  const prepare = async (): Promise<void> => {
    // An edit must not take a working connection from a watch, which reloads by itself after a failure or a recovery.
    const reloads = !isWatching;
    if (reloads) await settings.reload();
    const config = settings.lastPlace?.config;
    if (config === undefined) return;
    const { context, password } = secretsOf(config);
    const reads: Promise<unknown>[] = [lookUpAll(config)];
    if (config.endpoints.some(({ secure }) => secure)) reads.push(context());
    // A password that is newer than the configuration may be meant for TLS. A watch reads it at each login.
    if (reloads) reads.push(password());
    await Promise.all(reads).catch((error: unknown) => {
      log.detail('info-fence', () => `Fence: cannot prepare a connection: ${errorText(error)}`);
    });
  };

  const watch: LockReader['watch'] = (onView) => {
    const ended = new AbortController();
    let open: LockSource | undefined;
    let all: readonly EtcdMember[] = [];
    const connect = async (): Promise<LockSource> => {
      const place = await settings.place();
      if (place === undefined) throw new Error('no configuration');
      if (open?.isOutdated?.() === false) return open;
      open?.members.close();
      const { config, directory } = place;
      // A channel dials the known address at once. If the name has moved, another machine may get the password there.
      const late = sleepUntil(clock, clock.now() + PATIENCE_MS, ended.signal);
      await Promise.race([lookUpAll(config).catch(() => undefined), late]);
      const cluster = ClusterGuard.of(config);
      all = makeMembers(config, { allowsPassword, secrets: secretsOf(config) });
      const guarded = all.map((member) => cluster.guard(member));
      open = {
        directory,
        isOutdated: () => settings.isOutdated(place),
        members: new Members(guarded, clock, timingOf(config), undefined, config.useOtherMembers),
      };
      return open;
    };
    isWatching = true;
    void watchLock(connect, clock, ended.signal, {
      view: (view) => {
        void settings.followRecovery(); // after a failure, `connect` does that
        if (!ended.signal.aborted) onView(view);
      },
      failure: (error) => {
        log.detail('info-fence', () => `Fence: cannot read the lock: ${errorText(error)}`);
      },
      stuck: () => {
        for (const member of all) member.reset();
      },
    }).then(() => open?.members.close());
    return () => {
      isWatching = false;
      ended.abort('unwanted');
    };
  };

  return { prepare, watch };
}

/**
 * If DNS denies one name and has the others, that member is retired. Without TLS, the next owner of its address would get the
 * password. If most look-ups fail, the fault is in DNS: the rest may be addresses, or in /etc/hosts.
 * Rejects with the first failure.
 */
async function lookUpAll({ endpoints, login }: Config): Promise<void> {
  const answers = await Promise.allSettled(endpoints.map(({ host }) => lookUp(host)));
  const errors = answers.map((one) => (one.status === 'rejected' ? errorText(one.reason) : undefined));
  const failures = errors.filter((one) => one !== undefined);
  if (login !== undefined && 2 * failures.length <= endpoints.length)
    for (const [nth, { host, secure, isAnonymous }] of endpoints.entries())
      if (!secure && !isAnonymous && errors[nth]?.includes('ENOTFOUND') === true) forgetAddressesOf(host);
  if (failures.length > 0) throw new Error(failures[0]);
}
