// From what `gluster` prints to the findings of `check`. test/systemd has real bricks.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partsOf } from '../../../../src/base/diagnostic.ts';
import { runChecks } from '../../../../src/commands/check/checklist.ts';
import { brickTimeoutsFor } from '../../../../src/commands/check/checks/bricks.ts';
import { DEFAULT_TUNABLES } from '../../../../src/ctdb/tool/tunables.ts';
import { brickWaitMs, inspectBricks } from '../../../../src/inspect/storage/bricks.ts';
import { healthyFacts } from '../../../support/facts.ts';
import { pageBlock, PAGES } from '../../../support/page-blocks.ts';

const [TIMEOUT, IDLE, INTERVAL] = ['tcp-user-timeout', 'keepalive-time', 'keepalive-interval'].map(
  (one) => `server.${one}`,
);
const UPCALLS = 'features.cache-invalidation';
const PING = 'network.ping-timeout';
// As GlusterFS 10.3 and 11.1 print them.
const DEFAULTS = {
  [PING]: '42 (DEFAULT)',
  'client.tcp-user-timeout': 0,
  'transport.keepalive': 1,
  [TIMEOUT]: '42 (DEFAULT)',
  [IDLE]: 20,
  [INTERVAL]: 2,
  [UPCALLS]: 'off (DEFAULT)',
};
const FAST = { KeepaliveInterval: 1, KeepaliveLimit: 6 };
const [WARNING, NOTE] = ['warning samba-gluster-timeout', 'note samba-unknown'];

const exited = (stdout, code = 0) => ({ kind: 'exited', code, stdout, stderr: '' });
const pool =
  (options, brick = 'fs1:/brick') =>
  async (_, [, verb]) =>
    exited(
      verb === 'info'
        ? `Bricks:\nBrick1: ${brick}\nBrick2: fs2:/brick (arbiter)\n`
        : Object.entries({ ...DEFAULTS, ...options })
            .map(([name, value]) => `${name.padEnd(40)} ${value}   \n`)
            .join(''),
    );
const shareOn = (volume, points = ['/srv/files']) => ({
  share: 'data',
  isSynced: true,
  client: { volume, brick: 'fs1:/brick', hasWriteBehind: false, points },
});

async function check({ options, run = pool(options), shares = [shareOn('vol')], tunables, config, ctdb }) {
  const facts = healthyFacts();
  Object.assign(facts.config, config);
  Object.assign(facts.ctdb, { tunables: { ...DEFAULT_TUNABLES, ...tunables }, ...ctdb });
  const found = runChecks({ ...facts, bricks: await inspectBricks(shares, run) }).filter(
    ({ area }) => area === 'samba',
  );
  return {
    verdicts: found.map(({ verdict, id }) => `${verdict} ${id}`).join(', '),
    commands: found.flatMap(({ remedy = [] }) => partsOf(remedy).flatMap(({ paste }) => paste ?? [])),
  };
}

const optionsIn = (text) =>
  Object.fromEntries(
    [...text.matchAll(/volume set vol (\S+) (\S+)/g)].map(([, name, value]) => [name, value]),
  );

