import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noAnswerOf } from '../../../../src/ctdb/tool/daemon.ts';

const failing = (stderr) => ({ kind: 'exited', code: 1, stdout: '', stderr });
const connecting = (errno) =>
  failing(`connect() failed, errno=${errno}\nFailed to connect to CTDB daemon (/run/ctdb/ctdbd.socket)\n`);

for (const [outcome, state, reason = /./] of [
  [connecting(2), 'stopped'],
  [connecting(111), 'stopped'],
  [connecting(13), 'unknown', /root/],
  [connecting(24), 'unknown', /errno=24/],
  [
    failing('conf: unknown option [cluster] -> "x"\nFailed to load config file\n'),
    'unknown',
    /unknown option/,
  ],
  [failing(''), 'unknown', /exit status 1/],
  [{ kind: 'killed', signal: 'SIGSEGV' }, 'unknown', /SIGSEGV/],
  [{ kind: 'timeout' }, 'hung'],
  [{ kind: 'missing' }, 'missing'],
])
  test(`ctdbd is ${state} after ${JSON.stringify(outcome)}`, () => {
    assert.equal(noAnswerOf(outcome).state, state);
    assert.match(noAnswerOf(outcome).reason, reason);
  });
