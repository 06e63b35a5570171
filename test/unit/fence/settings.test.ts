import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Settings } from '../../../src/fence/settings.ts';
import { STEP_MS } from '../../../src/fence/timing.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const never = () => new Promise(() => undefined);

function newSettings(config) {
  const world = { clock: new FakeClock(), failures: [], config, load: async () => world.config };
  world.findEndpoints = async (found) => found;
  world.settings = new Settings({
    clock: world.clock,
    load: () => world.load(),
    findEndpoints: (found) => world.findEndpoints(found),
    findDirectory: async ({ name }) => name,
    onFailure: (what) => world.failures.push(what),
  });
  return world;
}

test('new hosts are followed, a new name of the lock is not', async () => {
  const world = newSettings({ file: 'etcd', name: 'A', hosts: 'old' });
  await world.settings.place();
  world.config = { file: 'etcd', name: 'B', hosts: 'new' };
  assert.deepEqual(await world.settings.place(), { directory: 'A', config: world.config });
});

for (const part of ['load', 'findEndpoints'])
  test(`when ${part} hangs, the last configuration is used after one step`, async () => {
    const world = newSettings({ file: 'etcd', name: 'A', fence: false });
    const before = await world.settings.place();
    world[part] = never;
    const answers = Promise.all([world.settings.place(), world.settings.isEnabled()]);
    await world.clock.advance(STEP_MS);
    assert.deepEqual(await answers, [before, false]);
  });

test('a fence that has never read its file is enabled, and says that it has none', async () => {
  const world = newSettings();
  world.load = () => Promise.reject(new Error('EIO'));
  assert.deepEqual([await world.settings.place(), await world.settings.isEnabled()], [undefined, true]);
  assert.match(world.failures[0], /EIO/);
});
