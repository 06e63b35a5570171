import type { Clock, Disposer } from '../base/clock.ts';
import { EtcdError } from '../base/errors.ts';
import type { AbortReason, CallOptions, Member } from './member.ts';
import { asEtcdError, meaningOf, silence, summary } from './member-failures.ts';

// A member that has refused is asked again while the call waits for the others: one damaged record fails TLS, too.
const REFUSAL_RETRY_MS = 500;

/** The part of a member that a call needs. */
export type Callable = Pick<Member, 'endpoint' | 'close' | 'waitsFor'>;

/** The durations of one call, in milliseconds, from the timing of the configuration. */
export interface CallTiming {
  /** Timeout of one attempt on one member. */
  readonly attemptMs: number;
  /** With a distant deadline, an attempt gets a quarter of the time left, up to this. */
  readonly longestAttemptMs?: number;
  /** Timeout of one attempt in which the member checks a password; `attemptMs` when undefined. */
  readonly loginMs?: number;
  /** From the start of one attempt until the next member is asked as well. */
  readonly hedgeDelayMs: number;
  /** From the failure of a member until it is asked again. */
  readonly retryDelayMs: number;
}

/** Sends the request to one member. It can run again, on the same or another member, whatever the result of earlier calls. */
export type Send<M extends Callable, T> = (member: M, call: CallOptions) => Promise<T>;

/** What one call needs in addition to the members. */
export interface HedgedCallOptions<M extends Callable> {
  readonly clock: Clock;
  readonly timing: CallTiming;
  /** When the call is given up, on the scale of `Clock.now()`. */
  readonly deadlineMs: number;
  /** Aborted when the response is no longer needed. */
  readonly signal: AbortSignal | undefined;
  /**
   * What happens to running attempts when `signal` is aborted. `cancel` gives them up. `await` waits for them,
   * because their responses tell what must be undone. In both cases no new attempt begins.
   */
  readonly afterAbort: 'cancel' | 'await';
  /** Called with the member whose response was taken. */
  readonly onResponse: (member: M) => void;
  /** Called for each attempt that fails while the call is open. */
  readonly onFailure: (error: EtcdError) => void;
}

/** One request to one member. */
interface Attempt {
  readonly controller: AbortController;
  readonly startedAtMs: number;
  stopTimer: Disposer;
}

/** The state of one member within one call. */
interface Candidate<M> {
  readonly member: M;
  tries: number;
  /** Not asked before this instant, on the scale of `Clock.now()`. */
  notBeforeMs: number;
  attempt: Attempt | undefined;
  /** Of the last attempt that failed. */
  failure: EtcdError | undefined;
}

/**
 * One call to a cluster, from the first attempt to the response.
 *
 * Members are asked in the order given. When a member has failed, or has not answered within the hedge delay, the next
 * one is asked as well, and so on round the list. The first good response is taken. An attempt that reaches its time
 * limit is aborted with the reason `timeout`, which replaces its connection.
 */
export class HedgedCall<M extends Callable, T> {
  /**
   * The response. Rejects with an `EtcdError`: at once when the cluster as a whole refuses, or when each member has
   * refused; at `deadlineMs` with the last failure of each member; with kind `timeout` when the signal is aborted.
   */
  readonly response: Promise<T>;
  readonly #send: Send<M, T>;
  readonly #options: HedgedCallOptions<M>;
  readonly #candidates: readonly Candidate<M>[];
  readonly #resolve: (response: T) => void;
  readonly #reject: (error: EtcdError) => void;
  readonly #onAbort = (): void => {
    if (this.#options.afterAbort === 'cancel') this.#endUnwanted();
    else this.#step();
  };
  #isSettled = false;
  /** When the next member may be asked beside those that are being asked. */
  #hedgeAtMs = -Infinity;
  #stopTimer: Disposer = () => undefined;

