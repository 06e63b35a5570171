/** Whether ctdb.conf makes CTDB run this helper, on the inspected lock. */
import { type Advice, type Diagnostic, paste } from '../../../base/diagnostic.ts';
import { nearest } from '../../../base/nearest.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { PROGRAM } from '../../../cli/table.ts';
import type { Identity } from '../../../config/config.ts';
import { LOCK_STRING_CHANGE } from '../../../config/identity.ts';
import { KEYS } from '../../../config/keys.ts';
import { isFromPacemaker } from '../../../ctdb/files/conf.ts';
import { formatLockString } from '../../../ctdb/files/lock-string.ts';
import type { CtdbFacts } from '../../../inspect/ctdb.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { lockDirectory } from '../../../lock/lock-key.ts';
import { WITH_ALL_STOPPED } from '../../nodes-down.ts';
import { type Finding, type Findings, note, ok, problem, warning } from '../finding.ts';
import { clusterIdsOf } from './cluster.ts';
import { isNodeLocal } from './store.ts';

export function* checkLockString(facts: Facts): Findings {
  const { ctdb } = facts;
  if (ctdb === undefined) return;
  const { conf, lockString } = ctdb;
  const { path, unread, refused, option, lock } = conf;
  const wanted = wantedLockString(facts, ctdb);
  const remedy = howToSet(wanted, ctdb);
  const change = wanted === undefined ? remedy : [`${WITH_ALL_STOPPED},`, remedy];
  // The other nodes may run with the wanted line already, and need no stop then.
  const repair = wanted === undefined ? remedy : [`${LOCK_STRING_CHANGE};`, remedy];
  const mistake = mistakeIn(ctdb);
  if (unread?.why === 'absent')
    yield {
      ...note('ctdb-none', `there is no "${path}": CTDB is not set up on this node`),
      remedy: wanted && ['the line for it is', paste(`cluster lock = ${wanted}`)],
    };
  else if (unread?.why === 'forbidden')
    yield { ...note('ctdb-unseen', `cannot read "${path}": ${unread.message}`), remedy: 'run check as root' };
  else if (unread)
    yield warning('ctdb-unknown', `cannot read "${path}": ${unread.message}`, 'repair that file');
  else if (refused)
    yield problem('ctdb-refused', `"${path}": ${refused}, and CTDB does not start`, 'correct that option');
  else if (lock === '') yield noLock(ctdb, repair);
  else if (mistake) yield problem(mistake.id, `"${path}": ${option}: ${mistake.message}`, repair);
  else if (lockString.kind !== 'helper')
    yield warning(
      'ctdb-other',
      `"${path}" is not migrated yet: CTDB keeps its lock ${lockString.kind === 'file' ? 'in the file' : 'with'} ${lock}`,
      change,
    );
  else {
    const found = [...program(lockString.program, ctdb), ...otherConfig(facts, ctdb)];
    yield* found;
    if (found.every(({ verdict }) => verdict === 'note'))
      yield* identity(lockString.choice.given, facts, ctdb, change);
  }
}

/**
 * The present lock string with the options that say which lock it is. Undefined while the lock or the cluster is unknown: a
 * line without them would not protect the lock.
 */
function wantedLockString(facts: Facts, { lockString }: CtdbFacts): string | undefined {
  const kept = lockString.kind === 'helper' ? lockString.choice : undefined;
  const ids = clusterIdsOf(facts);
  const clusterId = ids.length === 1 && !isNodeLocal(facts) ? ids[0] : kept?.given.clusterId;
  if (facts.directory === undefined || clusterId === undefined) return undefined;
  return formatLockString(
    {
      configFile: undefined,
      verbosity: 0,
      ...kept,
      given: { directory: facts.directory, name: facts.name, clusterId },
    },
    lockString.kind === 'helper' || lockString.kind === 'invalid' ? lockString.program : undefined,
  );
}

function howToSet(wanted: string | undefined, { conf }: CtdbFacts): Advice {
  const { option, lock } = conf;
  if (wanted === undefined) return `fix the problems above, and check prints the line for ${option}`;
  if (isFromPacemaker(conf))
    return ["set the parameter ctdb_recovery_lock of Pacemaker's CTDB resource to", paste(wanted)];
  const words = lock === '' ? 'add to section [cluster], on every node:' : 'set on every node:';
  return [words, paste(`${option} = ${wanted}`)];
}

