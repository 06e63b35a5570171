/** Whether the fence runs the program that is installed. An upgrade replaces the file, and the fence lives as long as ctdbd. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readFile, realpath, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { errorText, systemReason } from '../base/errors.ts';
import { FENCE_OPTION } from '../fence/launcher.ts';
import type { FenceReport } from '../ctdb/fence-report.ts';
import { hasExited } from '../process/process-table.ts';

export type FenceProgram =
  { readonly state: 'installed' | 'outdated' } | { readonly state: 'unknown'; readonly reason: string };

/**
 * The program of this command does not matter: it may be another copy, or that of another container.
 * @param helper the program that the lock string names
 */
export async function inspectFenceProgram(
  pid: number,
  helper: string,
  readReport: () => Promise<FenceReport | undefined>,
): Promise<FenceProgram> {
  try {
    const words = (await readFile(`/proc/${pid}/cmdline`, 'utf8')).split('\0');
    // The binary, or in the script form the bundle that follows Node.js and its options.
    const last = words.indexOf(FENCE_OPTION) - 1;
    const isBinary = last <= 0;
    // Under another root, an absolute link in the lock string would lead to our files. The command line has no links.
    const installed = (await isOneFile('/', `/proc/${pid}/root`))
      ? resolve(await realpath(helper), isBinary ? '' : '../program.cjs')
      : `/proc/${pid}/root${words[Math.max(last, 0)] ?? ''}`;
    const isSame = isBinary
      ? await hasSameContent(`/proc/${pid}/exe`, installed)
      : (await readReport())?.bundle === (await digestOf(installed));
    return { state: isSame ? 'installed' : 'outdated' };
  } catch (error) {
    // The file from which it was started is gone.
    if (systemReason(error).code === 'ENOENT' && !hasExited(pid)) return { state: 'outdated' };
    return { state: 'unknown', reason: errorText(error) };
  }
}

async function isOneFile(one: string, other: string): Promise<boolean> {
  const [a, b] = await Promise.all([stat(one, { bigint: true }), stat(other, { bigint: true })]);
  return a.dev === b.dev && a.ino === b.ino;
}

/** Reads the files only where it has to, as after a reinstall: a binary has 100 MB. */
async function hasSameContent(one: string, other: string): Promise<boolean> {
  if (await isOneFile(one, other)) return true;
  if ((await stat(one)).size !== (await stat(other)).size) return false;
  const [a, b] = await Promise.all([digestOf(one), digestOf(other)]);
  return a === b;
}

async function digestOf(path: string): Promise<string> {
  const digest = createHash('sha256');
  for await (const chunk of createReadStream(path, { highWaterMark: 1_048_576 }))
    digest.update(chunk as Buffer);
  return digest.digest('hex');
}
