// When `npm run compare:ctdb` takes the clients for served, and so ends the measurement of a pause.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { areServed } from '../../ctdb/compare/measure.ts';
import { Clients } from '../../ctdb/support/clients.ts';

/**
 * A cluster with two clients. Time goes by in ticks, of `tickMs` on the clock, whenever the test's machine gets to it.
 * @param writes gets the tick and the number of a client, and says whether that has a record acknowledged
 * @param lines of CTDB's log, by tick
 */
async function watch(context, writes, { tickMs = 200, lines = {} } = {}) {
  let tick = 0;
  context.mock.method(Date, 'now', () => tick * tickMs);
  const writers = [0, 1].map(() => ({ records: [{ atMs: 0 }] }));
  const clients = new Clients(undefined, writers);
  const logged = [];
  const log = {
    get end() {
      return logged.length;
    },
    grep: (pattern, from) => logged.slice(from).filter(({ text }) => pattern.test(text)),
  };
  // Each look of the code that finds a client waiting lets a tick go by.
  const waitingSince = clients.waitingSince.bind(clients);
  clients.waitingSince = (atMs) => {
    if (waitingSince(atMs) > 0) {
      tick += 1;
      if (tick in lines) logged.push({ text: lines[tick] });
      for (const [index, { records }] of writers.entries())
        if (writes(tick, index)) records.push({ atMs: Date.now() });
    }
    return waitingSince(atMs);
  };
  const isServed = await areServed({ ctdb: { nodes: [{ log }] }, clients }, 30 * tickMs);
  return `${isServed ? 'served' : 'hangs'} at ${tick}`;
}

void describe('the clients of a comparison', () => {
  void it('are served after the same records, however slow the machine is', async (context) => {
    for (const tickMs of [200, 2_000])
      assert.equal(await watch(context, () => true, { tickMs }), 'served at 11');
  });

  void it('are not served while one of them hangs, from the start or after some records', async (context) => {
    for (const last of [0, 1, 10])
      assert.equal(await watch(context, (tick, client) => client === 0 || tick <= last), 'hangs at 31');
  });

  void it('are watched beyond the pause of one that was served once', async (context) => {
    assert.equal(
      await watch(context, (tick, client) => client === 0 || tick === 1 || tick > 15),
      'served at 25',
    );
  });

  void it('are not served if one stops when the other goes on', async (context) => {
    assert.equal(
      await watch(context, (tick, client) => (client === 0 ? tick <= 15 : tick > 12)),
      'hangs at 31',
    );
  });

  void it('are watched again after a recovery or a takeover', async (context) => {
    const after = (line) => watch(context, () => true, { lines: { 10: line } });
    assert.equal(await after('Recovery has finished'), 'served at 22');
    assert.equal(await after('Takeover of IP 10.0.0.101/16 on interface eth0'), 'served at 22');
    assert.equal(await after('Starting traverse'), 'served at 11');
  });
});
