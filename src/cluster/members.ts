/**
 * The folder `cluster` makes one call to a cluster of several members, as if the cluster were one server. It also
 * declares the port to one member (`member.ts`).
 *
 * It guarantees the response of one member, or an error that says how each member failed. It does not guarantee which
 * member answers, nor that a call is carried out only once, nor that a response is up to date. What a response proves
 * about the lock is decided in `lock`.
 */
import type { Clock, Disposer } from '../base/clock.ts';
import type { EtcdError } from '../base/errors.ts';
import type { Member } from './member.ts';
import { type Send, type Callable, type CallTiming, HedgedCall } from './hedged-call.ts';

/**
 * The members of the cluster. `call` sends one request to as many of them as it takes (see `HedgedCall`). The member whose
 * response was taken is asked first from then on. Code that wants the response of a certain member calls that member
 * itself.
 */
export class Members<M extends Callable = Member> {
  /** In the order of the configuration. */
  readonly all: readonly M[];
  readonly #clock: Clock;
  readonly #timing: CallTiming;
  readonly #onFailure: (error: EtcdError) => void;
  readonly #failsOver: boolean;
  readonly #onMove = new Set<() => void>();
  #preferred: M;

  /**
   * @param onFailure called for each attempt that fails while its call is open; for the log
   * @param failsOver false: `call` uses only the first member (`allow_reconnect = no`)
   */
  constructor(
    all: readonly M[],
    clock: Clock,
    timing: CallTiming,
    onFailure: (error: EtcdError) => void = () => undefined,
    failsOver = true,
  ) {
    const [first] = all;
    if (first === undefined) throw new Error('Cannot call a cluster without members');
    this.all = all;
    this.#preferred = first;
    this.#clock = clock;
    this.#timing = timing;
    this.#onFailure = onFailure;
    this.#failsOver = failsOver;
  }

  /** The member that is asked first: the one that answered last. */
  get preferred(): M {
    return this.#preferred;
  }

  /** Prefers the next member, after a call that none has answered. */
  preferNext(): void {
    this.#prefer(this.#inOrder()[1] ?? this.#preferred);
  }

  /**
   * Calls `moved` each time another member becomes the preferred one.
   * @returns the function that stops this
   */
  onMove(moved: () => void): Disposer {
    this.#onMove.add(moved);
    return () => {
      this.#onMove.delete(moved);
    };
  }

  close(): void {
    for (const member of this.all) member.close();
  }

  /**
   * Asks until one member gives a good response. Rejects with an `EtcdError`, as `HedgedCall.response` does.
   * @param deadlineMs when the call is given up, on the scale of `Clock.now()`
   * @param afterAbort see `HedgedCallOptions`
   */
  call<T>(
    send: Send<M, T>,
    deadlineMs: number,
    signal?: AbortSignal,
    afterAbort: 'cancel' | 'await' = 'cancel',
  ): Promise<T> {
    return new HedgedCall(this.#inOrder(), send, {
      clock: this.#clock,
      timing: this.#timing,
      deadlineMs,
      signal,
      afterAbort,
      onResponse: (member) => {
        this.#prefer(member);
      },
      onFailure: this.#onFailure,
    }).response;
  }

  /** The members that are asked, from the preferred one on. */
  #inOrder(): readonly M[] {
    const from = this.all.indexOf(this.#preferred);
    return this.#failsOver ? [...this.all.slice(from), ...this.all.slice(0, from)] : [this.#preferred];
  }

  #prefer(member: M): void {
    if (member === this.#preferred) return;
    this.#preferred = member;
    for (const moved of [...this.#onMove]) moved();
  }
}
