import type { RunCommand } from '../base/command.ts';
import { mustRun } from '../bundle/system.ts';

export interface UnitState {
  /** Also while it starts, stops or waits for its restart. */
  readonly isRunning: boolean;
  readonly isActive: boolean;
  readonly isEnabled: boolean;
  readonly isMasked: boolean;
}

/** A unit that does not exist is neither running nor enabled. */
export async function readUnit(run: RunCommand, service: string): Promise<UnitState> {
  const text = await mustRun(run, 'systemctl', 'show', '--property=ActiveState,UnitFileState', service);
  return {
    isRunning: !/^ActiveState=(?:inactive|failed)$/m.test(text),
    isActive: /^ActiveState=active$/m.test(text),
    isEnabled: /^UnitFileState=enabled$/m.test(text),
    isMasked: /^UnitFileState=masked/m.test(text),
  };
}
