import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LOOK_MS, watchFiles } from '../../../src/etcd/file-watch.ts';
import { readContext } from '../../../src/etcd/tls.ts';
import { Authority, replaceFile } from '../../support/certificates.ts';
import { FakeClock, settle } from '../../support/fake-clock.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { configWith } from '../../support/transport.ts';
import { waitFor } from '../../support/wait.ts';

const isReading = () => process.getActiveResourcesInfo().some((name) => /^(FS|Close)Req/.test(name));

/** A watch of these files, and what it says at each look. */
function watched(settings) {
  const clock = new FakeClock();
  const said = [];
  const stop = watchFiles(configWith(settings), clock, {
    warning: (id, text) => said.push(`${id}: ${text}`),
  });
  const look = async () => {
    await clock.advance(LOOK_MS);
    await waitFor('the look is over', async () => !isReading() && (await settle(), !isReading()), {
      everyMs: 5,
    });
    return said.splice(0);
  };
  return { clock, look, stop };
}

test('a key that does not belong to its certificate is said once, at the second look, and once when it is over', async () => {
  const folder = await temporaryDirectory('file-watch');
  const authority = await Authority.make(folder, 'authority');
  const [pair, other] = [await authority.issue(), await authority.issue()];
  const tls = { caFile: authority.certFile, certFile: join(folder, 'cert'), keyFile: join(folder, 'key') };
  await replaceFile(tls.certFile, pair.certFile);
  await replaceFile(tls.keyFile, pair.keyFile);
  const { clock, look, stop } = watched({ tls });
  assert.deepEqual(await look(), []);
  const context = await readContext(tls);
  assert.equal(await readContext(tls), context);
  // One after the other, and a look between the two.
  await replaceFile(tls.certFile, other.certFile);
  assert.deepEqual(await look(), []);
  await replaceFile(tls.keyFile, other.keyFile);
  assert.deepEqual(await look(), []);
  assert.notEqual(await readContext(tls), context);

  await replaceFile(tls.certFile, pair.certFile);
  assert.deepEqual(await look(), []);
  const [line, ...more] = await look();
  assert.match(line, /^warn-files: .*cannot/);
  assert.deepEqual([more, await look()], [[], []]);
  await replaceFile(tls.keyFile, pair.keyFile);
  assert.match((await look()).join(), /^warn-files: (?!.*cannot)/);
  assert.deepEqual(await look(), []);
  stop();
  assert.equal(clock.pending, 0);
});

test('a password_file that was emptied is said', async () => {
  const passwordFile = join(await temporaryDirectory('file-watch'), 'password');
  writeFileSync(passwordFile, 'secret\n');
  const { look } = watched({ login: { username: 'samba', password: undefined, passwordFile } });
  assert.deepEqual(await look(), []);
  writeFileSync(passwordFile, '');
  assert.deepEqual(await look(), []);
  assert.match((await look()).join(), /^warn-files: .*password_file/);
});

test('without files there is nothing to look at', () => assert.equal(watched({}).clock.pending, 0));
