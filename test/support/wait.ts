import { setTimeout as delay } from 'node:timers/promises';
import { patienceMs } from './real-time.ts';

/**
 * Looks again and again until `look` yields something other than undefined, null, false or an empty string, and resolves
 * to that.
 * Rejects with `what` and the time when it does not come true in time, or with whatever `look` throws.
 */
export async function waitFor(what, look, options = {}) {
  const { everyMs = 20 } = options;
  const withinMs = patienceMs(options.withinMs ?? 10_000);
  const endMs = performance.now() + withinMs;
  for (;;) {
    // Read first: a look that began in time and came back late says nothing about the end of the time.
    const isLast = performance.now() > endMs;
    const found = await look();
    if (![undefined, null, false, ''].includes(found)) return found;
    if (isLast) throw new Error(`Waited ${withinMs} ms in vain for this: ${what}`);
    await delay(everyMs);
  }
}

/** Rejects when `promise` has not settled within the time; `what` names what was awaited. */
export async function within(what, limitMs, promise) {
  const withinMs = patienceMs(limitMs);
  const giveUp = new AbortController();
  const late = delay(withinMs, undefined, { signal: giveUp.signal }).then(
    () => {
      throw new Error(`Waited ${withinMs} ms in vain for this: ${what}`);
    },
    // Aborted because the promise won the race: nobody looks at this outcome any more.
    () => new Promise(() => undefined),
  );
  try {
    return await Promise.race([promise, late]);
  } finally {
    giveUp.abort();
  }
}
