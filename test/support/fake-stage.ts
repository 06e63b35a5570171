import { formatHolder } from '../../src/lock/holder-record.ts';
import { takeAndHold } from '../../src/lock/lifecycle.ts';
import { SILENT_LOG } from '../../src/base/log.ts';
import { Members } from '../../src/cluster/members.ts';
import { makeAnswerPipe } from '../../src/lock/answer-pipe.ts';
import { timingOf } from '../../src/config/timing.ts';
import assert from 'node:assert/strict';
import { FakeClock, settle } from './fake-clock.ts';
import { FakeMember, KindEtcd } from './fake-member.ts';

export const DIRECTORY = '/_locks/_ctdb/NAME/';
export const LEASE = '26';

/** The value of a key as a helper of process `process` writes it. */
export function holderValue(process, timing, via = 'etcd0:2379') {
  return formatHolder({
    node: 'fs1',
    host: 'fs1',
    pnn: 1,
    process,
    since: '2026-01-02T03:04:05.000Z',
    version: '1.0.0',
    ttlMs: timing.ttlMs,
    refreshMs: timing.refreshMs,
    via,
  });
}

/** Everything that `takeAndHold` needs, in the hands of a test. */
export class FakeStage {
  clock = new FakeClock();
  /** What was written to stdout, and when it was closed, in order: `0`, `closed`. */
  stdout = [];
  /** What was told to the watchdog: instants, `release`. */
  fed = [];
  errors = [];
  errorIds = [];
  warnings = [];
  warningIds = [];
  termination = new AbortController();
  parentPid = 4711;
  isDead = false;
  exitStatus;
  /** Called before a byte is written. */
  onWrite = () => undefined;
  /** Optional tools of `takeAndHold`. */
  hooks = {};
  self = { bootId: 'boot', namespaces: '1/2', pid: 815, startTicks: 99 };

  constructor(members = 3, ttlMs = 9_000, refreshMs = 2_000) {
    this.timing = timingOf({ ttlMs, refreshMs, readTimeoutMs: undefined });
    this.fakes = Array.from({ length: members }, (_, index) => new FakeMember(`etcd${index}:2379`));
    this.members = new Members(this.fakes, this.clock, this.timing);
  }

  get fake() {
    const [first] = this.fakes;
    return first;
  }

  get allCalls() {
    return this.fakes.flatMap(({ calls }) => calls);
  }

  watchdog = { feed: (untilMs) => this.fed.push(untilMs), release: () => this.fed.push('release') };

  log = {
    ...SILENT_LOG,
    error: (id, message) => this.errorIds.push(id) && this.errors.push(message),
    warning: (id, message) => this.warningIds.push(id) && this.warnings.push(message),
    detail: (_, message) => {
      if (typeof message === 'function') message();
    },
    trace: (_, message) => {
      if (typeof message === 'function') message();
    },
  };

  get host() {
    return {
      self: this.self,
      hostName: 'fs1',
      parentPid: () => this.parentPid,
      readsAnswer: () => false,
      isDead: () => this.isDead,
      isEnding: () => false,
    };
  }

  tools() {
    const { clock, timing, members, log, host, watchdog } = this;
    return {
      members,
      clock,
      timing,
      host,
      log,
      watchdog,
      answerPipe: makeAnswerPipe(
        (byte) => {
          this.onWrite();
          this.stdout.push(byte);
        },
        () => this.stdout.push('closed'),
      ),
      terminated: this.termination.signal,
      newLeaseId: () => LEASE,
      holderValue: (endpoint) => holderValue(this.self, timing, endpoint),
      ...this.hooks,
    };
  }

  /** Lives as the shipped program does; the test turns the clock. */
  takeAndHold(directory = Promise.resolve(DIRECTORY)) {
    void takeAndHold({ directory, startedAtMs: this.clock.now() }, this.tools()).then(
      (status) => (this.exitStatus = status),
    );
  }

  /** Lets every member be served by the same etcd. */
  serveAll(serve) {
    for (const fake of this.fakes) fake.onCall = serve;
  }
}

/** A stage with one member, and an etcd that may answer for it. */
export const newStage = () => ({ stage: new FakeStage(1), etcd: new KindEtcd() });

/** A stage on which the lock has just been taken, and the etcd behind its members. */
export async function stageThatHolds(members = 1, ttlMs = 9_000) {
  const stage = new FakeStage(members, ttlMs);
  const etcd = new KindEtcd();
  stage.serveAll(etcd.serve);
  stage.takeAndHold();
  await settle();
  assert.deepEqual(stage.stdout, ['0']);
  return { stage, etcd };
}
