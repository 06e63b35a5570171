import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runWorker } from '../../sim/run-workers.ts';

// The simulation has a stand-in for node:fs, so a new import in the source can keep it from loading.
test('the simulation runs schedules with the source as it is, and finds no violation', async () => {
  const reports = [];
  await runWorker({ firstSeed: 1, stride: 1, schedules: 20 }, (report) => reports.push(report));
  assert.deepEqual(
    reports.map(({ schedules, violations }) => ({ schedules, violations })),
    [{ schedules: 20, violations: [] }],
  );
});
