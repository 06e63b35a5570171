/** Why ctdbd gave no answer. Only the tool's own words mean that it does not run: the tool also fails for other reasons. */
import type { CommandOutcome } from '../../base/command.ts';
import { errorText } from '../../base/errors.ts';

export interface NoAnswer {
  /** `missing`: CTDB is not installed; installation.ts finds the tool of a ctdbd that runs. */
  readonly state: 'missing' | 'stopped' | 'hung' | 'unknown';
  /** A sentence without its period. */
  readonly reason: string;
}

// What connect(2) says about the socket: ENOENT after a shutdown, ECONNREFUSED after a crash, EACCES to other users.
const NOT_RUNNING = ['2', '111'];
const FORBIDDEN = '13';

/** @param outcome of a call of `ctdb` that has failed */
export function noAnswerOf(outcome: CommandOutcome): NoAnswer {
  const unknown = (why: string): NoAnswer => ({ state: 'unknown', reason: `the program ctdb fails: ${why}` });
  switch (outcome.kind) {
    case 'missing':
      return { state: 'missing', reason: 'CTDB is not installed on this node' };
    case 'timeout':
      return { state: 'hung', reason: 'ctdbd on this node does not answer' };
    case 'killed':
      return unknown(outcome.signal);
    case 'failed':
      return unknown(outcome.reason);
    case 'exited': {
      const errno = /^connect\(\) failed, errno=(\d+)/m.exec(outcome.stderr)?.[1] ?? '';
      if (NOT_RUNNING.includes(errno))
        return { state: 'stopped', reason: 'CTDB is not running on this node' };
      if (errno === FORBIDDEN) return { state: 'unknown', reason: 'only root may ask ctdbd' };
      return unknown(errorText(outcome.stderr) || `exit status ${outcome.code}`);
    }
  }
}

export const isDown = ({ state }: { readonly state: string }): boolean =>
  state === 'missing' || state === 'stopped';
