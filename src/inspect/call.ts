/** Calls to one particular member, unlike those of `Members`, which go on to the next one. */
import type { Clock } from '../base/clock.ts';
import { EtcdError } from '../base/errors.ts';
import type { CallOptions } from '../cluster/member.ts';

// Twice the helper's own 1.5 s for an attempt, so that a slow member can be told from a silent one.
export const CALL_TIMEOUT_MS = 3_000;

/**
 * Runs `call` with a signal that is aborted after `timeoutMs`.
 * @param onTimeout called just before the abort
 */
export async function withTimeout<T>(
  clock: Clock,
  call: (options: CallOptions) => Promise<T>,
  timeoutMs = CALL_TIMEOUT_MS,
  onTimeout?: () => void,
): Promise<T> {
  const controller = new AbortController();
  const stopTimer = clock.at(clock.now() + timeoutMs, () => {
    onTimeout?.();
    controller.abort('timeout');
  });
  try {
    return await call({ signal: controller.signal });
  } finally {
    stopTimer();
  }
}

/** For `catch`: makes a value of a failed call, and lets every other exception pass. */
export function catchEtcdError(error: unknown): EtcdError {
  if (error instanceof EtcdError) return error;
  throw error;
}

/** Resolves to undefined when the member does not respond, or refuses. */
export async function tryCall<T>(
  clock: Clock,
  call: (options: CallOptions) => Promise<T>,
): Promise<T | undefined> {
  const response = await withTimeout(clock, call).catch(catchEtcdError);
  return response instanceof EtcdError ? undefined : response;
}
