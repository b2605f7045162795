// One call of a scheduled function: its abort signal, its timeout, and the outcome that it counts as.

import { onAbort } from '../../../core/base/abort.ts';
import { contextOf, type InContext, type Timer } from '../../../core/base/clock.ts';
import { isHeld } from '../locks/lock.ts';
import type { ScheduledRun } from './definition.ts';
import type { RunEnded } from './observer.ts';
import type { HeldLock, RunParts } from './run-parts.ts';
import { dataOf, keyOf, type Run, type Stored } from './state.ts';

/** A run, and the handler and data that its schedule had when the attempt was claimed. */
export interface ClaimedRun extends Readonly<Run> {
  readonly stored: Stored | undefined;
}

export type RunResult = Pick<RunEnded, 'outcome' | 'error'>;

/** How long a function gets to stop after a timeout, a cancellation or the drain of stop(). */
export const STOP_MS = 1000;

export class Execution {
  readonly run: ScheduledRun;
  readonly #parts: RunParts;
  readonly #lock: HeldLock;
  readonly #abort = new AbortController();
  /** The function's context, for the listeners of the signal. */
  readonly #inContext: InContext;
  readonly #timers: Timer[] = [];
  /** The result that a timeout or a cancellation has decided, whatever the function does afterwards. */
  #verdict: RunResult | null = null;
  #settle: (result: RunResult) => void = () => {};
  #isOver = false;
  /** The function has read its signal or failed a check, and so may return early. */
  #mayStopEarly = false;

  constructor(parts: RunParts, lock: HeldLock, { due, attempt, stored }: ClaimedRun) {
    this.#parts = parts;
    this.#lock = lock;
    this.#inContext = contextOf(parts.clock);
    const watchSignal = () => {
      this.#mayStopEarly = true;
      return this.#abort.signal;
    };
    this.run = {
      name: lock.name,
      token: lock.token,
      get signal() {
        return watchSignal();
      },
      check: () => this.#check(),
      key: keyOf(parts.name, due),
      due: new Date(due),
      attempt,
      ...(stored && { id: parts.name, data: dataOf(stored) }),
    };
  }

  get isAborted(): boolean {
    return this.#abort.signal.aborted;
  }

  /** Whether the function has lost its lock without a way to notice. If it returns, it has done all its work. */
  get hasMissedLoss(): boolean {
    return !this.#mayStopEarly && !isHeld(this.#lock);
  }

  /** Calls the function. Never rejects. */
  async result(): Promise<RunResult> {
    const { timeoutMs } = this.#parts.policy;
    const { signal } = this.#lock;
    const forget = onAbort(signal, () => this.#abortWith(signal.reason));
    if (timeoutMs !== null) this.after(timeoutMs, () => this.#timeOut(timeoutMs));
    const result = await new Promise<RunResult>(resolve => {
      this.#settle = resolve;
      void this.#call().then(resolve);
    });
    this.#isOver = true;
    forget();
    this.stopTimers();
    return result;
  }

  cancel(): void {
    const reason = this.#parts.error('ABORTED', `the run ${this.run.key} was cancelled.`);
    this.#stop({ outcome: 'cancelled' }, reason);
  }

  /** Starts a timer that ends with the execution. */
  after(ms: number, fire: () => void): void {
    this.#timers.push(this.#parts.clock.after(ms, fire));
  }

  stopTimers(): void {
    for (const timer of this.#timers.splice(0)) timer.cancel();
  }

  #check(): void {
    if (this.#verdict !== null) throw this.#abort.signal.reason;
    this.#mayStopEarly ||= !isHeld(this.#lock);
    this.#lock.check();
  }

  #timeOut(timeoutMs: number): void {
    const text = `the run ${this.run.key} did not finish within timeoutMs (${timeoutMs} ms).`;
    const error = this.#parts.error('TIMEOUT', text);
    this.#stop({ outcome: 'timed-out', error }, error);
  }

  #stop(verdict: RunResult, reason: Error): void {
    if (this.#isOver || this.#verdict !== null) return;
    this.#verdict = verdict;
    this.after(STOP_MS, () => {
      this.#parts.warn(
        `the run ${this.run.key} has ignored its signal (${verdict.outcome}). The schedule continues, so later runs may overlap it. Pass run.signal to the calls that it waits for.`,
      );
      this.#settle(verdict);
    });
    this.#abortWith(reason);
  }

  #abortWith(reason: unknown): void {
    this.#inContext(() => this.#abort.abort(reason));
  }

  async #call(): Promise<RunResult> {
    try {
      await this.#parts.work(this.run);
      return this.#verdict ?? this.#returned();
    } catch (error) {
      // A function that rejects after it was told to stop has not failed.
      const wasAborted = !isHeld(this.#lock) || this.isAborted;
      return (
        this.#verdict ?? (wasAborted ? { outcome: 'interrupted' } : { outcome: 'failed', error })
      );
    }
  }

  /** A function that returns after its signal was aborted may have left its work unfinished. */
  #returned(): RunResult {
    const { key } = this.run;
    const { policy, warn } = this.#parts;
    if (!this.isAborted || this.hasMissedLoss) return { outcome: 'done' };
    if (policy.drainMs !== null) {
      warn(`the run ${key} returned after its signal was aborted, and counts as interrupted.`);
      return { outcome: 'interrupted' };
    }
    warn(
      `the run ${key} returned after its signal was aborted, and counts as done although its work may be incomplete. Set the schedule's option drainMs to have such a run repeated.`,
    );
    return { outcome: 'done' };
  }
}