for (const [name, wanted, site] of [
  ["Gluster's defaults", WARNING, {}],
  [
    'the same without the fence, and with a lock file',
    WARNING,
    { config: { fence: false }, ctdb: { lockString: { kind: 'file', path: '/lock' } } },
  ],
  [
    'the same, accepted',
    'note samba-gluster-timeout',
    { config: { acceptWarnings: ['samba-gluster-timeout'] } },
  ],
  ['the same under a keepalive of 45 s', '', { tunables: { KeepaliveLimit: 9 } }],
  [
    'that keepalive with a shorter ControlTimeout',
    WARNING,
    { tunables: { KeepaliveLimit: 9, ControlTimeout: 30 } },
  ],
  ['a timeout of 20 s', '', { options: { [TIMEOUT]: 20 } }],
  ['25 s, whose probe is due at 26 s', WARNING, { options: { [TIMEOUT]: 25 } }],
  ['25 s with a probe every second', '', { options: { [TIMEOUT]: 25, [INTERVAL]: 1 } }],
  ['20 s with a late first probe', WARNING, { options: { [TIMEOUT]: 20, [IDLE]: 24 } }],
  ['20 s with a late second probe', WARNING, { options: { [TIMEOUT]: 20, [INTERVAL]: 30 } }],
  ['a timeout of 0', WARNING, { options: { [TIMEOUT]: 0 } }],
  ['20 s with a keepalive-time of 0', WARNING, { options: { [TIMEOUT]: 20, [IDLE]: 0 } }],
  ['20 s with a keepalive-interval of 0', WARNING, { options: { [TIMEOUT]: 20, [INTERVAL]: 0 } }],
  ['20 s without keepalive', WARNING, { options: { [TIMEOUT]: 20, 'transport.keepalive': 'off' } }],
  [
    "the default profile's block in the fast one",
    WARNING,
    { options: optionsIn(pageBlock('sh gluster-settings')), tunables: FAST },
  ],
  [
    'the block with upcalls',
    WARNING,
    { options: { ...optionsIn(pageBlock('sh gluster-settings')), [UPCALLS]: 'on' } },
  ],
  ['12 s with upcalls', '', { options: { [TIMEOUT]: 12, [IDLE]: 1, [INTERVAL]: 1, [UPCALLS]: 'on' } }],
  ['4 s alone in the fast profile', WARNING, { options: { [TIMEOUT]: 4 }, tunables: FAST }],
  ['4 s with a keepalive-time of 2', '', { options: { [TIMEOUT]: 4, [IDLE]: 2 }, tunables: FAST }],

  ['a timeout that is not set', NOTE, { options: { [TIMEOUT]: '(null) (DEFAULT)' } }],
  ['a timeout with a unit', NOTE, { options: { [TIMEOUT]: '1min' } }],
  ['a good volume of the same name in this pool', NOTE, { run: pool({ [TIMEOUT]: 20 }, 'fs1:/brick2') }],
  ['a bad one', NOTE, { run: pool({}, 'old-fs1:/brick') }],
  ['no gluster', NOTE, { run: async () => ({ kind: 'missing' }) }],
  ['a gluster that fails', NOTE, { run: async () => exited('Connection failed', 1) }],
  ['a gluster that prints nothing', NOTE, { run: async () => exited('') }],
  ['a mount that does not answer', NOTE, { shares: [{ share: 'data', client: 'silent' }], run: assert.fail }],
  ['a share that may lie on late bricks', NOTE, { shares: [{ ...shareOn('vol'), doubt: 'a variable' }] }],
  [
    'one that may lie on good ones',
    '',
    { shares: [{ ...shareOn('vol'), doubt: 'a variable' }], options: { [TIMEOUT]: 20 } },
  ],
  ['no share on GlusterFS', '', { shares: [], run: assert.fail }],
])
  test(`${name} gives ${wanted || 'nothing'}`, async () => {
    const { verdicts, commands } = await check(site);
    assert.equal(verdicts, wanted);
    if (wanted === NOTE) assert.match(commands.join(), /^gluster volume get (vol|VOLUME) /);
    if (wanted !== WARNING) return;
    const options = { ...site.options, ...optionsIn(commands.join('\n')) };
    assert.equal((await check({ ...site, options })).verdicts, '', 'the remedy ends the warning');
  });

test("the remedy for Gluster's defaults is the manual's block, and its line that mounts again", async () => {
  const lines = `${pageBlock('sh gluster-settings')}${pageBlock('sh gluster-remount')}`.trim().split('\n');
  assert.deepEqual((await check({})).commands, lines.slice(2));
});

test("the remedy for the fast profile is Tuning's block", async () => {
  const { commands } = await check({ options: optionsIn(pageBlock('sh gluster-settings')), tunables: FAST });
  assert.deepEqual(commands.slice(0, -1), pageBlock('sh gluster-fast').trim().split('\n'));
});

