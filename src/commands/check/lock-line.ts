import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { ConfigError, SetupError } from '../../base/errors.ts';
import type { Notice } from '../../base/log.ts';
import { nearest } from '../../base/nearest.ts';
import type { CommandContext } from '../context.ts';
import { PROGRAM } from '../../cli/table.ts';
import { formatLockString, helperConfigPath, parseLockString } from '../../ctdb/lock-string.ts';
import type { CtdbConf } from '../../ctdb/conf.ts';
import type { SettledView } from './lock.ts';
import { nameLock } from '../../inspect/lock.ts';
import type { CheckedConfig } from './config.ts';
import { checkProgram } from './program.ts';
import type { CheckReport } from './report.ts';

/** What is known of the lock when CTDB's configuration is checked. */
export interface KnownLock {
  /** Undefined when the configuration does not name a lock; the failure has then been reported. */
  readonly checked: CheckedConfig | undefined;
  /** Decimal; undefined when no member told it, or when several clusters did. */
  readonly clusterId: string | undefined;
  readonly view: SettledView | undefined;
}

/**
 * The lock string with the options that say which lock it is; the rest of `lock` stays as it is. Undefined while name or
 * cluster are unknown: a line without them would not protect the lock.
 */
export function identityLine({ checked, clusterId }: KnownLock, lock: string): string | undefined {
  const parsed = parseLockString(lock);
  const kept = parsed.kind === 'helper' ? parsed.choice : undefined;
  const id = clusterId ?? kept?.given.clusterId;
  if (checked === undefined || id === undefined) return undefined;
  return formatLockString(
    { configFile: undefined, verbosity: 0, ...kept, given: { name: checked.name, clusterId: id } },
    parsed.kind === 'helper' || parsed.kind === 'invalid' ? parsed.program : undefined,
  );
}

/** What is wrong with a lock string as it is written. */
function faultIn(lock: string): Notice | undefined {
  const args = parseLockString(lock);
  const program = args.kind === 'file' ? '' : args.program;
  const quotes = /["'\u2018-\u201f]/.exec(lock);
  if (program === '') {
    const separately = 'on each node separately';
    if (quotes?.index === 0) {
      const text = `the quotes are part of the value, so CTDB would lock the file ${lock} ${separately}`;
      return { id: 'ctdb-quotes', text };
    }
    if (!lock.includes(PROGRAM)) return undefined;
    const [file = ''] = lock.split(/[ \t]/, 1);
    return { id: 'ctdb-bang', text: `the "!" is missing: CTDB would lock the file "${file}" ${separately}` };
  }
  if (args.kind === 'otherHelper') {
    const isMeant =
      nearest(program.replace(/.*\//, ''), [PROGRAM]) !== undefined || /etcd[-_]?lock/i.test(lock);
    const text = !program.startsWith('/')
      ? 'is not an absolute path, and CTDB does not search for programs'
      : isMeant
        ? `is not this helper, ${PROGRAM}`
        : existsSync(program)
          ? undefined
          : 'is not there';
    return text === undefined ? undefined : { id: 'ctdb-path', text: `"${program}" ${text}` };
  }
  if (/^![ \t]/.test(lock)) {
    const text =
      'there is a space after the "!": CTDB compares this line exactly between the nodes, and shuts down a node that has it without the space';
    return { id: 'ctdb-space', text };
  }
  if (quotes !== null) {
    const text = 'it has quotes, which CTDB passes on unchanged: it splits arguments at spaces only';
    return { id: 'ctdb-quotes', text };
  }
  return 'mistake' in args ? { id: 'ctdb-arguments', text: args.mistake } : undefined;
}

/** True when CTDB's helper takes the lock that this `check` looks at. */
export function isThisLock(lock: string, { checked }: KnownLock, context: CommandContext): boolean {
  const args = parseLockString(lock);
  if (args.kind !== 'helper') return false;
  const ours = checked?.config.file;
  const isSameFile = ours === undefined || helperConfigPath(args.choice, context.env) === resolve(ours);
  return isSameFile && (args.choice.given.name ?? checked?.name) === checked?.name;
}

/**
 * Checks the program that CTDB executes and its arguments.
 * @param remedy sets the right lock string
 * @returns false when CTDB does not run this helper, or runs it with arguments that cannot take the lock
 */
export async function checkLockLine(
  { path, option, lock }: CtdbConf,
  remedy: string,
  { checked }: KnownLock,
  context: CommandContext,
  report: CheckReport,
): Promise<boolean> {
  const fault = faultIn(lock);
  if (fault !== undefined) {
    report.problem(fault.id, `"${path}": ${option}: ${fault.text}`, remedy);
    return false;
  }
  const args = parseLockString(lock);
  const program = args.kind === 'file' ? '' : args.program;
  if (args.kind !== 'helper') {
    const where = program === '' ? 'in the file' : 'with';
    const text = `"${path}" is not migrated yet: CTDB keeps its lock ${where} ${lock}`;
    report.warning('ctdb-other', text, `with CTDB stopped on all nodes, ${remedy}`);
    return false;
  }
  if (!checkProgram(program, report)) return false;
  const theirs = helperConfigPath(args.choice, context.env);
  const ours = checked?.config.file;
  if (ours !== undefined && theirs !== resolve(ours)) {
    try {
      const { directory } = await nameLock({ ...args.choice, configFile: theirs }, context);
      const same = directory === checked?.directory ? 'the same lock' : directory.slice(0, -1);
      const text = `the helper that CTDB runs reads "${theirs}", which selects ${same}, and this check reads "${ours}"`;
      report.note('ctdb-file', text);
    } catch (error) {
      if (!(error instanceof ConfigError || error instanceof SetupError)) throw error;
      const text = `the helper that CTDB runs would answer 3: ${error.message}`;
      report.problem('ctdb-refused-file', text, `correct that, or the ${option} in "${path}"`);
      return false;
    }
  }
  const { name, clusterId } = args.choice.given;
  const lacking = [name === undefined && '--name', clusterId === undefined && '--cluster-id'].filter(
    (one) => one !== false,
  );
  if (lacking.length === 0)
    report.ok('ctdb-ok', `"${path}": ${option} is this helper, with --name and --cluster-id`);
  else {
    const text = `"${path}": ${option} is this helper, without ${lacking.join(' and ')}: CTDB cannot detect a node that takes another lock`;
    report.warning('ctdb-identity', text, remedy);
  }
  return true;
}
