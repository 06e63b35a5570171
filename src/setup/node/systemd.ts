import { existsSync } from 'node:fs';
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { mustRun } from './must-run.ts';

export interface UnitState {
  /** Also while it starts, stops or waits for its restart. */
  readonly isRunning: boolean;
  readonly isActive: boolean;
  /** It has exited by itself since it was started, or waits for its restart. */
  readonly hasRestarted: boolean;
  readonly isEnabled: boolean;
  readonly isMasked: boolean;
  /** 0 while no process runs. */
  readonly pid: number;
}

/** @throws {SetupError} */
export function requireRootAndSystemd(): void {
  if (process.getuid?.() !== 0) throw new SetupError('join-system', 'it needs root', 'run it with sudo');
  // The test of sd_booted(3).
  if (!existsSync('/run/systemd/system'))
    throw new SetupError(
      'join-system',
      'systemd is not running',
      'set etcd and CTDB up by hand on this system',
    );
}

/** A unit that does not exist is neither running nor enabled. */
export async function readUnit(run: RunCommand, service: string): Promise<UnitState> {
  const text = await mustRun(
    run,
    'systemctl',
    'show',
    '--property=ActiveState,UnitFileState,NRestarts,MainPID',
    service,
  );
  return {
    isRunning: !/^ActiveState=(?:inactive|failed)$/m.test(text),
    isActive: /^ActiveState=active$/m.test(text),
    hasRestarted: /^(?:NRestarts=[1-9]|ActiveState=activating)/m.test(text),
    isEnabled: /^UnitFileState=enabled$/m.test(text),
    isMasked: /^UnitFileState=masked/m.test(text),
    pid: Number(/^MainPID=(\d+)/m.exec(text)?.[1] ?? 0),
  };
}
