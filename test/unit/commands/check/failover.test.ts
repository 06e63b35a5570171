import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runChecks } from '../../../../src/commands/check/checklist.ts';
import { needsAction } from '../../../../src/commands/check/finding.ts';
import { PROFILES } from '../../../../src/ctdb/profiles.ts';
import { DEFAULT_TUNABLES } from '../../../../src/ctdb/tool/tunables.ts';
import { healthyFacts } from '../../../support/facts.ts';

function findingsOf({
  lock_ttl = 9,
  refresh = 1,
  fence = true,
  leaderTimeoutS = 5,
  roles = [],
  ...tunables
}) {
  const { config, ctdb } = healthyFacts();
  Object.assign(config, { ttlMs: lock_ttl * 1_000, refreshMs: refresh * 1_000, fence });
  ctdb.conf.leaderTimeoutS = leaderTimeoutS;
  ctdb.tunables = { ...DEFAULT_TUNABLES, ...tunables };
  ctdb.roles = roles.map((mayLead, pnn) => ({ pnn, mayLead }));
  return runChecks({ config, ctdb });
}

const flat = ({ config, tunables, leaderTimeoutS }) => ({ ...config, ...tunables, leaderTimeoutS });
const FAST = flat(PROFILES.fast);

for (const [settings, ...warnings] of [
  [{}],
  [flat(PROFILES.default)],
  [FAST],
  [{ lock_ttl: 60 }],
  [{ KeepaliveInterval: 1, KeepaliveLimit: 10 }],
  [{ ...FAST, leaderTimeoutS: 7 }],
  [{ leaderTimeoutS: 8 }],
  [{ ...FAST, lock_ttl: 9 }, 'ctdb-late-lease'],
  [{ ...FAST, KeepaliveLimit: 5 }, 'fence-slow-refresh'],
  [{ ...FAST, KeepaliveLimit: 4 }, 'ctdb-keepalive', 'fence-slow-refresh'],
  [{ fence: false, lock_ttl: 30, EnableBans: 0 }],
  [{ fence: false, lock_ttl: 31 }, 'ctdb-unfenced'],
  [{ fence: false, RecoveryDropAllIPs: 121 }, 'ctdb-keeps-addresses'],
  [{ EnableBans: 0 }, 'ctdb-no-bans'],
  [{ EnableBans: 0, RecoveryDropAllIPs: 121 }, 'ctdb-no-bans', 'ctdb-keeps-addresses'],
  [{ lock_ttl: 120, refresh: 30 }, 'fence-slow-refresh'],
  [{ lock_ttl: 120, refresh: 30, KeepaliveLimit: 10 }],
  [{ ...FAST, refresh: 2.5 }, 'fence-slow-refresh'],
  [{ roles: [true] }],
  [{ roles: [true, undefined] }],
  [{ roles: [true, true, false] }],
  [{ roles: [true, undefined, false] }, 'ctdb-roles'],
  [{ roles: [false] }, 'ctdb-roles'],
])
  test(`${JSON.stringify(settings)} gives ${warnings.join() || 'no warning'}`, () => {
    const found = findingsOf(settings).filter(needsAction);
    assert.deepEqual(
      found.map(({ id }) => id),
      warnings,
    );
  });

for (const [id, settings, seconds] of [
  ['ctdb-outage', {}, 32],
  ['ctdb-outage', { KeepaliveInterval: 1, KeepaliveLimit: 12 }, 15],
  ['ctdb-early-election', { ...FAST, leaderTimeoutS: 7 }, 7],
  ['ctdb-early-election', { leaderTimeoutS: 8 }, 8],
  ['ctdb-outage', FAST, 12],
  ['ctdb-outage', { ...FAST, lock_ttl: 9 }, 18],
  ['ctdb-outage', { lock_ttl: 60 }, 66],
  ['ctdb-etcd-outage', {}, 120],
  ['ctdb-etcd-outage', FAST, 86_400],
])
  test(`${id} is ${seconds} s with ${JSON.stringify(settings)}`, () => {
    assert.match(findingsOf(settings).find((found) => found.id === id).message, new RegExp(` ${seconds} s `));
  });
