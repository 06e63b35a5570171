/**
 * What the fence tells the commands, in a file beside ctdbd's socket. A file can be read while ctdbd hangs, and outlives a
 * fence that is started again. Other releases read it too: add fields, change none.
 */
import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { unlessGone } from '../process/process-table.ts';
import { socketOf } from './caller.ts';

/** Instants are in ISO 8601. */
export interface FenceReport {
  /** From a stop by the fence until a recovery has taken the node back. Not for `ctdb stop`, or a ban by others. */
  readonly fenced?:
    | {
        /** An identifier in docs/failure-guide.md, such as `fence-no-etcd`. */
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
}

/** `ctdbd` differs for each start of ctdbd, also where its pid is always the same. */
function placeOf(ctdbdPid: number): { readonly path: string; readonly ctdbd: string } {
  const socket = socketOf(ctdbdPid);
  return { path: join(dirname(socket), 'etcd_fence.json'), ctdbd: `${ctdbdPid} ${statSync(socket).mtimeMs}` };
}

/**
 * Undefined when no fence of this ctdbd has written one, as a fence of release 1.3.0 does not.
 * @throws when it cannot be read
 */
export function readFenceReport(ctdbdPid: number): FenceReport | undefined {
  const place = placeOf(ctdbdPid);
  const text = unlessGone(() => readFileSync(place.path, 'utf8'));
  const { ctdbd, ...report } = JSON.parse(text ?? '{}') as FenceReport & { ctdbd?: string };
  return ctdbd === place.ctdbd ? report : undefined;
}

/** @throws when it cannot be written */
export function writeFenceReport(ctdbdPid: number, report: FenceReport): void {
  const { path, ctdbd } = placeOf(ctdbdPid);
  writeFileSync(`${path}.new`, JSON.stringify({ ctdbd, ...report }));
  renameSync(`${path}.new`, path);
}
