// Samba's smbd on the nodes, and its clients, while the lock and the nodes come and go.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventNamed } from './support/events.ts';
import { Scene } from './support/scene.ts';

// A client of Windows gives a request up after this time. One that waits so much longer than the fault lasts, hangs.
const CLIENT_TIMEOUT_S = 60;

const EVENTS = [
  'member dies',
  'etcd is silent',
  'etcd dies',
  'etcd is upgraded',
  'helper gets SIGKILL',
  'leader dies',
  'leader is paused',
  'other dies',
  'leader dies while etcd is silent',
  'leader is cut off',
  'helper is upgraded',
];

void describe('clients of smbd', () => {
  let scene;

  before(async () => {
    scene = await Scene.make({ files: true });
  });

  after(async () => {
    await scene[Symbol.asyncDispose]();
  });

  for (const event of EVENTS.map(eventNamed)) {
    void it(`find every record that was acknowledged, once and whole: ${event.name}`, async () => {
      const { seen } = await scene.play(event);
      const hung = seen.filter(({ isHit, pauseS }) => !isHit && pauseS > event.seconds + CLIENT_TIMEOUT_S);
      assert.deepEqual(hung, []);
      assert.deepEqual(scene.doubleClaims(), []);
    });
  }
});