/** CTDB reads no lock from ctdb.conf. This is a warning, unless the file seems to set one. */
function noLock({ conf: { path, text, option }, complaints = [] }: CtdbFacts, remedy: Advice): Finding {
  const without = 'and runs without a cluster lock';
  if (!/^[^#;\n]*(?:(?:cluster|recovery)[\s_]*lock|ctdb_etcd_lock)/im.test(text))
    return warning('ctdb-unset', `"${path}" sets no ${option}, and CTDB would run without one`, remedy);
  if (text.startsWith('\ufeff'))
    return problem(
      'ctdb-mark',
      `"${path}" begins with a byte order mark (U+FEFF): CTDB ignores its first section, ${without}`,
      [`${LOCK_STRING_CHANGE}; run`, paste(`sed -i '1s/^\\xef\\xbb\\xbf//' ${shellWord(path)}`)],
    );
  if (/^\s*(?:\[[^\]\n]*|=.*)$/m.test(text))
    return problem(
      'ctdb-dropped',
      `"${path}" has a section without its "]", or a line that begins with "=": CTDB stops reading there, ${without}`,
      `correct that line; ${LOCK_STRING_CHANGE}`,
    );
  const release = option === 'recovery lock' ? '; up to CTDB 4.15 its name is recovery lock' : '';
  const why = complaints.find((one) => /lock/i.test(one)) ?? 'no option of that name';
  return problem(
    'ctdb-ignored',
    `"${path}": CTDB ignores the line for the lock, ${without}: ${why}${release}`,
    remedy,
  );
}

/** What is wrong with the lock string as it is written. */
function mistakeIn({ conf: { lock }, lockString, program }: CtdbFacts): Diagnostic | undefined {
  const quoteAt = lock.search(/["'\u2018-\u201f]/);
  if (lockString.kind === 'file') {
    const locks = (file: string): string => `CTDB would lock the file ${file} on each node separately`;
    if (quoteAt === 0)
      return { id: 'ctdb-quotes', message: `the quotes are part of the value, so ${locks(lock)}` };
    if (!lock.includes(PROGRAM)) return undefined;
    return { id: 'ctdb-bang', message: `the "!" is missing: ${locks(`"${lock.replace(/[ \t].*/, '')}"`)}` };
  }
  if (lockString.kind === 'otherHelper') {
    const path = lockString.program;
    const wrong = (clause: string): Diagnostic => ({ id: 'ctdb-path', message: `"${path}" ${clause}` });
    if (!path.startsWith('/')) return wrong('is not an absolute path, and CTDB does not search for programs');
    if (nearest(path.replace(/.*\//, ''), [PROGRAM]) || /etcd[-_]?lock/i.test(lock))
      return wrong(`is not this helper, ${PROGRAM}`);
    return program === 'missing' ? wrong('does not exist') : undefined;
  }
  if (/^![ \t]/.test(lock))
    return {
      id: 'ctdb-space',
      message:
        'there is a space after the "!": CTDB compares this line exactly between the nodes, and shuts down a node that has it without the space',
    };
  if (quoteAt >= 0)
    return {
      id: 'ctdb-quotes',
      message: 'it has quotes, which CTDB passes on unchanged: it splits arguments at spaces only',
    };
  return lockString.kind === 'invalid' ? { id: 'ctdb-arguments', message: lockString.mistake } : undefined;
}

function* program(path: string, { program: kind }: CtdbFacts): Findings {
  if (kind === 'missing')
    yield problem(
      'ctdb-program',
      `"${path}" does not exist`,
      `install the package ctdb-etcd-lock, or correct the path of the cluster lock; ${LOCK_STRING_CHANGE}`,
    );
  if (kind === 'notExecutable')
    yield problem('ctdb-program', `"${path}" cannot be executed`, [
      'run',
      paste(`chmod 755 ${shellWord(path)}`),
    ]);
  if (kind === 'noBundle')
    yield problem(
      'ctdb-program',
      `"${path}" has no program.cjs beside it`,
      'install both files of the script form',
    );
  if (kind === 'script')
    yield warning(
      'ctdb-script',
      `not migrated yet: "${path}" is a script, such as Samba's own helper, and not this program`,
      `${WITH_ALL_STOPPED}, install the package ctdb-etcd-lock, and name /usr/libexec/ctdb/ctdb_etcd_lock in the line`,
    );
  if (kind === 'copy') yield note('ctdb-copy', `CTDB runs "${path}", and this check runs from another file`);
}

function* otherConfig(facts: Facts, { conf, otherConfig: other, program }: CtdbFacts): Findings {
  if (other === undefined || program === 'script') return; // Samba's helper reads its file by its own rules
  if (typeof other.directory === 'string') {
    const isOtherCluster = clusterIdsOf(facts).some((id) => id !== (other.clusterId ?? id));
    const isSame = other.directory === facts.directory && !isOtherCluster;
    const selected = other.directory.slice(0, -1) + (isOtherCluster ? ' in another etcd cluster' : '');
    const message = `the helper that CTDB runs reads "${other.path}", which selects ${selected}, and this check reads "${facts.configPath ?? ''}"`;
    // In the place of CTDB's file, the inspected one may be refused, or take a second lock.
    yield isSame || facts.directory === undefined
      ? note('ctdb-file', message)
      : warning(
          'ctdb-file',
          `CTDB's lock was not checked: ${message}`,
          "before this file replaces CTDB's, check it with any --directory, --name and --cluster-id that the lock string has, and correct it until it passes",
        );
  } else
    yield problem(
      'ctdb-refused-file',
      `the helper that CTDB runs would answer 3: ${other.directory.message}`,
      [
        `${LOCK_STRING_CHANGE}; correct the ${conf.option} in "${conf.path}", or else`,
        other.directory.remedy ?? 'that file',
      ],
    );
}

function* identity(given: Identity, { directory }: Facts, { conf }: CtdbFacts, remedy: Advice): Findings {
  const helper = `"${conf.path}": ${conf.option} is this helper`;
  const price = 'one node that cannot use etcd fails every recovery of the cluster';
  // Of two nodes with one --name and different directories, at least one lacks the default, and is warned.
  const isNameEnough =
    given.name !== undefined &&
    directory === lockDirectory(KEYS.lock_prefix.standard, KEYS.locks_dir.standard, given.name);
  const lacking = [
    ...(given.directory !== undefined || isNameEnough ? [] : ['--directory']),
    ...(given.clusterId ? [] : ['--cluster-id']),
  ];
  if (lacking.length > 0) {
    const message = `${helper}, without ${lacking.join(' and ')}: CTDB cannot detect a node that takes another lock, and ${price}`;
    yield warning('ctdb-identity', message, remedy);
    return;
  }
  yield ok('ctdb-ok', `${helper}, with ${given.directory ? '--directory' : '--name'} and --cluster-id`);
  if (given.directory === undefined)
    yield {
      ...note(
        'ctdb-directory',
        `without --directory, CTDB does not compare lock_prefix and locks_dir between the nodes, and ${price}`,
      ),
      remedy,
    };
}
