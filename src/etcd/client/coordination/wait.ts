// One overall timeout and abort signal for an operation that takes several calls, such as acquiring a lock.

import { onAbort } from '../../../core/base/abort.ts';
import { type Clock, pause, type Timer } from '../../../core/base/clock.ts';
import { Code, etcdErrors } from '../../api/errors.ts';
import { ClientError } from '../client-error.ts';
import type { CallSettings } from '../rpc/caller.ts';
import { CLOSED, isTransient } from '../rpc/failure.ts';
import { LockError, stopped } from './lock-error.ts';

const RETRY_MS = 50;
/** Limits a single call, to leave time for another server if the first does not answer. */
const CALL_MS_MAX = 3000;

export class Wait {
  readonly #clock: Clock;
  readonly #until: number;
  readonly #outer: AbortSignal | undefined;
  readonly #forget: () => void;
  readonly #controller = new AbortController();
  readonly #timer: Timer | null;
  readonly #end = () => this.#controller.abort();

  /** With a `waitMs` of 0, every call is tried once. */
  constructor(clock: Clock, waitMs: number, signal?: AbortSignal) {
    this.#clock = clock;
    this.#until = clock.now() + waitMs;
    const isBounded = waitMs > 0 && waitMs !== Number.POSITIVE_INFINITY;
    this.#timer = isBounded ? clock.after(waitMs, this.#end) : null;
    this.#outer = signal;
    this.#forget = onAbort(signal, this.#end);
  }

  /** Aborted when the wait is over, for whatever reason. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isOver(): boolean {
    return this.signal.aborted || this.#clock.now() >= this.#until;
  }

  /** Ends the wait, and cancels its calls in flight. */
  end(): void {
    this.#timer?.cancel();
    this.#forget();
    this.#end();
  }

  /** Retries an idempotent call until it succeeds, fails permanently, or the wait is over. */
  async retry<T>(call: (settings: CallSettings) => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await call({ deadlineMs: CALL_MS_MAX, signal: this.signal });
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (error.text === CLOSED) throw stopped();
        if (!isUnanswered(error) || this.isOver) throw error;
        await this.pause();
      }
    }
  }

  pause(): Promise<void> {
    return pause(this.#clock, RETRY_MS);
  }

  /** Converts the error that ended the wait for `what` into the error for the caller. */
  errorForCaller(what: string, error: unknown): unknown {
    if (this.#outer?.aborted === true) {
      const { reason } = this.#outer;
      return new LockError('ABORTED', `the wait for ${what} was aborted.`, { cause: reason });
    }
    const isTimeout = error instanceof ClientError && (isUnanswered(error) || this.signal.aborted);
    return isTimeout ? unanswered(error) : error;
  }
}

function unanswered(cause: ClientError): LockError {
  if (cause.text.includes(etcdErrors.noLeader.text)) {
    const text =
      'no leader is known. Try again; if this persists, check that a majority of the servers are running.';
    return new LockError('NO_LEADER', text, { cause });
  }
  const text = `no server has answered in time: ${cause.text}. Check the endpoints, and that a majority of the servers are running.`;
  return new LockError('TIMEOUT', text, { cause });
}

export function isUnanswered(error: ClientError): boolean {
  return error.code === Code.DEADLINE_EXCEEDED || isTransient(error);
}
