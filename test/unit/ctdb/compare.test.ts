// How `npm run compare:ctdb` chooses its rows and judges them.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { missedEvents } from '../../ctdb/compare/address-events.ts';
import { EXCEPTIONS } from '../../ctdb/compare/exceptions.ts';
import { judge } from '../../ctdb/compare/judgment.ts';
import { measure } from '../../ctdb/compare/measure.ts';
import { resultsIn } from '../../ctdb/compare/results.ts';
import { ROWS } from '../../ctdb/compare/rows.ts';
import { tablesOf } from '../../ctdb/compare/table.ts';
import { Trial } from '../../ctdb/support/trial.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const rowNamed = (wanted) => ROWS.find(({ name }) => name === wanted) ?? assert.fail(`no row ${wanted}`);

const LISTS = ['losses', 'hangs', 'panics', 'missedEvents', 'stops', 'longBans', 'errors'];

/** A trial is its pause, or the fields in which nothing went well. */
const resultsOf = (lock, trials) =>
  trials.map((trial) => ({
    lock,
    pauseS: 10,
    overlapS: 0,
    leaderTimeouts: 0,
    ...Object.fromEntries(LISTS.map((list) => [list, []])),
    ...(typeof trial === 'number' ? { pauseS: trial } : trial),
  }));

/** The verdict and the broken conditions; for an open row, the number of trials that it needs. */
function verdictOf(ours, file, { row = 'default leader stall 14', exceptions = [] } = {}) {
  const results = [...resultsOf('ours', ours), ...resultsOf('fcntl', file)];
  const { verdict, findings, trials } = judge(rowNamed(row), results, exceptions);
  if (verdict === 'open') return `open ${trials}`;
  return [verdict, ...findings.map(({ condition, exception }) => exception ?? condition)].join(' ');
}

