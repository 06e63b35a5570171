/**
 * What the fence tells the commands and the helper, in a file beside ctdbd's socket. A file can be read while ctdbd hangs, and outlives a
 * fence that is started again. Other releases read it too: add fields, change none.
 */
import { hash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isSea } from 'node:sea';
import { unlessGone } from '../process/process-table.ts';
import { besideSocket, type Ctdbd, socketPathOf } from './caller.ts';

/** Instants are in ISO 8601. */
export interface FenceReport {
  /** From a stop by the fence until a recovery has taken the node back. Not for `ctdb stop`, or a ban by others. */
  readonly fenced?:
    | {
        /** An identifier in docs/reference/messages.md, such as `fence-no-etcd`. */
        readonly cause: string;
        /** A clause, such as "its own ctdbd does not answer". */
        readonly reason: string;
        readonly since: string;
      }
    | undefined;
  /** The last time that the fence has aborted one recovery again and again. */
  readonly recoveryLoop?: {
    readonly at: string;
    /** The silence that CTDB allowed then. The loop can come back unless it allows more now. */
    readonly giveUpMs: number;
    /** The shell command that ends the loop. */
    readonly command: string;
  };
  /** The attempts at a recovery that have failed since the last success, and when the one after them began. */
  readonly failedRecoveries?: { readonly count: number; readonly at: string } | undefined;
  /** When etcd has last shown that a connected node renews the lock. Only told in a recovery that lacks a node. */
  readonly holderSeenAt?: string;
  /** Undefined while the fence cannot tell. `blind` is a clause that says why a stop would miss smbd's sessions. */
  readonly sight?: { readonly blind?: string | undefined } | undefined;
  /** In the script form, the SHA-256 of the bundle that the fence runs. /proc shows only Node.js as its program. */
  readonly bundle?: string | undefined;
}

const FILE = 'etcd_fence.json';

/**
 * Undefined when no fence of this ctdbd has written one.
 * @throws when it cannot be read
 */
export function readFenceReport(of: Ctdbd): FenceReport | undefined {
  const socket = socketPathOf(of);
  const text = unlessGone(() => readFileSync(join(dirname(socket), FILE), 'utf8'));
  const { ctdbd, ...report } = JSON.parse(text ?? '{}') as FenceReport & { ctdbd?: string };
  // `besideSocket` names a ctdbd by its pid and its socket's time. Only the time is the same in every pid namespace.
  return ctdbd?.endsWith(` ${statSync(socket).mtimeMs}`) === true ? report : undefined;
}

/** Does not block, because the disk may be what has stopped the node. */
export async function writeFenceReport(ctdbdPid: number, report: FenceReport): Promise<void> {
  const { path, ctdbd } = besideSocket(ctdbdPid, FILE);
  await writeFile(`${path}.new`, JSON.stringify({ ctdbd, ...report }));
  await rename(`${path}.new`, path);
}

function digestOfBundle(): string | undefined {
  return isSea() ? undefined : unlessGone(() => hash('sha256', readFileSync(process.argv[1] ?? '')));
}

/** Returns the function that changes fields of the report. What an earlier fence has reported stays until then. */
export function keepFenceReport(
  ctdbdPid: number,
  onError: (error: unknown) => void,
): (changes: FenceReport) => void {
  let report: FenceReport = {};
  try {
    report = readFenceReport(ctdbdPid) ?? {};
  } catch {
    // It is replaced, and a failure to write is reported.
  }
  let writing = Promise.resolve();
  const change = (changes: FenceReport): void => {
    report = { ...report, ...changes };
    writing = writing.then(() => writeFenceReport(ctdbdPid, report)).catch(onError);
  };
  change({ bundle: digestOfBundle() });
  return change;
}
