import assert from 'node:assert/strict';
import { test } from 'node:test';
import { giveUpMs } from '../../../src/ctdb/give-up.ts';
import { DEFAULT_TCP } from '../../../src/ctdb/tcp-settings.ts';

test('the smallest limit counts, and neither a ControlTimeout of 0 nor an unknown kernel is one', () => {
  const defaults = { keepaliveMs: 25_000, controlTimeoutMs: 60_000, tcp: DEFAULT_TCP };
  const changes = [
    {},
    { controlTimeoutMs: 15_000 },
    { tcp: { ...DEFAULT_TCP, retries2: 5 } },
    { tcp: { ...DEFAULT_TCP, keepalive_time: 5, keepalive_intvl: 2, keepalive_probes: 3 } },
    { controlTimeoutMs: 0 },
    { tcp: undefined },
  ];
  assert.deepEqual(
    changes.map((change) => giveUpMs({ ...defaults, ...change })),
    [25_000, 15_000, 12_600, 11_000, 25_000, 25_000],
  );
});
