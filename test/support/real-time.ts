// test/run.sh has two lanes. A test that a slow machine could fail has "[real time]" in its name, or in that of its suite:
// these run one file at a time, with nothing beside them. All others run several files at a time. There, whatever sets
// a limit in real time is refused however fast the machine is, so a test in the wrong lane fails at its first run.
import assert from 'node:assert/strict';

/** `parallel` or `real-time`, from test/run.sh. The other suites have no lanes. */
export const LANE = process.env['TEST_LANE'];

/** What the helper promises: from its start to its answer, and from SIGTERM to its exit. */
export const ANSWER_MS = 4_000;
export const RELEASE_MS = 2_000;
/** Too short to have waited for one of the helper's timeouts: the shortest is 1.5 s, for an attempt on one member. */
export const AT_ONCE_MS = 1_000;

/** What `check` finds on a machine that is merely busy. */
export const SLOWNESS_IDS = ['connect-slow', 'login-slow', 'renewal-slow'];

/** A holder's log without the line that it writes on such a machine: it has at most 1 s to look for the Python helper. */
export const withoutSlowness = (stderr) => stderr.replace(/^.* \[python-unknown]\n/m, '');

// A wait that is given less than this states a limit. One that is given more only keeps a test from hanging.
const SHORTEST_PATIENCE_MS = 10_000;
const PARALLEL_PATIENCE_MS = 60_000;

/** Fails in the parallel lane. */
export function needRealTime(what) {
  if (LANE === 'parallel')
    throw new Error(`${what} depends on the machine's speed: add "[real time]" to the name of the test`);
}

/**
 * Asserts that something took less than `limitMs`. Either the limit is a deadline of safety, or it is a timer of the helper
 * and the time leaves out the wait for a processor, as `Helper.tookMs` and `Helper.releaseTookMs` do.
 */
export function assertWithin(limitMs, tookMs, facts = '') {
  needRealTime(`A limit of ${limitMs} ms`);
  assert.ok(tookMs < limitMs, `Took ${Math.round(tookMs)} ms, want less than ${limitMs}. ${facts}`);
}

/** How long a wait lasts that is given `withinMs`. */
export function patienceMs(withinMs) {
  if (withinMs < SHORTEST_PATIENCE_MS) needRealTime(`A wait of only ${withinMs} ms`);
  return LANE === 'parallel' ? Math.max(withinMs, PARALLEL_PATIENCE_MS) : withinMs;
}
