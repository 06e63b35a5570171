import { paste } from '../../../base/diagnostic.ts';
import { POLICY_MODULE } from '../../../inspect/selinux.ts';
import type { Facts } from '../../../inspect/facts.ts';
import { type Findings, note, ok, warning } from '../finding.ts';

export function* checkSelinux({ selinux }: Facts): Findings {
  if (selinux === undefined) return;
  const { isModuleLoaded, denial } = selinux;
  if (isModuleLoaded === undefined)
    yield note('selinux-unseen', 'enforcing; only root can see which policy modules are loaded');
  else if (isModuleLoaded) yield ok('selinux-ok', `enforcing, with the policy module ${POLICY_MODULE}`);
  else
    yield warning(
      'selinux-policy',
      `enforcing, and the policy module ${POLICY_MODULE} is not loaded`,
      'install the package ctdb-etcd-lock-selinux',
    );
  if (denial === undefined) return;
  const remedy = isModuleLoaded
    ? [
        'if it names a file, run restorecon on it. If not, and the policy module was loaded at that time, report the output of',
        paste('ausearch -m AVC -su ctdbd_t'),
      ]
    : `load the policy module ${POLICY_MODULE}`;
  yield warning('selinux-denied', `SELinux refused the helper today: ${denial}`, remedy);
}
