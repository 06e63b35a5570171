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
    readCheckedLock: async () => world.checked,
    findDirectory: async ({ name }) => name ?? assert.fail('testparm hangs'),
    onFailure: (what) => world.failures.push(what),
  });
  return world;
}

const CHECKED = { directory: 'RIGHT', clusterId: '7', endpoints: ['a', 'b'] };
const fileWith = (changes) => ({ file: 'etcd', name: 'WRONG', endpoints: ['c', 'b'], ...changes });
const lockOf = ({ directory, config }) => [directory, config.expectedClusterId, config.endpoints.join('')];

for (const [what, damage] of Object.entries({
  'names another one': () => undefined,
  'names none': (world) => (world.config = fileWith({ name: undefined })),
  'cannot be read': (world) => (world.load = () => Promise.reject(new Error('EIO'))),
  'needs a name server that fails': (world) => (world.findEndpoints = () => Promise.reject(new Error('DNS'))),
}))
  test(`the lock of the last recovery is read, also if the file ${what}`, async () => {
    const world = newSettings(fileWith());
    await world.settings.place();
    world.checked = CHECKED;
    damage(world);
    assert.deepEqual(lockOf(await world.settings.place()), ['RIGHT', '7', 'abc']);
    world.checked = undefined;
    assert.deepEqual(lockOf(await world.settings.place()), ['RIGHT', '7', 'abc']);
  });

test('after a recovery whose lock is unknown, no lock is read while the file names another than before', async () => {
  const world = newSettings(fileWith());
  await world.settings.place();
  world.checked = 'incomplete';
  assert.equal((await world.settings.place()).directory, 'WRONG');
  world.config = fileWith({ name: 'RIGHT' });
  assert.deepEqual([await world.settings.place(), world.failures.length], [undefined, 1]);
  world.checked = CHECKED;
  assert.equal((await world.settings.place()).directory, 'RIGHT');
});

test("another cluster's lock stays unread after a recovery whose lock is unknown", async () => {
  const world = newSettings(fileWith());
  for (const checked of ['foreign', 'incomplete']) {
    world.checked = checked;
    assert.equal(await world.settings.place(), undefined, checked);
  }
});

test("a watch of another cluster's lock ends at a recovery, also if the file hangs", async () => {
  const world = newSettings(fileWith());
  const place = await world.settings.place();
  Object.assign(world, { checked: 'foreign', load: never });
  void world.settings.followRecovery();
  await world.clock.advance(STEP_MS);
  assert.equal(world.settings.isOutdated(place), true);
});

test('allow_reconnect = no does not keep the fence from a new first member', async () => {
  for (const endpoints of [CHECKED.endpoints, ['b', 'a'], ['c']]) {
    const world = newSettings(fileWith({ useOtherMembers: false, endpoints }));
    world.checked = CHECKED;
    assert.equal((await world.settings.place()).config.useOtherMembers, endpoints !== CHECKED.endpoints);
  }
});

test('without news of a recovery, new hosts are followed, and a new name of the lock is not', async () => {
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
