import { existsSync } from 'node:fs';
import type { RunCommand } from '../../base/command.ts';
import { SetupError } from '../../base/errors.ts';
import { propertiesIn } from '../../base/unit-properties.ts';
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
  const properties = '--property=ActiveState,UnitFileState,NRestarts,MainPID';
  const unit = propertiesIn(await mustRun(run, 'systemctl', 'show', properties, service));
  return {
    isRunning: unit.ActiveState !== 'inactive' && unit.ActiveState !== 'failed',
    isActive: unit.ActiveState === 'active',
    hasRestarted: Number(unit.NRestarts) > 0 || unit.ActiveState === 'activating',
    isEnabled: unit.UnitFileState === 'enabled',
    isMasked: unit.UnitFileState?.startsWith('masked') === true,
    pid: Number(unit.MainPID ?? 0),
  };
}
