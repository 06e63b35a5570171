import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { settle } from '../../support/fake-clock.ts';
import { KindEtcd } from '../../support/fake-member.ts';
import { FakeStage, stageThatHolds } from '../../support/fake-stage.ts';

/** Takes the lock. Each endpoint does what `behaviours` says: an etcd, `silent`, a function, or what refuses each call. */
async function take(behaviours, withinMs = 4_000) {
  const stage = new FakeStage(behaviours.length);
  for (const [index, behaviour] of behaviours.entries())
    stage.fakes[index].onCall = (call) => {
      if (behaviour instanceof KindEtcd) behaviour.serve(call);
      else if (behaviour instanceof Function) behaviour(call, stage.clock);
      else if (behaviour !== 'silent') call.refuse(behaviour);
    };
  stage.takeAndHold();
  const tookMs = await stage.clock.advanceUntil(() => stage.stdout.length > 0, withinMs);
  return { stage, byte: stage.stdout[0], tookMs };
}

function etcdWith(members) {
  const etcd = new KindEtcd();
  etcd.members = etcd.members.slice(0, members);
  return etcd;
}

void describe('before the 0, the other endpoints', () => {
  void it('show the same key at once', async () => {
    const etcd = new KindEtcd();
    const { byte, tookMs } = await take([etcd, etcd, etcd]);
    assert.deepEqual([byte, tookMs < 100], ['0', true]);
  });

  void it('of another store refuse the lock', async () => {
    const { byte, stage } = await take([new KindEtcd(), new KindEtcd(), 'silent']);
    assert.equal(byte, '3');
    assert.deepEqual(stage.errorIds, ['etcd-stores']);
    assert.match(stage.errors.join(), /etcd0:2379/);
  });

  void it('of another cluster than the configuration names are not missed', async () => {
    const { byte, stage } = await take([etcdWith(1), 'wrongCluster']);
    assert.equal(byte, '0');
    await stage.clock.advance(20_000);
    assert.deepEqual([stage.stdout, stage.warnings], [['0'], []]);
  });

  void it('that are silent cost a hedge delay where the cluster has as many members', async () => {
    const { byte, tookMs } = await take([new KindEtcd(), 'silent', 'silent']);
    assert.equal(byte, '0');
    assert.ok(tookMs >= 250 && tookMs < 300, `${tookMs} ms`);
  });

  void it('that are silent refuse the lock where the cluster has fewer members', async () => {
    const { byte, stage } = await take([etcdWith(1), 'silent']);
    assert.equal(byte, '3');
    assert.deepEqual(stage.errorIds, ['etcd-stores']);
  });

  void it('that refuse at once are judged when the cluster has said how many members it has', async () => {
    const etcd = new KindEtcd();
    const serve = (call, clock) =>
      clock.at(clock.now() + (call.name === 'listMembers' ? 5 : 0), () => etcd.serve(call));
    assert.equal((await take([serve, 'tls', 'tls'])).byte, '0');
  });

  void it('get the time of the answer, and one of them is enough', async () => {
    const etcd = etcdWith(2);
    const farAway = (call, clock) => {
      const answer = call.answer.bind(call);
      call.answer = (name, found) => answer(name, { ...found, header: { ...found.header, memberId: '2' } });
      clock.at(clock.now() + 300, () => etcd.serve(call));
    };
    const { byte, tookMs } = await take([etcd, farAway, 'silent']); // the third is a member that was removed
    assert.equal(byte, '0');
    assert.ok(tookMs >= 300 && tookMs < 1_000, `${tookMs} ms`);
  });
});

void describe('while the lock is held, the other endpoints', () => {
  void it('end it when one turns out to be another store', async () => {
    const etcd = new KindEtcd();
    const { stage } = await take([etcd, 'silent', etcd]);
    stage.fakes[1].onCall = new KindEtcd().serve;
    await stage.clock.advance(6_000);
    assert.deepEqual(stage.stdout, ['0', 'closed']);
    assert.deepEqual(stage.errorIds, ['etcd-stores']);
  });

  void it('are missed once all are silent, and once again when that is over', async () => {
    const { stage, etcd } = await stageThatHolds(3);
    const others = stage.fakes.slice(1);
    others[0].onCall = (call) => call.refuse('unavailable');
    others[1].onCall = () => undefined;
    await stage.clock.advance(70_000);
    assert.deepEqual(stage.warningIds, ['warn-last-member']);
    assert.match(stage.warnings[0], /etcd0:2379.*etcd2:2379.*etcd1:2379/);
    others[0].onCall = etcd.serve;
    await stage.clock.advance(70_000);
    await settle();
    assert.deepEqual([stage.warnings.length, stage.stdout], [2, ['0']]);
  });

  void it('are asked once a round when they were down from the start', async () => {
    const { stage } = await take([new KindEtcd(), 'unavailable', 'silent']);
    const before = stage.fakes[1].calls.length;
    await stage.clock.advance(60_000);
    assert.ok(stage.fakes[1].calls.length - before < 35);
  });

  void it('are not missed because the end of the holder has canceled the calls to them', async () => {
    const { stage } = await stageThatHolds(3);
    let calls = 0;
    for (const other of stage.fakes.slice(1)) other.onCall = () => void (calls += 1);
    await stage.clock.advanceUntil(() => calls === 6, 60_000);
    stage.termination.abort();
    await stage.clock.advance(3_000);
    assert.deepEqual(stage.warnings, []);
  });
});
