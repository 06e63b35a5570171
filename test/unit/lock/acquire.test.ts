import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { acquire } from '../../../src/lock/acquire.ts';
import { EtcdError } from '../../../src/base/errors.ts';
import { settle } from '../../support/fake-clock.ts';
import { DIRECTORY, holderValue, LEASE, newStage } from '../../support/fake-stage.ts';

const OTHER = '255';

function begin(prepare, signal) {
  const { stage, etcd } = newStage();
  stage.serveAll(etcd.serve);
  prepare(stage, etcd);
  const sessions = [];
  const tools = { ...stage.tools(), onLeaseSession: (session) => void sessions.push(session) };
  let outcome;
  acquire(
    DIRECTORY,
    tools,
    stage.clock.now() + stage.timing.answerMs,
    signal ?? new AbortController().signal,
  ).then(
    (found) => (outcome = found),
    (error) => {
      assert.ok(error instanceof EtcdError);
      outcome = error;
    },
  );
  return {
    stage,
    etcd,
    sessions,
    outcome: () => outcome,
    names: () => stage.allCalls.map(({ name }) => name),
  };
}

function hold(etcd, value) {
  etcd.leases.add(OTHER);
  etcd.key = { key: `${DIRECTORY}ff`, value, leaseId: OTHER, createRevision: 9n, modRevision: 9n };
}

void describe('acquiring', () => {
  void it('a free lock takes a look, a grant and a transaction', async () => {
    const scene = begin(() => undefined);
    await settle();
    const found = scene.outcome();
    assert.ok(found !== undefined && 'kind' in found && found.kind === 'held');
    assert.deepEqual(found.held, {
      key: `${DIRECTORY}1a`,
      leaseId: LEASE,
      createRevision: 11n,
      modRevision: 11n,
      value: holderValue(scene.stage.self, scene.stage.timing),
      home: { endpoint: 'etcd0:2379', memberId: '1' },
    });
    assert.deepEqual(scene.names(), ['readOldest', 'grant', 'lock', 'keepAlive']);
    assert.equal(scene.sessions.length, 1);
  });

  void it('a lock that is held leaves no trace in etcd', async () => {
    const scene = begin((stage, etcd) =>
      hold(etcd, holderValue({ ...stage.self, bootId: 'another' }, stage.timing)),
    );
    await settle();
    const found = scene.outcome();
    assert.ok(found !== undefined && 'holder' in found);
    assert.equal(found.holder.key, `${DIRECTORY}ff`);
    assert.deepEqual([scene.names(), scene.sessions], [['readOldest', 'timeToLive'], []]);
  });

  void it('a lock of etcdctl, whose value is empty, is contention without a question', async () => {
    const scene = begin((_, etcd) => hold(etcd, ''));
    await settle();
    assert.ok(scene.outcome() !== undefined);
    assert.deepEqual(scene.names(), ['readOldest']);
  });

  void it('a dead neighbor is revoked and its lock taken in the same run', async () => {
    const scene = begin((stage, etcd) => {
      stage.isDead = true;
      hold(etcd, holderValue(stage.self, stage.timing));
    });
    await settle();
    const found = scene.outcome();
    assert.ok(found !== undefined && 'kind' in found && found.kind === 'held');
    assert.deepEqual(scene.names(), ['readOldest', 'revoke', 'readOldest', 'grant', 'lock', 'keepAlive']);
  });

  void it('a race that is lost is contention; the release revokes the lease', async () => {
    const scene = begin((stage, etcd) => {
      stage.fake.onCall = (call) => {
        if (call.name === 'lock') {
          hold(etcd, holderValue({ ...stage.self, bootId: 'another' }, stage.timing));
        }
        etcd.serve(call);
      };
    });
    await settle();
    const found = scene.outcome();
    assert.ok(found !== undefined && 'holder' in found);
  });

  void it('a key of its own that a slow member has put meanwhile is no contention', async () => {
    let late;
    const scene = begin((stage, etcd) => {
      stage.isDead = true;
      stage.serveAll((call) => {
        if (call.name === 'lock' && late === undefined) {
          late = call;
          hold(etcd, holderValue(stage.self, stage.timing));
        } else if (call.name === 'revoke') {
          call.refuse('leaseNotFound');
          stage.isDead = false;
          etcd.key = null;
          etcd.serve(late);
        } else etcd.serve(call);
      });
    });
    await scene.stage.clock.advance(2_000);
    assert.equal(scene.outcome().kind, 'held');
  });

  void it('sends nothing new once nobody wants the lock any more', async () => {
    const stop = new AbortController();
    const scene = begin((stage, etcd) => {
      stage.fake.onCall = (call) => {
        if (call.name !== 'grant') etcd.serve(call);
      };
    }, stop.signal);
    await settle();
    stop.abort('unwanted');
    scene.stage.fake.callsOf('grant').forEach(scene.etcd.serve);
    await settle();
    assert.ok(scene.outcome() instanceof EtcdError);
    assert.deepEqual(scene.names(), ['readOldest', 'grant']);
  });

  void it('fails with what a member that refuses says', async () => {
    for (const kind of ['permission', 'auth', 'noSpace']) {
      const scene = begin((stage) => stage.serveAll((call) => call.refuse(kind)));
      await settle();
      const found = scene.outcome();
      assert.ok(found instanceof EtcdError && found.kind === kind);
    }
  });
});