  constructor(members: readonly M[], send: Send<M, T>, options: HedgedCallOptions<M>) {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    this.response = promise;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#send = send;
    this.#options = options;
    this.#candidates = members.map((member) => ({
      member,
      tries: 0,
      notBeforeMs: -Infinity,
      attempt: undefined,
      failure: undefined,
    }));
    options.signal?.addEventListener('abort', this.#onAbort);
    this.#step();
  }

  /** Starts the attempts that are due, and sets the timer for what is due next. */
  #step(nowMs = this.#options.clock.now()): void {
    if (this.#isSettled) return;
    this.#stopTimer();
    const { deadlineMs, signal } = this.#options;
    const isRefused = this.#candidates.every(
      ({ failure }) => failure && meaningOf(failure.kind) === 'refusal',
    );
    if (nowMs >= deadlineMs || isRefused) {
      this.#fail(summary(this.#candidates.map((candidate) => this.#failureOf(candidate, nowMs))));
      return;
    }
    const idle = this.#candidates.filter((candidate) => candidate.attempt === undefined);
    const isBusy = idle.length < this.#candidates.length;
    if (signal?.aborted === true) {
      if (isBusy) this.#wakeAt(deadlineMs);
      else this.#endUnwanted();
      return;
    }
    const readyMs = Math.min(...idle.map(({ notBeforeMs }) => notBeforeMs)); // Infinity when none is idle
    const dueMs = Math.max(readyMs, isBusy ? this.#hedgeAtMs : nowMs);
    if (nowMs < dueMs) {
      this.#wakeAt(Math.min(deadlineMs, dueMs));
      return;
    }
    const [next] = idle
      .filter(({ notBeforeMs }) => notBeforeMs <= nowMs)
      .sort((one, other) => one.tries - other.tries);
    if (next === undefined) return;
    this.#start(next, nowMs);
    this.#step(nowMs);
  }

  #wakeAt(atMs: number): void {
    this.#stopTimer = this.#options.clock.at(atMs, (nowMs) => {
      this.#step(nowMs);
    });
  }

  #start(candidate: Candidate<M>, nowMs: number): void {
    const { clock, timing, deadlineMs } = this.#options;
    const shareMs = Math.min((deadlineMs - nowMs) / 4, timing.longestAttemptMs ?? 0);
    const endsAtMs = Math.min(nowMs + Math.max(timing.attemptMs, shareMs), deadlineMs);
    const attempt: Attempt = {
      controller: new AbortController(),
      startedAtMs: nowMs,
      stopTimer: clock.at(endsAtMs, () => {
        this.#timeOut(candidate, attempt, endsAtMs);
      }),
    };
    candidate.attempt = attempt;
    candidate.tries += 1;
    this.#hedgeAtMs = nowMs + timing.hedgeDelayMs;
    this.#send(candidate.member, { signal: attempt.controller.signal }).then(
      (response) => {
        // The response of an attempt that was given up is taken too, because a call can be carried out more than
        // once.
        if (candidate.attempt === attempt) this.#end(candidate);
        if (this.#isSettled) return;
        this.#options.onResponse(candidate.member);
        this.#settle();
        this.#resolve(response);
      },
      (error: unknown) => {
        if (candidate.attempt === attempt)
          this.#attemptFailed(candidate, asEtcdError(error, candidate.member.endpoint));
      },
    );
  }

  #timeOut(candidate: Candidate<M>, attempt: Attempt, atMs: number): void {
    const { clock, timing, deadlineMs } = this.#options;
    const { startedAtMs } = attempt;
    // bcrypt makes the check of a password slow, and a second attempt would start it again. So the attempt gets the
    // longer limit, and other members are asked meanwhile.
    const loginEndsAtMs = Math.min(startedAtMs + (timing.loginMs ?? timing.attemptMs), deadlineMs);
    if (atMs < loginEndsAtMs && candidate.member.waitsFor?.() === 'login') {
      attempt.stopTimer = clock.at(loginEndsAtMs, () => {
        this.#timeOut(candidate, attempt, loginEndsAtMs);
      });
      return;
    }
    // An attempt that was cut short tells less than the failure before it.
    if (atMs >= startedAtMs + timing.attemptMs) candidate.failure = undefined;
    const failure = this.#failureOf(candidate, atMs);
    this.#end(candidate, 'timeout');
    this.#attemptFailed(candidate, failure);
  }

  #attemptFailed(candidate: Candidate<M>, error: EtcdError): void {
    this.#end(candidate);
    if (this.#isSettled) return;
    const { clock, timing, onFailure } = this.#options;
    candidate.failure = error;
    onFailure(error);
    const meaning = meaningOf(error.kind);
    if (meaning === 'final') {
      this.#fail(error);
      return;
    }
    candidate.notBeforeMs = clock.now() + (meaning === 'refusal' ? REFUSAL_RETRY_MS : timing.retryDelayMs);
    this.#hedgeAtMs = -Infinity; // after a failure the next member is asked without the hedge delay
    this.#step();
  }

  /** The last failure of a member, or its silence until `nowMs`. */
  #failureOf({ member, attempt, failure }: Candidate<M>, nowMs: number): EtcdError {
    if (failure !== undefined) return failure;
    if (attempt === undefined) return new EtcdError('timeout', member.endpoint, 'no answer');
    return silence(member.endpoint, nowMs - attempt.startedAtMs, member.waitsFor?.());
  }

  /** Forgets the attempt of a member, and aborts it when there is a reason. */
  #end(candidate: Candidate<M>, reason?: AbortReason): void {
    const { attempt } = candidate;
    candidate.attempt = undefined;
    attempt?.stopTimer();
    if (reason !== undefined) attempt?.controller.abort(reason);
  }

  #fail(error: EtcdError): void {
    this.#settle();
    this.#reject(error);
  }

  #endUnwanted(): void {
    this.#fail(new EtcdError('timeout', '', 'the call was canceled', undefined, 'net-unwanted'));
  }

  /** Ends the call and aborts the attempts that still run. */
  #settle(): void {
    const { clock, timing, signal } = this.#options;
    this.#isSettled = true;
    this.#stopTimer();
    signal?.removeEventListener('abort', this.#onAbort);
    for (const candidate of this.#candidates) {
      if (candidate.attempt === undefined) continue;
      const silentMs = clock.now() - candidate.attempt.startedAtMs;
      this.#end(candidate, silentMs >= timing.hedgeDelayMs ? 'outrun' : 'unwanted');
    }
  }
}
