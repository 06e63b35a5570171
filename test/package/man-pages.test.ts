import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { manPage, PAGES } from '../../packaging/release/man-pages.ts';
import { COMMAND_NAMES, COMMANDS, optionsOf } from '../../src/cli/table.ts';
import { DESCRIBED_KEYS, SETTABLE_OPTIONS } from '../../packaging/release/key-texts.ts';
import { EXIT } from '../../src/lock/lifecycle.ts';
import { ANSWER } from '../../src/lock/answer-pipe.ts';
import { run, runChecked, temporaryDirectory } from '../support/processes.ts';
import { CHECKOUT } from './root.ts';

// The pages of ctdb and of Samba are not installed where the tests run.
const FOREIGN_PAGE =
  /STYLE: referenced manual not found: Xr (ctdb|ctdbd|ctdb\.conf|ctdb-script\.options|testparm) \d/;

let directory = '';
/** The pages as a reader sees them, in one line each. */
const shown = new Map();

/** mandoc makes bold letters as terminals of paper did: letter, backspace, letter. */
function withoutOverstrikes(text) {
  const parts = text.split('\b');
  return parts.map((part, at) => (at === parts.length - 1 ? part : part.slice(0, -1))).join('');
}

before(async () => {
  directory = await temporaryDirectory('man');
  for (const page of PAGES) {
    const file = join(directory, page);
    writeFileSync(file, manPage(page, 1_700_000_000));
    const text = await runChecked('mandoc', ['-T', 'utf8', '-O', 'width=500', file]);
    shown.set(page, withoutOverstrikes(text).replaceAll(/\s+/g, ' '));
  }
});

after(() => {
  rmSync(directory, { recursive: true, force: true });
});

const textOf = (page) => shown.get(page) ?? '';

for (const page of PAGES) {
  describe(page, () => {
    test('has nothing that mandoc complains about', async () => {
      const { stdout } = await run('mandoc', ['-T', 'lint', page], { cwd: directory });
      const complaints = stdout.split('\n').filter((line) => line !== '' && !FOREIGN_PAGE.test(line));
      assert.deepEqual(complaints, []);
    });

    test('has nothing that man warns about', async () => {
      const { status, stderr } = await run(
        'man',
        ['--warnings', '--encoding=UTF-8', '--local-file', '-Tutf8', '--ditroff', join(directory, page)],
        { env: { ...process.env, LC_ALL: 'C.UTF-8', MANWIDTH: '80' } },
      );
      assert.equal(stderr, '');
      assert.equal(status, 0);
    });
  });
}

describe('ctdb-etcd(7)', () => {
  test('explains every key with its range, its default and an example', () => {
    const page = textOf('ctdb-etcd.7');
    for (const { name, meaning, want, standard, example, oldName, hasNoEffect } of DESCRIBED_KEYS) {
      assert.ok(page.includes(`${meaning}.`), name);
      if (hasNoEffect) continue;
      assert.ok(page.includes(`Example: ‘${name} = ${example}’.`), name);
      assert.ok(page.includes(`Takes ${want}.`), name);
      if (standard !== undefined) assert.ok(page.includes(`Default: ‘${standard}’.`), name);
      if (oldName !== undefined) assert.ok(page.includes(`Old name: ${oldName}`), name);
    }
    for (const [name, want] of SETTABLE_OPTIONS) assert.ok(page.includes(`${name} Takes ${want}`), name);
  });
});

describe('ctdb-etcd-event(7)', () => {
  const script = readFileSync(join(CHECKOUT, 'packaging/events/46.etcdlock.script'), 'utf8');

  test('explains every option of the script with its default, and no other', () => {
    const page = textOf('ctdb-etcd-event.7');
    const options = [...script.matchAll(/^\t\w+=\$\{(CTDB_ETCD_LOCK_\w+):-(\w+)\}$/gm)];
    assert.equal(options.length, 2);
    for (const [, name = '', standard = ''] of options) {
      const [, text = ''] = new RegExp(`${name}=(.*?Default: \\S+)`).exec(page) ?? [];
      assert.match(text, new RegExp(`Default: ${standard}\\.$`), name);
    }
    const named = new Set([...page.matchAll(/CTDB_ETCD_LOCK_\w+/g)].map(([name]) => name));
    assert.deepEqual([...named].sort(), options.map(([, name]) => name).sort());
  });

  test('explains what the script says besides the check', () => {
    const page = textOf('ctdb-etcd-event.7');
    const lines = [...script.matchAll(/(?:echo|tell) "(CTDB LOCK (?:UNKNOWN|CRITICAL) - [^";]+)/g)];
    assert.equal(lines.length, 4);
    for (const [, line = ''] of lines) {
      const text = line
        .replace('$dir', '/var/lib/ctdb/scripts/service/etcdlock')
        .replace(/\$(pid|program)/, '...');
      assert.ok(page.includes(text), text);
    }
  });
});

describe('ctdb_etcd_lock(8)', () => {
  test('explains every command, its exit statuses, and every option', () => {
    const has = (text) => assert.ok(textOf('ctdb_etcd_lock.8').includes(text.replace(/\s+/g, ' ')), text);
    for (const { description, exitStatus } of Object.values(COMMANDS)) [description, exitStatus].forEach(has);
    for (const command of [undefined, ...COMMAND_NAMES])
      for (const [name, { help }] of Object.entries(optionsOf(command)))
        [`--${name}`, help.slice(1)].forEach(has);
  });

  test('lists every answer byte and every exit status, and no other', () => {
    const page = textOf('ctdb_etcd_lock.8');
    const section = (from, to) => page.slice(page.indexOf(from), page.indexOf(to));
    const items = (text) => [...text.matchAll(/(?<=[a-z.:] )(\d) (?=[A-Z])/g)].map((found) => found[1] ?? '');
    assert.deepEqual(items(section('ANSWER BYTES', 'ENVIRONMENT')), Object.values(ANSWER));
    assert.deepEqual(items(section('EXIT STATUS', 'SIGNALS')), Object.values(EXIT).map(String));
  });
});
