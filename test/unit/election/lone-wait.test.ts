import assert from 'node:assert/strict';
import { once } from 'node:events';
import { utimesSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { LoneWait } from '../../../src/election/lone-wait.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const HOUR_MS = 3_600_000;

/** This process stands in for ctdbd. So each start has the same pid, as in a container. */
async function asCtdbd(socket, startedAtS, body) {
  await using server = createServer().listen(socket);
  await once(server, 'listening');
  utimesSync(socket, startedAtS, startedAtS);
  body();
}

const attempt = (waitMs) => new LoneWait(process.pid).onFree(waitMs, false);

test('the wait of a lone node goes on with each attempt, and begins anew with a new ctdbd', async () => {
  const socket = join(await temporaryDirectory('wait'), 'ctdbd.socket');
  await asCtdbd(socket, 1_000, () => {
    assert.equal(attempt(HOUR_MS), HOUR_MS);
    assert.ok(attempt(2 * HOUR_MS) <= HOUR_MS);
  });
  await asCtdbd(socket, 2_000, () => assert.equal(attempt(2 * HOUR_MS), 2 * HOUR_MS));
});
