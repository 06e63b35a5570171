// test/systemd/cold-start.test.ts asks the real systemd.
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { test } from 'node:test';
import { inspectService } from '../../../src/inspect/ctdb-service.ts';

const CONF = import.meta.filename;
const WRITTEN_AGO_MS = 1_000;
const clock = { wallNow: () => statSync(CONF).mtimeMs + WRITTEN_AGO_MS };

// As seen from the writing of ctdb.conf. `since` lies ahead, so that no stall of this process makes it older than the file.
const MOMENTS_US = {
  never: () => 0,
  before: () => 1,
  since: () => process.hrtime.bigint() / 1_000n + 60_000_000n,
};

/** Answers `systemctl show` for the units that it is asked about. */
const systemctl = (units) => async (_, args) => {
  const shown = args
    .filter((name) => name in units)
    .map((name) => units[name])
    .map(
      ([state, started]) =>
        `UnitFileState=${state}\nInactiveExitTimestampMonotonic=${MOMENTS_US[started]()}\n`,
    );
  return { kind: 'exited', code: 0, stdout: shown.join('\n'), stderr: '' };
};

for (const [name, state, started, booted, isTried] of [
  ['nothing has happened since', 'enabled', 'never', 'before', false],
  ['its last start was before', 'enabled', 'before', 'before', false],
  ['it has been started since', 'disabled', 'since', 'before', true],
  ['it is enabled, and a boot since has not started it', 'enabled', 'never', 'since', true],
  ['it is disabled, and the node has booted since', 'disabled', 'never', 'since', false],
])
  test(`CTDB has ${isTried ? '' : 'not '}been tried with a new ctdb.conf if ${name}`, async () => {
    const run = systemctl({ 'ctdb.service': [state, started], 'basic.target': ['static', booted] });
    const { isWanted, untriedForMs } = await inspectService(CONF, { run, clock });
    assert.equal(isWanted, state === 'enabled');
    assert.equal(Math.round(untriedForMs), isTried ? Infinity : WRITTEN_AGO_MS);
  });
