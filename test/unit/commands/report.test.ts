import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { paste } from '../../../src/base/diagnostic.ts';
import { runChecks } from '../../../src/commands/check/checklist.ts';
import { pluginResult } from '../../../src/commands/check/plugin.ts';
import { problem } from '../../../src/commands/check/finding.ts';
import { findingLines, reportBrief, reportJson, reportText } from '../../../src/commands/check/report.ts';
import { fillLines } from '../../../src/cli/output.ts';
import { healthyFacts } from '../../support/facts.ts';

const REFUSED = problem(
  'net-refused',
  'connection refused',
  ['start it, or run', paste('ss -l')],
  'etcd1:2379',
);

/** What `check` writes about one problem to a terminal of this width, or to a pipe. */
const written = (columns, hasColor = false) =>
  findingLines([REFUSED], { isTerminal: columns !== undefined, hasColor, columns });

void describe('a finding of check', () => {
  test('has its remedy below its cause on a terminal, and both below the subject on a narrow one', () => {
    const below = (indent) => `${' '.repeat(indent)}fix: start it, or run\n${' '.repeat(indent)}  ss -l\n`;
    assert.equal(
      written(72),
      `problem  net         etcd1:2379  connection refused [net-refused]\n${below(33)}`,
    );
    assert.equal(
      written(50),
      `problem  net         etcd1:2379\n  connection refused [net-refused]\n${below(2)}`,
    );
  });

  test('is one line for a pipe', () =>
    assert.equal(
      written(),
      'problem  net         etcd1:2379  connection refused; start it, or run ss -l [net-refused]\n',
    ));

  test('has its identifier dim, wherever the line is broken', () => {
    for (let columns = 33; columns < 110; columns += 1)
      assert.ok(written(columns, true).includes('\u001b[2m[net-refused]\u001b[22m\n'));
  });
});

test('a word that is longer than a line is not broken', () => {
  assert.deepEqual(fillLines(['a', 'longword', 'b'], 3), ['a', 'longword', 'b']);
  assert.deepEqual(fillLines([], 3), []);
});

const plugin = (facts, isComplete = true) =>
  pluginResult(facts, runChecks(facts), { isComplete, timeoutMs: 10_000, tookMs: 1 });

test("Debian 12's etcd takes one line, has its details under -v, and can be accepted", () => {
  const facts = healthyFacts();
  for (const probe of facts.probes) Object.assign(probe, { version: '3.4.23', token: undefined });
  facts.config.login = undefined;
  const lines = (isVerbose) => reportText(runChecks(facts), isVerbose, {}).match(/^\w+ +version .*/gm);
  assert.match(lines(false).join('\n'), /^warning .* 3\.4\.42 .*\[version-bug]$/);
  assert.match(lines(true).join('\n'), /^note .*#15247/m);
  assert.equal(plugin(facts).status, 1);
  facts.config.acceptWarnings = ['version-bug'];
  assert.match(lines(false).join('\n'), /^note .*$/);
  assert.equal(plugin(facts).status, 0);
});

test('--brief has what needs action, and one line with what the nodes must agree on', () => {
  const brief = (facts, out = {}) => reportBrief(runChecks(facts), facts, '1.2.3', out);
  const facts = healthyFacts();
  assert.match(brief(facts), /^All is well.* \/_locks\/_ctdb\/FILES,.* abc,.* 1\.2\.3\n$/);
  facts.config.watchdog = false;
  assert.match(brief(facts), /^warning .*\[times-watchdog]\n.*1 warning.* abc,.*\n$/);
  assert.doesNotMatch(brief(facts, { isTerminal: true, columns: 40 }), /.{41}/);
  assert.match(brief({ configFailure: { id: 'conf-key', message: '' } }), /\nNot ready.*unknown.*unknown/);
});

test('JSON has the cluster ID in hex, and keeps message and remedy apart whatever they contain', () => {
  const json = JSON.parse(
    reportJson([problem('conf-refused', 'is "x; y"', ['a;', paste('b')])], healthyFacts(), '1'),
  );
  assert.deepEqual(
    [json.cluster_id_hex, json.results[0].text, json.results[0].remedy],
    ['abc', 'is "x; y"', 'a; b'],
  );
});

test('a plugin warns of a holder that has stopped renewing, and after its timeout knows only problems', () => {
  const facts = healthyFacts();
  facts.view.contenders[0].lease.remainingMs = 3_000;
  assert.match(plugin(facts).line, /^CTDB LOCK WARNING - .*\[holder-stalled] \| /);
  assert.equal(plugin(facts, false).status, 3);
  facts.alarms = [{ memberId: '1', alarm: 'NOSPACE' }];
  assert.equal(plugin(facts, false).status, 2);
});

test('a plugin names the fence, and is unknown while that is all it could not find out', () => {
  const facts = healthyFacts();
  facts.ctdb.fence = { state: 'running', pid: 77 };
  assert.match(plugin(facts).line, /^CTDB LOCK OK - .*fence runs as pid 77/);
  facts.ctdb.fence = { state: 'absent', reason: '' };
  assert.match(plugin(facts).line, /^CTDB LOCK WARNING - .*\[fence-absent]/);
  facts.ctdb.fence = { state: 'unknown', reason: '' };
  assert.match(plugin(facts).line, /^CTDB LOCK UNKNOWN - .*\[fence-unknown]/);
  facts.alarms = [{ memberId: '1', alarm: 'NOSPACE' }];
  assert.equal(plugin(facts).status, 2);
});

test('after a warning, the last line does not say that the lock works', () => {
  const facts = healthyFacts();
  facts.ctdb.daemon = { state: 'hung' };
  assert.match(reportText(runChecks(facts), false, {}), /\nNeeds attention: 1 warning\n$/);
});

test('what could not be found out does not take the room of a warning in the line of a plugin', () => {
  const warning = (id) => ({ verdict: 'warning', id, endpoint: '', message: 'long '.repeat(80) });
  const run = { isComplete: true, timeoutMs: 10_000, tookMs: 1 };
  const shown = (...ids) => pluginResult(healthyFacts(), ids.map(warning), run).line.match(/\[[\w-]+]/g);
  assert.deepEqual(shown('ctdb-unknown', 'fence-unknown', 'ctdb-no-bans'), ['[ctdb-no-bans]']);
  assert.deepEqual(shown('ctdb-identity', 'ctdb-unknown'), ['[ctdb-unknown]']);
  // Nor does what the event script only logs, and every node has during an upgrade.
  assert.deepEqual(shown('joined-outdated', 'joined-at-risk', 'ctdb-timeout'), ['[ctdb-timeout]']);
  assert.deepEqual(shown('ctdb-unknown', 'joined-at-risk'), ['[joined-at-risk]']);
});
