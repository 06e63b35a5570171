// A password that is changed under a holder: etcd refuses its token, and a new login with the old password too. The holder
// keeps the lock until its deadline, and longer when the file is corrected before that.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { EtcdCluster } from '../support/etcd-cluster.ts';
import { LATEST_RELEASE } from '../support/etcd-programs.ts';
import { HelperBase } from '../support/helper-base.ts';
import { addLogins, counterOf, renewedOnce, ROOT, setPassword } from '../support/live-cluster.ts';
import { monotonicMs } from '../support/mutex-parent.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { assertWithin } from '../support/real-time.ts';
import { waitFor } from '../support/wait.ts';

const DIRECTORY = '/_locks/_ctdb/PASSWORD/';
const TTL_MS = 9_000;
// docs/design/proofs.md: a sixth of the lease is the margin, and a renewal is sent every 2 s.
const WINDOW_MS = TTL_MS - TTL_MS / 6;
const REFRESH_MS = 2_000;

void describe('a password that is changed under a holder', () => {
  const cluster = EtcdCluster.forSuite({ release: LATEST_RELEASE });
  let passwordFile;
  before(async () => {
    passwordFile = join(await temporaryDirectory('password'), 'password');
    await addLogins(cluster, { password: 'old' });
  });

  const refusals = () =>
    counterOf(cluster, 'grpc_server_handled_total', 'grpc_code="InvalidArgument",grpc_method="Authenticate"');

  async function hold(base) {
    await setPassword(cluster, 'samba', 'old', ROOT);
    await writeFile(passwordFile, 'old\n', { mode: 0o600 });
    const helper = await base.hold();
    await renewedOnce(cluster, helper);
    return helper;
  }

  const settings = () => ({
    hosts: cluster.hosts,
    netbios_name: 'PASSWORD',
    username: 'samba',
    password_file: passwordFile,
  });

  test('costs nothing when password_file follows before the deadline', async () => {
    await using base = await HelperBase.make({ ...settings(), lock_ttl: 60 });
    const helper = await hold(base);
    const [key] = await cluster.keys(DIRECTORY, ROOT);
    const before = await refusals();
    await setPassword(cluster, 'samba', 'new', ROOT);
    await waitFor('a new login is refused, twice', async () => (await refusals()) >= before + 2);
    await writeFile(passwordFile, 'new\n');
    await renewedOnce(cluster, helper);
    const [now] = await cluster.keys(DIRECTORY, ROOT);
    assert.ok(key !== undefined);
    assert.deepEqual([now?.leaseHex, now?.createRevision], [key.leaseHex, key.createRevision]);
    await helper.release();
    assert.deepEqual([helper.bytes, helper.stderr], ['0', '']);
  });

  test('costs the lock at the deadline and not before, with logins tried at a moderate pace [real time]', async (t) => {
    await using base = await HelperBase.make(settings());
    const helper = await hold(base);
    const before = await refusals();
    const changedAtMs = monotonicMs();
    await setPassword(cluster, 'samba', 'new', ROOT);
    const doneAtMs = monotonicMs();
    const lostAtMs = await helper.endOfFile(15_000);
    await helper.exited();
    // The last renewal was sent at most one refresh before the change, and at the latest while it was made.
    const keptMs = lostAtMs - changedAtMs;
    assert.ok(keptMs >= WINDOW_MS - REFRESH_MS, `${keptMs} ms after`);
    assertWithin(TTL_MS, lostAtMs - doneAtMs);
    assert.equal(helper.stderrLines.length, 1, helper.stderr);
    assert.match(helper.stderr, /^.*password.* \[lost-deadline\]/);
    assert.doesNotMatch(helper.stderr, /\b(old|new)\b/);
    const tried = (await refusals()) - before;
    t.diagnostic(`lost ${Math.round(keptMs)} ms after the change, ${tried} logins tried`);
    assert.ok(tried >= 3 && tried <= 30, `${tried} logins`);
  });
});
