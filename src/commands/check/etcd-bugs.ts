/**
 * Bugs of etcd that touch a lock, by release. A number is the one in etcd's issue tracker; the others are known from the
 * changelog. For each line: the first release with the bug, and after the `-` the first one without it, if there is one.
 */
type Bugs = Readonly<Record<string, string>>;

const ENDANGERING: Bugs = {
  'bug #15247: after a raft leader has stalled, etcd can revoke a lease that is still renewed':
    '3.4.0-3.4.31 3.5.0-3.5.13',
  'a bug: a full database (alarm NOSPACE) also costs a healthy holder its lock': '3.4.0-3.4.20 3.5.0-3.5.7',
  'a bug: members can have different data after a crash': '3.5.0-3.5.3',
  'a bug: members can have different revisions after a crash during a defragmentation': '3.5.0-3.5.6',
  'a bug: a cluster of one member can lose a write after a crash, and its users and roles may not be loaded':
    '3.4.0-3.4.21 3.5.0-3.5.5',
  'a bug: a member that has caught up by a snapshot can have old users and roles': '3.4.0-3.4.22 3.5.0-3.5.6',
  'a bug: a snapshot during a defragmentation can corrupt a member': '3.4.0-3.4.38 3.5.0-3.5.23 3.6.0-3.6.5',
  'a bug: some calls are allowed without permission (CVE-2026-33413)':
    '3.4.0-3.4.42 3.5.0-3.5.28 3.6.0-3.6.9',
};

/** The helper protects the lock against these, or does not need what is broken. */
const HARMLESS: Bugs = {
  'bug #20418: a read can be stale after a member has stalled': '3.4.20-3.4.42 3.5.0-3.5.28 3.6.0-3.6.9',
  'bug #18069: leases cost the members much CPU and traffic': '3.4.31-3.4.34 3.5.13-3.5.16',
  'bug #20590: a renewal is reported as successful for a lease that was revoked':
    '3.4.0-3.4.38 3.5.0-3.5.23 3.6.0-3.6.5 3.7.0-',
  'bug #13675: a renewal right after the grant can be refused': '3.4.0-3.4.20 3.5.0-3.5.3',
  'a bug: a watch can go back in time': '3.4.0-3.4.25 3.5.0-3.5.8',
  'a bug: the time to live of a lease can be wrong at a change of the raft leader':
    '3.4.0-3.4.32 3.5.0-3.5.14',
  'a bug: a watch can miss a delete at the revision of a compaction': '3.4.0-3.4.36 3.5.0-3.5.18',
  'a bug: a watch can show keys without permission': '3.4.0- 3.5.0-3.5.33 3.6.0-3.6.14 3.7.0-3.7.1',
};

/** These endanger the lock with an option that a member does not show. */
const OPTIONAL: Bugs = {
  'a bug: with --listen-client-http-urls, anyone who has a revoked client certificate can take the lock away':
    '3.5.8-3.5.32 3.6.0-3.6.13',
};

/**
 * These let one user of etcd delete the keys of another. Without authentication, every client may do that anyway. The
 * changelog of 3.4 has neither, but 3.4.45 has the code that was fixed in 3.5.
 */
const WITH_AUTHENTICATION: Bugs = {
  'a bug: with authentication, permissions are not checked during the alarm NOSPACE or CORRUPT':
    '3.4.0- 3.5.0-3.5.36',
  'a bug: with authentication, the permission for one key can be used for all keys after it':
    '3.4.0- 3.5.0-3.5.37 3.6.0-3.6.18 3.7.0-3.7.5',
};

/** The lines whose bugs are listed above. */
const KNOWN_LINES = ['3.4', '3.5', '3.6', '3.7'];

/** The last release of each line that gets no more fixes. */
const LAST_OF_ENDED: Readonly<Record<string, string>> = { '3.4': '3.4.45' };

const lineOf = (version: string): string => version.split('.', 2).join('.');

/** True when the bugs of this version's line are listed here. */
export function isKnownLine(version: string): boolean {
  return KNOWN_LINES.includes(lineOf(version));
}

/** The last release of the version's line, when that line gets no more fixes. */
export function lastOfEndedLine(version: string): string | undefined {
  return LAST_OF_ENDED[lineOf(version)];
}

/** True when `version` is `release` or later. Both are like `3.4.23`. */
export function isAtLeast(version: string, release: string): boolean {
  return version.localeCompare(release, 'en', { numeric: true }) >= 0;
}

/** One bug of a release. */
export interface KnownBug {
  readonly what: string;
  readonly affectsLock: 'yes' | 'withOption' | 'no';
  /** The first release of the same line without the bug; empty when there is none. */
  readonly fixedIn: string;
}

/**
 * The known bugs of a version such as `3.4.23`.
 * @param hasAuthentication etcd is known to have it on
 */
export function bugsOf(version: string, hasAuthentication = false): KnownBug[] {
  const inTable = (bugs: Bugs, affectsLock: KnownBug['affectsLock']): KnownBug[] =>
    Object.entries(bugs).flatMap(([what, releases]) => {
      const range = releases.split(' ').find((one) => one.startsWith(`${lineOf(version)}.`));
      if (range === undefined) return [];
      const [since = '', fixedIn = ''] = range.split('-');
      const isFixed = fixedIn !== '' && isAtLeast(version, fixedIn);
      return isAtLeast(version, since) && !isFixed ? [{ what, affectsLock, fixedIn }] : [];
    });
  return [
    ...inTable(ENDANGERING, 'yes'),
    ...inTable(WITH_AUTHENTICATION, hasAuthentication ? 'yes' : 'withOption'),
    ...inTable(OPTIONAL, 'withOption'),
    ...inTable(HARMLESS, 'no'),
  ];
}
