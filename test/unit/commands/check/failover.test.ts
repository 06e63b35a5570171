import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as checks from '../../../../src/commands/check/checks/failover.ts';
import { PROFILES } from '../../../../src/ctdb/profiles.ts';
import { DEFAULT_TUNABLES } from '../../../../src/ctdb/tunables.ts';

function findingsOf({ lock_ttl = 9, fence = true, leaderTimeoutS = 5, roles = [], ...tunables }) {
  const facts = {
    config: { ttlMs: lock_ttl * 1_000, fence },
    ctdb: {
      conf: { leaderTimeoutS },
      lockString: { kind: 'helper' },
      tunables: { ...DEFAULT_TUNABLES, ...tunables },
      roles: roles.map((mayLead, pnn) => ({ pnn, mayLead })),
    },
  };
  return Object.values(checks).flatMap((check) => [...check(facts)]);
}

const flat = ({ config, tunables, leaderTimeoutS }) => ({ ...config, ...tunables, leaderTimeoutS });
const FAST = flat(PROFILES.fast);

for (const [settings, ...warnings] of [
  [{}],
  [flat(PROFILES.default)],
  [FAST],
  [{ lock_ttl: 60 }],
  [{ KeepaliveInterval: 1, KeepaliveLimit: 10 }],
  [{ ...FAST, leaderTimeoutS: 7 }, 'ctdb-early-election'],
  [{ leaderTimeoutS: 8 }, 'ctdb-early-election'],
  [{ ...FAST, lock_ttl: 9 }, 'ctdb-late-lease'],
  [{ ...FAST, KeepaliveLimit: 5 }],
  [{ ...FAST, KeepaliveLimit: 4 }, 'ctdb-keepalive'],
  [{ fence: false, lock_ttl: 30, EnableBans: 0 }],
  [{ fence: false, lock_ttl: 31 }, 'ctdb-unfenced'],
  [{ fence: false, RecoveryDropAllIPs: 121 }, 'ctdb-keeps-addresses'],
  [{ EnableBans: 0 }, 'ctdb-no-bans'],
  [{ roles: [true] }],
  [{ roles: [true, undefined] }],
  [{ roles: [true, true, false] }],
  [{ roles: [true, undefined, false] }, 'ctdb-roles'],
  [{ roles: [false] }, 'ctdb-roles'],
])
  test(`${JSON.stringify(settings)} gives ${warnings.join() || 'no warning'}`, () => {
    const found = findingsOf(settings).filter(({ verdict }) => verdict !== 'note');
    assert.deepEqual(
      found.map(({ id }) => id),
      warnings,
    );
  });

for (const [id, settings, seconds] of [
  ['ctdb-outage', {}, 37],
  ['ctdb-outage', FAST, 12],
  ['ctdb-outage', { ...FAST, lock_ttl: 9 }, 18],
  ['ctdb-outage', { lock_ttl: 60 }, 66],
  ['ctdb-etcd-outage', {}, 120],
  ['ctdb-etcd-outage', FAST, 86_400],
])
  test(`${id} is ${seconds} s with ${JSON.stringify(settings)}`, () => {
    assert.match(findingsOf(settings).find((found) => found.id === id).message, new RegExp(` ${seconds} s `));
  });
