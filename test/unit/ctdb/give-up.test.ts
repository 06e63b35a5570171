import assert from 'node:assert/strict';
import { test } from 'node:test';
import { giveUpMs, tcpTimeoutMs } from '../../../src/ctdb/give-up.ts';

test("the kernel's limit doubles up to 9 retries, and is the documented 924.6 s for its default", () => {
  assert.deepEqual([3, 5, 9, 15].map(tcpTimeoutMs), [3_000, 12_600, 204_600, 924_600]);
});

test('the smallest limit counts, and neither a ControlTimeout of 0 nor an unknown tcp_retries2 is one', () => {
  const defaults = { keepaliveMs: 25_000, controlTimeoutMs: 60_000, tcpRetries: 15 };
  const changes = [
    {},
    { controlTimeoutMs: 15_000 },
    { tcpRetries: 5 },
    { controlTimeoutMs: 0 },
    { tcpRetries: undefined },
  ];
  assert.deepEqual(
    changes.map((change) => giveUpMs({ ...defaults, ...change })),
    [25_000, 15_000, 12_600, 25_000, 25_000],
  );
});
