import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_TCP, sysctlCommand, tcpLimitsOf } from '../../../src/ctdb/tcp-settings.ts';

const limitsWith = (changes) => tcpLimitsOf({ ...DEFAULT_TCP, ...changes });

test('the wait doubles up to 9 retries, and the limit is the documented 924.6 s for the default', () => {
  assert.deepEqual(
    [3, 5, 9, 15].map((retries2) => limitsWith({ retries2 })[0].ms),
    [3_000, 12_600, 204_600, 924_600],
  );
});

test('tcp_rto_max_ms ends the doubling', () => {
  assert.deepEqual(
    [1_000, 1_600, 3_000].map((ms) => limitsWith({ rto_max_ms: ms })[0].ms),
    [14_400, 22_200, 39_000],
  );
});

test('the command names no more retries than the kernel accepts', () => {
  const [retransmission] = limitsWith({ rto_max_ms: 1_000 });
  assert.equal(sysctlCommand([retransmission], 625_000), 'sysctl -w net.ipv4.tcp_retries2=255');
});
