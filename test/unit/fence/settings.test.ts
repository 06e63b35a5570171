import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigError } from '../../../src/base/errors.ts';
import { ConfigFile } from '../../../src/config/file.ts';
import { makeConfig } from '../../../src/config/loader.ts';
import { LONGEST_HANG_MS, Settings } from '../../../src/fence/settings.ts';
import { STEP_MS } from '../../../src/fence/timing.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const never = () => new Promise(() => undefined);

function newSettings(config) {
  const world = { clock: new FakeClock(), failures: [], config, load: async () => world.config };
  world.findEndpoints = async (found) => found;
  world.settings = new Settings({
    clock: world.clock,
    load: (onParsed) => world.load(onParsed),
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
  const world = newSettings({ file: 'etcd', name: 'A', endpoints: ['old'] });
  await world.settings.place();
  world.config = { file: 'etcd', name: 'B', endpoints: ['new'] };
  assert.deepEqual(await world.settings.place(), { directory: 'A', config: world.config });
});

for (const part of ['load', 'findEndpoints'])
  test(`when ${part} hangs, the last configuration is used after one step`, async () => {
    const world = newSettings(fileWith({ fence: false }));
    const before = await world.settings.place();
    world[part] = never;
    const answers = Promise.all([world.settings.place(), world.settings.isEnabled()]);
    await world.clock.advance(STEP_MS);
    assert.deepEqual(await answers, [before, false]);
  });

/** A load that fails with `id`, or without one never ends. With `parsed`, the cause is a file that the configuration names. */
const failing = (id, parsed) => (onParsed) => {
  if (parsed) onParsed(parsed);
  return id ? Promise.reject(new ConfigError(id, 'it fails')) : never();
};

for (const [what, isEnabled, ...loads] of [
  ['is gone', true, async () => fileWith({ file: undefined, fence: true, endpoints: ['default'] })],
  ['has a mistake', true, failing('conf-refused')],
  ['has a mistake, and then hangs', true, failing('conf-refused'), failing('conf-hung')],
  ['names a certificate that is gone', true, failing('conf-file', { fence: false })],
  ['says yes, while a certificate is late', true, failing(undefined, { fence: true })],
  ['says yes, while a certificate hangs', true, failing('conf-hung', { fence: true })],
  ['hangs', false, failing('conf-hung')],
  ['still says so, while a certificate hangs', false, failing('conf-hung', { fence: false })],
  ['says so again after a mistake', false, failing('conf-refused'), async () => fileWith({ fence: false })],
])
  test(`fence = no ${isEnabled ? 'ends' : 'counts'} when the file ${what}, and the way to etcd stays`, async () => {
    const world = newSettings(fileWith({ fence: false }));
    const place = await world.settings.place();
    let answer;
    for (world.load of loads) {
      answer = world.settings.isEnabled();
      await world.clock.advance(STEP_MS);
    }
    assert.deepEqual([await answer, world.settings.isOutdated(place)], [isEnabled, false]);
  });

for (const [what, id] of [
  ['is late', undefined],
  ['hangs', 'conf-hung'],
])
  test(`a new fence = no does not count while a certificate ${what}`, async () => {
    const world = newSettings(fileWith({ fence: true }));
    await world.settings.place();
    world.load = failing(id, { fence: false });
    const answer = world.settings.isEnabled();
    await world.clock.advance(STEP_MS);
    assert.equal(await answer, true);
  });

for (const [what, parsed, ends] of [
  ['the file', undefined, true],
  ['only a certificate', { fence: false }, false],
])
  test(`fence = no ${ends ? 'ends' : 'counts'} when ${what} hangs for long, and each hang has the full time`, async () => {
    const world = newSettings(fileWith({ fence: false }));
    const { load, settings, clock } = world;
    for (const hang of ['first', 'second']) {
      world.load = load;
      const answers = [await settings.isEnabled()];
      world.load = failing('conf-hung', parsed);
      for (const ms of [0, LONGEST_HANG_MS - 1, 1, LONGEST_HANG_MS]) {
        await clock.advance(ms);
        answers.push(await settings.isEnabled());
      }
      assert.deepEqual(answers, [false, false, false, ends, ends], hang);
    }
  });

test('a fence that has never read its file is enabled, and says that it has none', async () => {
  const world = newSettings();
  world.load = () => Promise.reject(new Error('EIO'));
  assert.deepEqual([await world.settings.place(), await world.settings.isEnabled()], [undefined, true]);
  assert.match(world.failures[0], /EIO/);
});

const withPassword = (text) => ({
  ...makeConfig(new ConfigFile('etcd', Buffer.from(`${text}\nusername = u\npassword = p`)), { given: {} }),
  name: 'A',
});
const endpointsAt = (hosts) => withPassword(`hosts = ${hosts}`).endpoints;
const urlOf = ({ secure, host }) => `${secure ? 'https' : 'http'}://${host}`;

// `records` are the present ones of srv_domain. Without them, DNS fails.
for (const [before, now, trusted, records] of [
  ['http://a', 'hosts = a\nprotocol = https', 'https://a'],
  ['http://a', 'hosts = https://b', 'https://b'],
  ['http://a http://b', 'hosts = http://a, https://b', 'http://a https://b'],
  ['http://a', 'srv_domain = d', 'https://a', 'https://a'],
  ['http://a', 'srv_domain = d\nprotocol = https', ''],
  // A typo in hosts must not take the lock from the fence.
  ['https://a', 'hosts = https://typo', 'https://a https://typo'],
  ['http://a', 'hosts = typo', 'http://a http://typo'],
  ['https://a', 'srv_domain = d', 'https://a http://b', 'http://b'],
])
  test(`after a change from ${before} to ${JSON.stringify(now)}, the password goes to ${trusted || 'nobody'}`, async () => {
    const world = newSettings(withPassword(`hosts = ${before}`));
    world.checked = { ...CHECKED, endpoints: endpointsAt(before) };
    await world.settings.place();
    world.config = withPassword(now);
    if (world.config.srvDomain)
      world.findEndpoints = async (file) => ({
        ...file,
        endpoints: endpointsAt(records ?? assert.fail('DNS')),
      });
    const { endpoints } = (await world.settings.place()).config;
    assert.equal(endpoints.flatMap((one) => (one.isAnonymous ? [] : urlOf(one))).join(' '), trusted);
    assert.ok(endpoints.map(urlOf).join(' ').startsWith(before), 'the known members are still called first');
  });

test('a member is verified as the file asks now, also while DNS fails', async () => {
  const world = newSettings(withPassword('hosts = https://a\ninsecure_skip_verify = yes'));
  await world.settings.place();
  world.config = withPassword('srv_domain = d');
  world.findEndpoints = () => Promise.reject(new Error('DNS'));
  assert.equal((await world.settings.place()).config.tls.insecureSkipVerify, false);
});

test('a file that hangs delays a login in plain text by one step, and none by TLS', async () => {
  const endpoints = endpointsAt('http://a, https://b');
  const world = newSettings(fileWith({ endpoints, login: { passwordFile: 'password' } }));
  await world.settings.place();
  world.load = never;
  assert.equal(await world.settings.allowsPassword(endpoints[1]), true);
  const isAllowed = world.settings.allowsPassword(endpoints[0]);
  await world.clock.advance(STEP_MS);
  assert.equal(await isAllowed, true);
});
