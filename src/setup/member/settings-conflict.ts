/** Whether the site's settings of the member go together with those of `join`. */
import { SetupError } from '../../base/errors.ts';
import { FILES } from '../node/layout.ts';
import { readIfPresent } from '../node/read.ts';
import { variableIn } from './data.ts';
import { ANY_SOURCE } from './files.ts';

/**
 * etcd 3.6 exits if a setting has a value under both its names (server/embed/config.go, Validate).
 * @param settings the text of etcd.env, which local.env overrides
 * @throws {SetupError} when local.env cannot be read
 */
export async function findConflict(settings: string): Promise<SetupError | undefined> {
  const all = Buffer.from(`${settings}\n${(await readIfPresent(FILES.localSettings))?.toString() ?? ''}`);
  const names = [`ETCD_EXPERIMENTAL_${ANY_SOURCE}`, `ETCD_${ANY_SOURCE}`];
  if (names.some((name) => variableIn(all, name) === undefined)) return undefined;
  return new SetupError(
    'join-settings',
    `${FILES.localSettings} has a setting of join under its other name, and etcd 3.6 does not start with both`,
    `remove each line with ${ANY_SOURCE} from that file`,
  );
}
