import type { Advice, Diagnostic } from '../../base/diagnostic.ts';
import { asDiagnostic, SetupError } from '../../base/errors.ts';
import { PROGRAM } from '../../cli/table.ts';

/** What would end the member, keep it or CTDB from starting again, or give a key away. Or why that cannot be told. */
export interface Risk extends Omit<Diagnostic, 'id'> {
  /** Only this process cannot tell, for lack of privileges. */
  readonly isNote?: boolean;
  /** `join` ends it. */
  readonly isRepairable?: boolean;
  /** The rest of the remedy, which stops the running member. `findDrift` adds it where that is safe. */
  readonly restart?: Advice;
}

export const JOIN = `run ${PROGRAM} join with this node's latest bundle`;

export const repairable = (message: string, more?: string): Risk => ({
  message,
  remedy: more === undefined ? JOIN : `${JOIN}; ${more}`,
  isRepairable: true,
});

/** What root could have told is only a note for another user. */
export const unlessNotRoot = (risk: Risk): Risk =>
  process.getuid?.() === 0 ? risk : { ...risk, remedy: 'run check as root for that', isNote: true };

/** This process lacks a privilege, as root does in CTDB's domain of SELinux. Nothing is wrong with the node. */
export class ConfinedError extends SetupError {}

/** For `catch`: what could not be found out is a risk too. */
export const doubt =
  (about: string) =>
  (error: unknown): Risk[] => {
    const message = `cannot tell ${about}: ${asDiagnostic(error).message}`;
    if (error instanceof ConfinedError) return [{ message, remedy: error.remedy, isNote: true }];
    return [unlessNotRoot({ message, remedy: 'fix that, and repeat the command' })];
  };
