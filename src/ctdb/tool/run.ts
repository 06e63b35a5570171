/**
 * The folder `ctdb` has all that this program knows of CTDB: its `files`, its `tool`, and ctdbd's `socket`. It
 * decides nothing about who holds the lock. This file runs the tool `ctdb`, always with a timeout.
 */
import type { CommandOutcome, RunCommand } from '../../base/command.ts';

// A working ctdbd answers in about 15 ms; the slowest call seen during a recovery took 0.67 s.
const TIMEOUT_MS = 3_000;

/** Runs `ctdb`. A ctdbd that hangs gives `timeout`; one that does not run gives an exit status at once. Never rejects. */
export function runCtdb(
  run: RunCommand,
  args: readonly string[],
  timeoutMs = TIMEOUT_MS,
): Promise<CommandOutcome> {
  // The tool has a limit of its own, 120 s by default. Ours has to come first, or a hang would look like a failure.
  return run('ctdb', ['-T', String(Math.ceil(timeoutMs / 1_000) + 1), ...args], timeoutMs);
}

/** The cells of what `ctdb -X` printed, whatever its exit status: that of `nodestatus` is the flags of the nodes. */
export function rowsOf(outcome: CommandOutcome): string[][] {
  const lines = outcome.kind === 'exited' ? outcome.stdout.split('\n') : [];
  return lines.filter((line) => line.startsWith('|')).map((line) => line.split('|').slice(1, -1));
}
