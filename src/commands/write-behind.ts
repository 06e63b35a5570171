/** What `check` and `join` say of GlusterFS's write-behind cache. */
import { type Diagnostic, paste } from '../base/diagnostic.ts';
import { shellWord } from '../base/shell-word.ts';
import { namesOf } from '../inspect/storage/shares.ts';
import type { WriteBehind } from '../inspect/storage/write-behind.ts';

export const WRITE_BEHIND_ID = 'samba-gluster-cache';

/** `accepted` is the value of `accept_warnings` in the file at `configPath`. */
export function explainWriteBehind(
  { caching, unknown }: WriteBehind,
  configPath: string,
  accepted: readonly string[],
): { risk: Diagnostic | false; doubt: Diagnostic | false } {
  const volumes = new Set(caching.map(({ volume }) => shellWord(volume)));
  return {
    risk: caching.length > 0 && {
      id: WRITE_BEHIND_ID,
      message: `acknowledged writes to ${namesOf(caching)} wait in GlusterFS's write-behind cache, and are lost if this node dies or is cut off from the storage`,
      remedy: [
        'on a server of GlusterFS, run',
        [...volumes].map((volume) => paste(`gluster volume set ${volume} performance.write-behind off`)),
        `or, to keep the cache at that risk, set in ${configPath}:`,
        paste(`accept_warnings = ${[...accepted, WRITE_BEHIND_ID].join(', ')}`),
      ],
    },
    doubt: unknown !== undefined && {
      id: 'samba-unknown',
      message: `cannot find out whether writes to a share wait in GlusterFS's write-behind cache: ${unknown}`,
      remedy: [
        'on a server of GlusterFS, this has to print off for the volume of each share:',
        paste('gluster volume get VOLUME performance.write-behind'),
      ],
    },
  };
}
