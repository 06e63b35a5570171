/** The shares on a mount of GlusterFS that caches writes. */
import type { ShareOnGluster } from './gluster-mounts.ts';

export interface WriteBehind {
  readonly caching: readonly { readonly share: string; readonly volume: string }[];
  /** Why there may be more. */
  readonly unknown?: string | undefined;
}

export function writeBehindOf(shares: readonly ShareOnGluster[]): WriteBehind {
  const caching = [];
  let unknown: string | undefined;
  for (const { share, client, doubt } of shares.filter(({ isSynced }) => !isSynced)) {
    if (typeof client === 'string') unknown ??= doubt ?? client;
    else if (!client.hasWriteBehind) continue;
    else if (doubt === undefined) caching.push({ share, volume: client.volume });
    else unknown ??= doubt;
  }
  return { caching, unknown };
}