void describe('the comparison with a lock file', () => {
  void it('ends each fault before, between and after the moments of the fence', () => {
    const groups = Map.groupBy(
      ROWS.filter(({ lengthS }) => lengthS !== undefined),
      ({ profile, role, fault }) => `${profile} ${role} ${fault}`,
    );
    assert.equal(groups.size, 9);
    for (const [name, rows] of groups) {
      const { releaseMs, patienceMs, lastMomentMs, giveUpMs } = rows[0].limits;
      const passed = ({ lengthS }) =>
        [releaseMs, patienceMs, lastMomentMs, giveUpMs].filter((ms) => ms <= lengthS * 1_000).length;
      assert.deepEqual([...new Set(rows.map(passed))], [0, 1, 2, 3, 4], name);
    }
    for (const known of ['stall 14', 'cut 14', 'hang 24', 'hang 50']) rowNamed(`default leader ${known}`);
    for (const known of [3.3, 3.8, 4.5]) rowNamed(`fast leader cut ${known}`);
  });

  void it('measures a row alone if other clusters would lengthen only our pause', () => {
    const names = ['hang 20.8', 'hang 22.8', 'hang 24', 'hang 50', 'cut 22.8', 'kill', 'power'];
    assert.deepEqual(
      names.filter((name) => rowNamed(`default leader ${name}`).runsAlone),
      ['hang 22.8', 'hang 24', 'kill'],
    );
  });

  void it('passes no row without a trial with each lock', () => {
    assert.equal(verdictOf([], []), 'open 1');
    assert.equal(verdictOf([10], []), 'open 1');
    assert.equal(verdictOf([], [10]), 'open 1');
  });

  void it('fails a row with a trial that could not be measured, with either lock', () => {
    assert.equal(verdictOf([10, { failure: 'no cluster' }], [10]), 'failed not measured');
    assert.equal(verdictOf([10], [{ failure: 'no cluster' }]), 'failed not measured');
  });

  void it('passes a pause that is 5 s longer, and repeats a longer one', () => {
    assert.equal(verdictOf([15], [10]), 'passed');
    assert.equal(verdictOf([15.1], [10]), 'open 3');
  });

  void it('goes by the medians of all repeats', () => {
    assert.equal(verdictOf([20, 10], [10, 14]), 'open 3');
    assert.equal(verdictOf([20, 10, 11], [10, 10]), 'open 3');
    assert.equal(verdictOf([20, 10, 11], [10, 10, 10]), 'passed');
    assert.equal(verdictOf([77, 76, 78], [28, 27, 30]), 'failed pause');
  });

  void it('lets a call for more trials stand, whichever lock has the next result', () => {
    assert.equal(verdictOf([17.2, 8.1], [8.4]), 'open 3');
    assert.equal(verdictOf([17.2, 8.1, 8], [8.4]), 'open 3');
    assert.equal(verdictOf([17.2], [8.4, 17]), 'open 3');
    assert.equal(verdictOf([20, 20, 11, 10, 10], [10, 10, 10]), 'open 5');
    assert.equal(verdictOf([20, 20, 11, 10, 10], Array(5).fill(10)), 'passed');
    assert.equal(verdictOf([8], [8, 9, 8]), 'passed');
  });

  void it('judges the loss of a trial that does not count like any other, and nothing else of it', () => {
    const loss = { isOnlyLoss: true, pauseS: undefined, losses: ['3 records'], overlapS: 1 };
    assert.equal(verdictOf([loss], []), 'failed loss');
    assert.equal(verdictOf([loss, 10], [10]), 'failed loss');
    assert.equal(verdictOf([loss, { failure: 'no takeover' }], [10]), 'failed loss not measured');
    const stated = { row: 'default leader stall 50', exceptions: EXCEPTIONS };
    assert.equal(verdictOf([loss], [10], stated), 'open 1');
    assert.equal(verdictOf([loss, 10], [10], stated), 'passed paused-machine');
    assert.equal(verdictOf([{ ...loss, overlapS: 1.6 }, 10], [10], stated), 'failed loss');
  });

  void it('keeps the losses of a trial that could not be measured to its end', async (t) => {
    const faults = ['unexpected', 'records lost', 'granted twice'].map((kind) => ({ kind, text: kind }));
    t.mock.method(Trial, 'begin', async () => ({
      plansOf: () => [],
      play: async () => ({ faults, outcomes: [] }),
    }));
    const bed = { ctdb: { nodes: [] }, clients: { compare: () => assert.fail('damage') } };
    const { result, isFit } = await measure(bed, rowNamed('default leader cut 14'));
    assert.match(result.failure, /unexpected/);
    assert.deepEqual([result.losses, isFit], [['records lost', 'granted twice', 'damage'], false]);
  });

  void it('repeats up to seven times while some pair is within the bound', () => {
    assert.equal(verdictOf([20, 20, 11], [10, 10, 10]), 'open 5');
    assert.equal(verdictOf([20, 20, 11, 20, 11], Array(5).fill(10)), 'open 7');
    assert.equal(verdictOf([20, 20, 11, 20, 11, 20, 11], Array(7).fill(10)), 'failed pause');
  });

  void it('wants no leader timeout after a shutdown or a kill of the leader, whatever the ratio', () => {
    const waited = { pauseS: 6, leaderTimeouts: 1 };
    for (const row of ['default leader shutdown', 'default leader kill']) {
      assert.equal(verdictOf([2], [6], { row }), 'open 3');
      assert.equal(verdictOf([7, 7, waited], [6, 6, 6], { row }), 'passed');
      assert.equal(verdictOf([waited, 2, waited], [6, 6, 6], { row }), 'open 5');
      assert.equal(verdictOf([waited, waited, waited], [6, 6, 6], { row }), 'failed election');
    }
  });

  void it('compares a handover with no pause at all', () => {
    const row = 'default leader handover';
    assert.equal(verdictOf([0.3], [], { row }), 'passed');
    assert.equal(verdictOf([6, 6, 6], [], { row }), 'failed pause');
  });

  const conditions = {
    losses: 'loss',
    hangs: 'hang',
    panics: 'panic',
    stops: 'stop',
    longBans: 'ban',
    errors: 'error',
  };
  for (const [list, condition] of Object.entries(conditions))
    void it(`fails on ${list} in a single trial with our lock, whatever the lock file does`, () => {
      const bad = { [list]: ['one'] };
      assert.equal(verdictOf([10, bad, 10], [bad, 10, 10]), `failed ${condition}`);
      assert.equal(verdictOf([bad], []), `failed ${condition}`);
      assert.equal(verdictOf([10], [bad]), 'passed');
    });

  void it('fails on an event that only the lock file gets', () => {
    const missed = { missedEvents: ['releaseip A'] };
    assert.equal(verdictOf([missed], [10]), 'failed releaseip');
    assert.equal(verdictOf([missed], []), 'open 1');
    assert.equal(verdictOf([missed], [missed]), 'passed');
  });

  void it('excuses one missed releaseip in the cut that ends at the last moment, and nothing beside it', () => {
    const verdictWith = (more, row = 'fast leader cut 3.8') =>
      verdictOf([{ missedEvents: ['releaseip A'], ...more }], [10], { row, exceptions: EXCEPTIONS });
    assert.equal(verdictWith({}), 'passed no-releaseip');
    assert.equal(verdictWith({}, 'fast leader cut 3.3'), 'failed releaseip');
    assert.equal(verdictWith({ missedEvents: ['releaseip A', 'releaseip B'] }), 'failed releaseip');
    assert.equal(verdictWith({ missedEvents: ['takeip A'] }), 'failed takeip');
    assert.equal(verdictWith({ losses: ['1 record'] }), 'failed loss no-releaseip');
    // A cluster is not back while an address is on two nodes, which measure.ts lists among the hangs.
    assert.equal(verdictWith({ hangs: ['[["A"],["A"]]'] }), 'failed hang no-releaseip');
  });

  void it('excuses only the condition, the rows and the amount of an exception', () => {
    const exceptions = [
      { name: 'window', condition: 'loss', most: 1.5, fits: ({ fault }) => fault === 'stall' },
    ];
    const loss = (overlapS) => ({ losses: ['3 records'], overlapS });
    assert.equal(verdictOf([loss(1.5)], [10], { exceptions }), 'passed window');
    assert.equal(verdictOf([loss(1.6)], [10], { exceptions }), 'failed loss');
    assert.equal(verdictOf([loss(1)], [10], { exceptions, row: 'default leader cut 14' }), 'failed loss');
    assert.equal(verdictOf([{ ...loss(1), panics: ['one'] }], [10], { exceptions }), 'failed window panic');
  });

  void it('judges and reports each trial of a row by itself', () => {
    const exceptions = [{ name: 'noise', condition: 'panic', most: 2, fits: () => true }];
    const panics = (length) => ({ panics: Array(length).fill('one') });
    assert.equal(verdictOf([panics(2), 10, panics(1)], [10], { exceptions }), 'passed noise noise');
    assert.equal(verdictOf([panics(2), 10, panics(3)], [10], { exceptions }), 'failed noise panic');
  });

  void it('reads back only measured results of the same hash, and forgets only the chosen', async () => {
    const file = join(await temporaryDirectory('results'), 'results.jsonl');
    const [old, present] = ['old', 'present'].map((hash) => resultsIn(file, hash));
    for (const result of [{ row: 'A' }, { row: 'B' }, { row: 'C', failure: 'no cluster' }])
      for (const store of [old, present]) store.add(result);
    present.forget(({ row }) => row === 'A');
    const rowsOf = (hash) =>
      resultsIn(file, hash)
        .read()
        .map(({ row }) => row);
    assert.deepEqual(['old', 'present', 'next'].map(rowsOf), [['A', 'B'], ['B'], []]);
  });

  void it("fills the manual's table with a short and a long fault for each profile", () => {
    const results = [...resultsOf('ours', [2]), ...resultsOf('fcntl', [6])];
    const text = tablesOf(ROWS.map((row) => ({ row, results, findings: [] })));
    const lines = [...text.matchAll(/^\| (\w+) \| \d+ s( \| 2\.0 \(6\.0\)){3} \|$/gm)];
    assert.deepEqual(
      lines.map(([, profile]) => profile),
      ['default', 'default', 'fast', 'fast'],
    );
    assert.match(text, /^\| fast \| 4 s \| 2\.0 \(6\.0\) \| – \| – \|$/m);
  });

  void it('misses an event for each address that came or went without one', () => {
    assert.deepEqual(missedEvents(['A'], '', ['A']), []);
    assert.deepEqual(missedEvents(['A'], 'releaseip A\ntakeip B\n', ['B']), []);
    assert.deepEqual(missedEvents(['A', 'B'], 'releaseip A\n', []), ['releaseip B']);
    assert.deepEqual(missedEvents(['A'], 'takeip A\n', ['A']), ['releaseip A']);
    assert.deepEqual(missedEvents([], '', ['A']), ['takeip A']);
  });
});
