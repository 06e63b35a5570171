// In which order `npm run compare:ctdb -- --alone` measures, and what it writes.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ROUNDS, takeTurns, turnsOf } from '../../ctdb/compare/alone.ts';
import { ALONE_ROWS, ROWS } from '../../ctdb/compare/rows.ts';
import { aloneTableOf, tablesOf } from '../../ctdb/compare/table.ts';

const [A, B] = [{ name: 'A' }, { name: 'B' }];

/** What happens in `rounds` of the rows A and B. `outcome` stands for the measurement. */
async function run(rounds, { results = [], trials = Infinity, outcome = () => true, starts = () => true }) {
  const events = [];
  const recorded = [];
  await takeTurns(turnsOf([A, B], rounds, results), {
    start: async (lock) => {
      if (!starts(lock)) throw new Error('no cluster');
      events.push(`start ${lock}`);
      return lock;
    },
    stop: async (lock) => void events.push(`stop ${lock}`),
    measure: async (lock, row, { isLast }) => {
      events.push(isLast ? `last ${row.name}` : row.name);
      return { result: { pauseS: 1 }, isFit: outcome(lock, row) };
    },
    record: (result) => recorded.push(result),
    mayBegin: () => recorded.length < trials,
  });
  return { events: events.join(', '), recorded };
}

const turn = (lock) => `start ${lock}, A, last B, stop ${lock}`;

/** The cells of a table's line. */
const cellsOf = (text, title) =>
  text
    .split('\n')
    .find((line) => line.includes(title))
    .split(/ ?\| ?/)
    .slice(2, -1);

void describe('the pauses that are measured alone', () => {
  void it('come from one cluster at a time, and the locks take turns to begin', async () => {
    const { events } = await run(2, {});
    assert.equal(events, ['ours', 'fcntl', 'fcntl', 'ours'].map(turn).join(', '));
  });

  void it('take 154 trials on 22 clusters, none of which comes back from a power loss', () => {
    const turns = turnsOf(ALONE_ROWS, ROUNDS, []);
    assert.equal(turns.flatMap(({ rows }) => rows).length, 154);
    assert.deepEqual(
      turns.map(({ rows }) => rows.at(-1).fault),
      Array(22).fill('power'),
    );
  });

  void it('go on where the time was up', async () => {
    const first = await run(2, { trials: 3 });
    assert.equal(first.events, `${turn('ours')}, start fcntl, A, stop fcntl`);
    const second = await run(2, { results: first.recorded });
    assert.equal(second.events, `start fcntl, last B, stop fcntl, ${turn('fcntl')}, ${turn('ours')}`);
    assert.deepEqual(turnsOf([A, B], 2, [...first.recorded, ...second.recorded]), []);
  });

  void it('get a new cluster after one that is not fit, and after a trial that failed', async () => {
    const outcome = (lock, row) => row === B || (lock === 'fcntl' && assert.fail('no takeover'));
    const { events, recorded } = await run(1, { outcome });
    const twice = (lock) => `start ${lock}, A, stop ${lock}, start ${lock}, last B, stop ${lock}`;
    assert.equal(events, `${twice('ours')}, ${twice('fcntl')}`);
    assert.deepEqual(
      recorded.map(({ pauseS, failure }) => failure ?? pauseS),
      [1, 1, 'no takeover', 1],
    );
  });

  void it('note a cluster that does not start, and go on with the other lock', async () => {
    const { events, recorded } = await run(1, { starts: (lock) => lock === 'fcntl' });
    assert.equal(events, turn('fcntl'));
    assert.deepEqual(recorded[0], { row: 'A', lock: 'ours', round: 1, failure: 'no cluster' });
  });

  void it('are medians, beside which the trials with a hung client are counted', () => {
    const trials = (lock, pauses) =>
      pauses.map((pauseS) => ({
        row: 'default follower kill',
        lock,
        pauseS,
        hangs: pauseS > 30 ? ['one'] : [],
      }));
    const text = aloneTableOf([...trials('ours', [9, 1.5, 1, 2, 1.2]), ...trials('fcntl', [31, 1.3, 1])]);
    assert.deepEqual(cellsOf(text, 'is killed'), ['– (–)', '1.5 (1.3)']);
    assert.deepEqual(text.match(/\d of \d/g), ['0 of 5', '1 of 3']);
  });

  void it('are left out of the other table, as are the same of a follower in the fast profile', () => {
    const results = ['ours', 'fcntl'].map((lock) => ({ lock, pauseS: 2, hangs: [] }));
    const text = tablesOf(ROWS.map((row) => ({ row, results })));
    const filled = (title) => cellsOf(text, title).map((cell) => cell !== '–');
    for (const title of ['ctdb stop', 'ctdb ban']) assert.deepEqual(filled(title), [true, true, false]);
    for (const title of ['shutdown', 'is killed']) assert.deepEqual(filled(title), [false, true, false]);
    assert.deepEqual(filled('power'), [false, true, true]);
  });
});
