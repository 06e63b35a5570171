import { paste } from '../../../base/diagnostic.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { marginMsOf } from '../../../config/timing.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, finding, note, ok, orRemedy, warning } from '../finding.ts';

// etcd looks for expired leases every 500 ms and revokes them through raft, in less than a second in a healthy cluster.
const EXPIRY_LAG_MS = 1_000;
// With etcd's default --election-timeout.
const LONGEST_ELECTION_MS = 2_000;

export function* checkFile(facts: Facts): Findings {
  const {
    config,
    configPath = '',
    configFailure,
    configWarnings = [],
    configNotes = [],
    writableFiles = [],
  } = facts;
  if (configFailure) {
    const { id, message, remedy = 'correct the file' } = configFailure;
    yield finding('problem', { id, message, remedy }, 'config');
  }
  if (config === undefined) return;
  const role =
    facts.ownMember === undefined ? '' : `: this machine runs the member ${facts.ownMember}, and no CTDB`;
  yield config.file === undefined
    ? note('config-none', `there is no "${configPath}": all keys have their defaults`)
    : ok('config-read', `read "${config.file}"${role}`);
  for (const one of configWarnings) yield orRemedy(finding('warning', one, 'config'), 'correct the file');
  for (const one of configNotes) yield finding('note', one, 'config');
  // The helper runs as root and trusts these files, so whoever writes them can take the lock.
  for (const path of writableFiles)
    yield warning('config-writable', `other users can write "${path}"`, [
      'run',
      paste(`chmod go-w ${shellWord(path)}`),
    ]);
}

export function* checkTiming({ config, ownMember }: Facts): Findings {
  if (config === undefined || ownMember !== undefined) return;
  const { ttlMs, refreshMs, watchdog } = config;
  const deadlineMs = ttlMs - marginMsOf(ttlMs);
  const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`;
  yield ok(
    'times-ok',
    `lock_ttl ${seconds(ttlMs)}, refresh ${seconds(refreshMs)}: a holder cut off from etcd stops within ${seconds(deadlineMs)} of its last renewal, ` +
      `a dead holder is replaced within ${seconds(ttlMs + EXPIRY_LAG_MS)} plus CTDB's leader timeout`,
  );
  if (deadlineMs - refreshMs < LONGEST_ELECTION_MS)
    yield warning(
      'times-short',
      `etcd may be silent for only ${seconds(deadlineMs - refreshMs)} between two renewals, and its elections take 1 to 2 s`,
      `raise lock_ttl to 9${deadlineMs > LONGEST_ELECTION_MS ? ' or lower refresh' : ''}`,
    );
  if (!watchdog)
    yield warning(
      'times-watchdog',
      'watchdog is off: a holder that stalls past its deadline is not killed',
      'remove watchdog = no',
    );
}

export function* checkName({ config, name, directory, nameFailure, sambaName, hostName }: Facts): Findings {
  if (nameFailure) yield finding('problem', nameFailure);
  if (name === undefined || directory === undefined) return;
  yield ok('name-ok', `the lock is ${directory.slice(0, -1)}`);
  // CTDB compares the lock string between the nodes.
  const isInLockString = config?.given.name !== undefined;
  if (name === hostName.toUpperCase().split('.')[0] && !isInLockString)
    yield warning(
      'name-own',
      `the lock has the name of this host, ${name}`,
      'with CTDB stopped on all nodes, set netbios_name to one name for all, and add --directory to the lock string',
    );
  if (sambaName === undefined || sambaName === name) return;
  yield isInLockString
    ? note('name-differs', `the name in the lock string is "${name}", and testparm prints "${sambaName}"`)
    : finding('note', {
        id: 'name-samba',
        message: `netbios_name is "${name}" and testparm prints "${sambaName}"`,
        remedy: 'set the same netbios_name on every node',
      });
}

export function* checkRegistry({ smbConfWithRegistry: path }: Facts): Findings {
  if (path === undefined) return;
  yield warning(
    'name-registry',
    `"${path}" uses the registry, which testparm reads through CTDB, and CTDB waits for this lock`,
    "set netbios_name to the lock's present name, on all nodes",
  );
}
