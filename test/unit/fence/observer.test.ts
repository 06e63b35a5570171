import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_TCP } from '../../../src/ctdb/tcp-settings.ts';
import { Observer } from '../../../src/fence/observer.ts';
import { stateOf } from '../../support/fence-doubles.ts';

/** The limit after each reading of the kernel's settings, while the other nodes are quiet. */
function limitsAfter(...readings) {
  let [nowMs, tcp, answer] = [0];
  const observer = new Observer({
    now: () => (nowMs += 1_000),
    daemon: { readState: (on) => (answer = on), ping: () => undefined, flush: () => undefined },
    machine: { tcpSettings: () => tcp },
  });
  return readings.map((changes) => {
    tcp = changes && { ...DEFAULT_TCP, ...changes };
    observer.ask(() => undefined);
    answer(stateOf());
    return observer.limits.giveUpMs;
  });
}

test('a higher tcp_retries2 counts at once, but a higher tcp_rto_max_ms not for the connections of this ctdbd', () => {
  assert.deepEqual(limitsAfter({ retries2: 5 }, {}), [12_600, 25_000]);
  assert.deepEqual(limitsAfter({ rto_max_ms: 1_000 }, {}), [14_400, 14_400]);
});

test("the kernel's last known limit counts when a reading fails", () => {
  assert.deepEqual(limitsAfter({ retries2: 5 }, undefined), [12_600, 12_600]);
});
