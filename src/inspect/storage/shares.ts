/** What smb.conf says of the shares, and those whose sessions keep acknowledged writes in their own memory. */
import { existsSync } from 'node:fs';
import type { RunCommand } from '../../base/command.ts';
import { FileError, readFileInTime } from '../../base/read-file.ts';

export interface ShareFacts {
  /** `share` is `global` for the default of all shares. */
  readonly caching: readonly { readonly share: string; readonly cephConf: string }[];
  /** Why there may be more. */
  readonly unknown?: { readonly source: 'testparm' | 'ceph.conf'; readonly clause: string } | undefined;
}

interface Share {
  readonly share: string;
  /** Its `vfs objects`. */
  readonly modules: readonly string[];
  /** Its own value, or that of [global], as testparm spells it. Undefined for Samba's default. */
  readonly valueOf: (name: string) => string | undefined;
}

// testparm waits for CTDB when smb.conf includes the registry.
const TIMEOUT_MS = 3_000;
const LARGEST_FILE_BYTES = 65_536;
const MOST_NAMED = 3;

// Prints `[SHARE]<tab>NAME = VALUE` for what matters here: with many shares, the whole would be too long.
// Without a path of its own, [homes] serves the user's home directory.
const TESTPARM_SCRIPT = `all=$(testparm -s) || exit
printf '%s\\n' "$all" | awk -v names="$1" '/^\\[/ { share = $0 }
  tolower($0) == "[homes]" { print share "\\tpath = %H" }
  $0 ~ "^\\t(vfs objects|" names ")" { print share $0 }
  END { print "end" }'`;

/** For a message. */
export function namesOf(shares: readonly { readonly share: string }[]): string {
  const names = [...new Set(shares.map(({ share }) => `[${share}]`))];
  const more = names.length > MOST_NAMED ? ` and ${names.length - MOST_NAMED} more` : '';
  return names.slice(0, MOST_NAMED).join(', ') + more;
}

/**
 * @param names a regular expression for the start of the settings that are wanted
 * @returns the sections that have one of them, or a clause that says why they are unknown
 */
async function readShares(run: RunCommand, names: string): Promise<Share[] | string> {
  const outcome = await run('sh', ['-c', TESTPARM_SCRIPT, 'sh', names], TIMEOUT_MS);
  if (outcome.kind === 'missing') return []; // no Samba here
  // What testparm prints is left out: several lines, of which the first do not have the cause.
  const failure = outcome.kind === 'timeout' ? 'testparm does not answer' : 'testparm fails';
  if (outcome.kind !== 'exited') return failure;
  if (outcome.code !== 0) {
    const smbConf = /^Load smb config files from (.+)/m.exec(outcome.stderr)?.[1];
    const hasNoSamba = smbConf !== undefined && !existsSync(smbConf);
    return hasNoSamba ? [] : failure;
  }
  if (!/^end$/m.test(outcome.stdout)) return 'testparm lists too many shares';
  const shares = new Map<string, Map<string, string>>();
  for (const [, share = '', name = '', value = ''] of outcome.stdout.matchAll(/^\[(.*)\]\t(.*?) = ?(.*)/gm))
    shares.getOrInsert(share, new Map<string, string>()).set(name, value);
  return [...shares].map(([share, own]) => {
    const valueOf = (name: string): string | undefined => own.get(name) ?? shares.get('global')?.get(name);
    return { share, modules: valueOf('vfs objects')?.split(/[\s,]+/) ?? [], valueOf };
  });
}

/** A share that takes writes, and whose files smbd opens through the kernel. */
export interface WritableShare {
  readonly share: string;
  /** It can have variables. */
  readonly path: string;
  /** smbd acknowledges a write only after fsync(2). */
  readonly isSynced: boolean;
}

/** smbd drops the quotes at both ends, unless there is another between them (samba, source3/param/loadparm.c). */
const unquoted = (value: string): string => /^"*([^"]*)"*$/.exec(value)?.[1] ?? value;

/** testparm prints each setting under its main name, so `writeable = yes` arrives as `read only = No`. */
function takesWrites({ valueOf }: Share): boolean {
  const hasWriters = valueOf('read only') === 'No' || (valueOf('write list') ?? '') !== '';
  // A printer's spool files are written whatever `read only` says.
  return valueOf('available') !== 'No' && (hasWriters || valueOf('printable') === 'Yes');
}

/** @returns them, or a clause that says why they are unknown */
export async function readWritableShares(run: RunCommand): Promise<WritableShare[] | string> {
  const shares = await readShares(
    run,
    '(path|read only|write list|printable|available|sync always|strict sync) =',
  );
  if (typeof shares === 'string') return shares;
  return shares.filter(takesWrites).flatMap(({ share, modules, valueOf }) => {
    const path = unquoted(valueOf('path') ?? '');
    const hasMount = path !== '' && !modules.some((one) => /^(glusterfs|ceph|ceph_new)$/.test(one));
    const isSynced = valueOf('sync always') === 'Yes' && valueOf('strict sync') !== 'No';
    return share !== 'global' && hasMount ? { share, path, isSynced } : [];
  });
}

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
  const shares = await readShares(run, 'ceph(_new)?:');
  if (typeof shares === 'string') return { caching: [], unknown: { source: 'testparm', clause: shares } };
  let unknown: ShareFacts['unknown'];
  const found = await Promise.all(
    shares.map(async ({ share, modules, valueOf }) => {
      const module = modules.find((one) => /^ceph(_new)?$/.test(one));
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
