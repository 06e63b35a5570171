/** The shares whose sessions keep acknowledged writes in their own memory. */
import { existsSync } from 'node:fs';
import type { RunCommand } from '../base/command.ts';
import { FileError, readFileInTime } from '../base/read-file.ts';

export interface ShareFacts {
  /** `share` is `global` for the default of all shares. */
  readonly caching: readonly { readonly share: string; readonly cephConf: string }[];
  /** Why there may be more. */
  readonly unknown?: { readonly source: 'testparm' | 'ceph.conf'; readonly clause: string } | undefined;
}

// testparm waits for CTDB when smb.conf includes the registry.
const TIMEOUT_MS = 3_000;
const LARGEST_FILE_BYTES = 65_536;

// Prints `[SHARE]<tab>NAME = VALUE` for what matters here: with many shares, the whole would be too long.
const TESTPARM_SCRIPT = `all=$(testparm -s) || exit
printf '%s\\n' "$all" | awk '/^\\[/ { share = $0 } /^\\t(vfs objects|ceph(_new)?:)/ { print share $0 }'`;

/** As Ceph reads it: the most specific section counts, and in a name a space is the same as `_`. */
export function isCacheOff(cephConf: string, user: string): boolean {
  const values = new Map<string, string>();
  let section = '';
  for (const line of cephConf.split('\n')) {
    section = /^\s*\[\s*(.*?)\s*\]/.exec(line)?.[1] ?? section;
    const value = /^\s*client[ _-]+oc\s*=\s*["']?(\w*)/.exec(line)?.[1];
    if (value !== undefined) values.set(section, value);
  }
  const value = values.get(`client.${user}`) ?? values.get('client') ?? values.get('global');
  return /^(false|0)$/i.test(value ?? '');
}

export async function inspectShares(run: RunCommand): Promise<ShareFacts> {
  const outcome = await run('sh', ['-c', TESTPARM_SCRIPT], TIMEOUT_MS);
  if (outcome.kind === 'missing') return { caching: [] }; // no Samba here
  // What testparm prints is left out: several lines, of which the first do not have the cause.
  const clause = outcome.kind === 'timeout' ? 'testparm does not answer' : 'testparm fails';
  const failed: ShareFacts = { caching: [], unknown: { source: 'testparm', clause } };
  if (outcome.kind !== 'exited') return failed;
  if (outcome.code !== 0) {
    const smbConf = /^Load smb config files from (.+)/m.exec(outcome.stderr)?.[1];
    const hasNoSamba = smbConf !== undefined && !existsSync(smbConf);
    return hasNoSamba ? { caching: [] } : failed;
  }
  const shares = new Map<string, Map<string, string>>();
  for (const [, share = '', name = '', value = ''] of outcome.stdout.matchAll(/^\[(.*)\]\t(.*?) = ?(.*)/gm))
    shares.set(share, (shares.get(share) ?? new Map<string, string>()).set(name, value));

  let unknown: ShareFacts['unknown'];
  const found = await Promise.all(
    [...shares].map(async ([share, own]) => {
      const valueOf = (name: string): string | undefined => own.get(name) ?? shares.get('global')?.get(name);
      const module = valueOf('vfs objects')
        ?.split(/[\s,]+/)
        .find((one) => /^ceph(_new)?$/.test(one));
      if (module === undefined) return [];
      const cephConf = valueOf(`${module}:config_file`) ?? '/etc/ceph/ceph.conf';
      try {
        const { bytes } = await readFileInTime(cephConf, LARGEST_FILE_BYTES);
        return isCacheOff(bytes.toString(), valueOf(`${module}:user_id`) ?? 'admin')
          ? []
          : [{ share, cephConf }];
      } catch (error) {
        if (!(error instanceof FileError)) throw error;
        if (error.why === 'absent') return [{ share, cephConf }];
        unknown = { source: 'ceph.conf', clause: `cannot read ${cephConf}: ${error.message}` };
        return [];
      }
    }),
  );
  return { caching: found.flat(), unknown };
}
