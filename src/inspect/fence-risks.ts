/** What on this node can make the fence act too often, or do harm. */
import type { RunCommand } from '../base/command.ts';
import { readTcpSettings } from '../ctdb/tcp-settings.ts';
import { findLargestDatabase } from '../ctdb/tool/recovery.ts';
import { unlessGone } from '../process/process-table.ts';
import { inspectShares } from './storage/shares.ts';

export type FenceRisks = Awaited<ReturnType<typeof inspectFenceRisks>>;

export async function inspectFenceRisks(run: RunCommand) {
  const [shares, largestDatabase] = await Promise.all([inspectShares(run), findLargestDatabase(run)]);
  return {
    shares,
    largestDatabase,
    tcp: unlessGone(readTcpSettings, 'EACCES', 'EPERM'),
  };
}
