import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { probeEndpoint } from '../../../src/inspect/endpoint.ts';
import { FakeClock } from '../../support/fake-clock.ts';

for (const [name, delaysMs, roundTripMs, calls] of [
  ['a fast member is timed once', [2], 2, 1],
  ['one long stall does not count', [1_500, 2], 2, 2],
  ['a busy moment does not count', [150, 200, 120, 180, 2], 2, 5],
  ['a member that stays slow is timed for one more second', [250], 250, 5],
])
  test(`the round trip: ${name}`, async () => {
    await using pages = createServer((_, response) => response.end());
    await once(pages.listen(0, '127.0.0.1'), 'listening');
    const clock = new FakeClock();
    let timed = -1; // the first call opens the connection
    const member = {
      address: { host: '127.0.0.1', port: pages.address().port },
      logIn: async () => undefined,
      status: async () => {
        await clock.advance(delaysMs[timed] ?? delaysMs.at(-1));
        timed += 1;
        return { header: {} };
      },
    };
    const probe = await probeEndpoint(member, { config: {} }, clock);
    assert.deepEqual([probe.roundTripMs, timed], [roundTripMs, calls]);
  });
