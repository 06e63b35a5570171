import type { Facts } from '../../../inspect/facts.ts';
import { detail, type Findings, note, ok, problem, warning } from '../finding.ts';
import { bugsOf, isAtLeast, isKnownLine, lastOfEndedLine } from '../etcd-bugs.ts';

export function* checkVersions({ probes = [] }: Facts): Findings {
  const versions = [...new Set(probes.flatMap(({ version }) => version ?? []))].sort();
  if (versions.length > 1)
    yield note('version-mixed', `members run ${versions.join(' and ')}: an upgrade is under way`);
  // Where the CN of a certificate is the user, only a member that hides its status shows that authentication is on.
  const hasAuthentication = probes.some(({ token, status }) => token !== undefined || status === undefined);
  for (const version of versions) {
    if (!isAtLeast(version, '3.3.0'))
      yield problem('version-old', `etcd ${version} is too old for the lock`, 'use etcd 3.4 or newer');
    else if (isKnownLine(version)) yield* knownBugs(version, hasAuthentication);
    else yield note('version-unknown', `the bugs of etcd ${version} are unknown to this program`);
  }
}

/** The release that has all these fixes. */
const releaseWith = (fixes: readonly string[]): string =>
  fixes.includes('')
    ? 'the latest release of the next branch'
    : `${fixes.reduce((a, b) => (isAtLeast(a, b) ? a : b))} or later`;

/** One line for a release, and the details below it. */
function* knownBugs(version: string, hasAuthentication: boolean): Findings {
  const bugs = bugsOf(version, hasAuthentication);
  const fixes = bugs.filter(({ affectsLock }) => affectsLock === 'yes').map(({ fixedIn }) => fixedIn);
  if (fixes.length > 0)
    yield warning(
      'version-bug',
      `etcd ${version} has ${fixes.length} known bug${fixes.length === 1 ? '' : 's'} that can affect the lock, see check -v`,
      `ask etcd's owner to upgrade to ${releaseWith(fixes)}, one member at a time, or add version-bug to accept_warnings`,
    );
  else {
    const unless = bugs.some(({ affectsLock }) => affectsLock === 'withOption')
      ? ' with default options, see check -v'
      : '';
    yield ok('version-ok', `etcd ${version} has no known bug that affects the lock${unless}`);
  }
  for (const { what, affectsLock, fixedIn } of bugs)
    yield affectsLock === 'no'
      ? detail('version-proof', `etcd ${version} has ${what}; the lock is not affected`)
      : detail(
          'version-detail',
          `etcd ${version} has ${what}; ${fixedIn === '' ? 'its branch has no fix' : `fixed in ${fixedIn}`}`,
        );
  const last = lastOfEndedLine(version);
  if (last !== undefined)
    yield detail(
      'version-ended',
      `the branch of etcd ${version} is end of life, and gets no fixes after ${last}`,
    );
}
