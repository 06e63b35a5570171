/**
 * Declares scenes: tests in which a `Trial` is played. CTDB_PROFILE (fast, default), CTDB_LOCK (ours, fcntl), CTDB_FENCE (yes,
 * no) and CTDB_HELPER (a binary) choose what they run on, unless a stage says otherwise.
 */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { Bed, optionsOf, SHORT } from './bed.ts';
import { Trial } from './trial.ts';

/** The options of a stage without smbd and public addresses. */
export const WITHOUT_SMBD = {
  addressesPerNode: 0,
  prepare: ({ nodes }) =>
    Promise.all(nodes.map(({ plan }) => rm(join(plan.directory, 'etc/events/legacy/50.samba.script')))),
};

/**
 * Scenes that share a cluster, which the first of them starts.
 * @param options those of `Bed.make` with `profile`, or a function that resolves to them
 * @param declare gets `scene(name, body)`, and `scene.long` for those that `--short` leaves out. `body` gets the trial,
 *   `play` and the test. `play` is the trial's, and fails on any fault but the `tolerated` kinds
 */
export function stage(title, options, declare) {
  let bed;
  const dispose = async () => {
    await bed?.[Symbol.asyncDispose]();
    bed = undefined;
  };
  const makeBed = async () => {
    const { profile = process.env['CTDB_PROFILE'] ?? 'fast', ...rest } =
      typeof options === 'function' ? await options() : options;
    const lock = process.env['CTDB_LOCK'] ?? 'ours';
    // As the quick start has it: the helper need not ask testparm.
    const lockArguments = '--name FSCLUSTER';
    const all = { ...optionsOf(profile), lock, lockArguments, files: true, clients: false, ...rest };
    if (process.env['CTDB_FENCE']) all.settings.fence = process.env['CTDB_FENCE'];
    return Bed.make(all);
  };

  const scene = (name, body) =>
    void it(name, async (test) => {
      bed ??= await makeBed();
      let isFit = false;
      try {
        const trial = await Trial.begin(bed);
        const play = async ({ tolerated = [], ...script }) => {
          const result = await trial.play(script);
          test.diagnostic(result.figures);
          const faults = result.faults.filter(({ kind }) => !tolerated.includes(kind));
          isFit = faults.length > 0 && !faults.some(({ kind }) => ['not back', 'unexpected'].includes(kind));
          if (faults.length > 0) assert.fail(faults.map(({ kind, text }) => `${kind}: ${text}`).join('\n'));
          return result;
        };
        await body(trial, play, test);
      } catch (error) {
        const kept = await bed.ctdb.keepLogs();
        test.diagnostic(`the logs are ${kept}, up to ${new Date().toISOString()}`);
        // The next scene must not fail because of this one.
        if (!isFit) await dispose();
        throw error;
      }
    });
  scene.long = SHORT ? () => undefined : scene;

  void describe(title, () => {
    after(dispose);
    declare(scene);
  });
}