test('the remedy lengthens no timeout', async () => {
  const { commands } = await check({ options: { [TIMEOUT]: 10, [IDLE]: 60, [PING]: 5 } });
  assert.deepEqual(optionsIn(commands.join('\n')), { [IDLE]: '1', [INTERVAL]: '1' });
});

test('the remedy names each volume and mount once, and does not restart a mount that has bind mounts', async () => {
  const shares = [shareOn('one', ['/srv/my files']), shareOn('one', ['/srv/my files']), shareOn('two')];
  const { commands } = await check({ shares });
  assert.equal(commands.length, 9);
  assert.match(commands.at(-1), /restart '\/srv\/my files' \/srv\/files &&/);
  const bound = await check({ shares: [shareOn('one', ['/srv/files', '/srv/part'])] });
  assert.doesNotMatch(bound.commands.join(), /restart/);
});

test("under Pacemaker, the remedy does not use CTDB's unit", async () => {
  const { commands } = await check({
    ctdb: { conf: { ...healthyFacts().ctdb.conf, text: '# CTDB-RA: Auto-generated\n' } },
  });
  assert.deepEqual(commands, pageBlock('sh gluster-settings').trim().split('\n').slice(2));
});

test('the remedy turns write-behind off before it shortens a timeout, unless smbd syncs each write', async () => {
  const firstFor = async (isSynced) => {
    const share = shareOn('vol');
    const { commands } = await check({
      shares: [{ ...share, isSynced, client: { ...share.client, hasWriteBehind: true } }],
    });
    return optionsIn(commands[0]);
  };
  assert.deepEqual(await firstFor(false), { 'performance.write-behind': 'off' });
  assert.deepEqual(await firstFor(true), { [TIMEOUT]: '20' });
});

test('gluster is asked once for a volume, and for no other once it has hung', async () => {
  const volumesAsked = async (answer) => {
    const asked = [];
    const run = (name, args) => (asked.push(args[2]), answer(name, args));
    const { verdicts } = await check({ shares: ['a', 'a', 'b'].map((one) => shareOn(one)), run });
    return [asked.join(''), verdicts];
  };
  assert.deepEqual(await volumesAsked(pool()), ['aabb', WARNING]);
  assert.deepEqual(await volumesAsked(async () => ({ kind: 'timeout' })), ['aa', NOTE]);
});

test('with the values for any give-up time from 5 s on, the bricks are at least 1 s ahead', () => {
  for (let limitMs = 5_000; limitMs <= 120_000; limitMs += 100)
    for (const hasUpcalls of [false, true]) {
      const bricks = { timeouts: brickTimeoutsFor(limitMs, hasUpcalls), hasKeepalive: true, hasUpcalls };
      assert.ok(brickWaitMs(bricks) <= limitMs - 1_000, `${limitMs} ms`);
    }
});

test("Tuning's table has the values for the keepalive of each profile", () => {
  const rowOf = (name) =>
    PAGES.get('tuning.md')
      .split('\n')
      .find((line) => line.includes(`| ${name} |`))
      .match(/(?<=\| )\d+/g)
      .map(Number);
  const limitsS = rowOf('`KeepaliveInterval`').map(
    (intervalS, nth) => intervalS * rowOf('`KeepaliveLimit`')[nth],
  );
  assert.deepEqual(rowOf('*CTDB gives a node up after*'), limitsS);
  assert.deepEqual(
    rowOf(`the same with \`${UPCALLS}\``),
    limitsS.map((limitS) => brickTimeoutsFor(limitS * 1_000, true)[TIMEOUT]),
  );
  const block = optionsIn(pageBlock('sh gluster-settings'));
  for (const [nth, limitS] of limitsS.entries())
    assert.deepEqual(brickTimeoutsFor(limitS * 1_000), {
      [TIMEOUT]: rowOf(`\`${TIMEOUT}\``)[nth],
      [IDLE]: Number(block[IDLE]),
      [INTERVAL]: Number(block[INTERVAL]),
      [PING]: rowOf(`\`${PING}\``)[nth],
    });
});
