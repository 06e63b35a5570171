import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, note, ok, problem, warning } from '../finding.ts';
import { bugsOf, isAtLeast, isKnownLine, lastOfEndedLine } from '../etcd-bugs.ts';

export function* checkVersions({ probes = [] }: Facts): Findings {
  const versions = [...new Set(probes.flatMap(({ version }) => version ?? []))].sort();
  if (versions.length > 1)
    yield note('version-mixed', `members run ${versions.join(' and ')}: an upgrade is under way`);
  for (const version of versions) {
    if (!isAtLeast(version, '3.3.0'))
      yield problem('version-old', `etcd ${version} is too old for the lock`, 'use etcd 3.3 or newer');
    else if (isKnownLine(version)) yield* knownBugs(version);
    else yield note('version-unknown', `the bugs of etcd ${version} are unknown to this program`);
  }
}

function* knownBugs(version: string): Findings {
  const last = lastOfEndedLine(version);
  if (last !== undefined)
    yield note('version-ended', `the line of etcd ${version} has ended with ${last} and gets no more fixes`);
  const bugs = bugsOf(version);
  for (const { what, endangersLock, fixedIn } of bugs) {
    const message = `etcd ${version} has ${what}`;
    yield endangersLock
      ? warning('version-bug', message, `upgrade to ${fixedIn} or later`)
      : note('version-proof', message);
  }
  if (bugs.length === 0)
    yield ok('version-ok', `etcd ${version} has fixes for all bugs that this program knows`);
}
