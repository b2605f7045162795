// The drain of a node's locks and elections, between a signal and close().

import type { Clock } from '../../../core/base/clock.ts';
import { stoppedError } from '../../../core/base/errors.ts';

/** A wait for locks that lasts this long is logged. */
const REMIND_MS = 3000;
const NAMES_MAX = 5;

interface LockDrainParts {
  readonly clock: Clock;
  /** The names of the locks and elections that the user holds. */
  held(): readonly string[];
  warn(text: string): void;
}

export class LockDrain {
  readonly #parts: LockDrainParts;
  #elections = new AbortController();
  #period: { readonly halfAt: number; readonly endsAt: number } | null = null;
  #waiting: Promise<void> | null = null;
  #wake: () => void = () => {};

  constructor(parts: LockDrainParts) {
    this.#parts = parts;
  }

  get hasBegun(): boolean {
    return this.#period !== null;
  }

  /** The signal that ends an election that is called now. */
  get electionSignal(): AbortSignal {
    return this.#elections.signal;
  }

  /**
   * Whether new requests are held back. The work that drains may need another lock, so the first half of the drain grants
   * them. If the second half did too, a busy process would always hold a lock, and close() would cut off that work.
   */
  get holdsBackRequests(): boolean {
    return this.#waiting !== null && this.#parts.clock.now() >= this.#period!.halfAt;
  }

  /** Ends the present elections. A job or request that is draining may still call a new one. */
  begin(drainMs: number): void {
    const now = this.#parts.clock.now();
    this.#period ??= { halfAt: now + drainMs / 2, endsAt: now + drainMs };
    const present = this.#elections;
    this.#elections = new AbortController();
    present.abort(stoppedError('not-applied'));
  }

  /** Ends all elections, and waits until the user holds no lock or the time is up. Call it after the jobs and requests. */
  finish(): Promise<void> {
    this.#waiting ??= this.#waitUntil(this.#period!.endsAt);
    return this.#waiting;
  }

  /** Called when a lock is released or lost. */
  changed(): void {
    this.#wake();
  }

  async #waitUntil(endsAt: number): Promise<void> {
    const { clock, held } = this.#parts;
    this.#elections.abort(stoppedError('not-applied'));
    let isOver = clock.now() >= endsAt;
    const limit = clock.after(Math.max(0, endsAt - clock.now()), () => {
      isOver = true;
      this.#wake();
    });
    const reminder = clock.after(REMIND_MS, () => this.#remind(endsAt));
    while (!isOver && held().length > 0) await new Promise<void>(resolve => (this.#wake = resolve));
    limit.cancel();
    reminder.cancel();
  }

  #remind(endsAt: number): void {
    const { clock, held, warn } = this.#parts;
    const names = JSON.stringify(held().slice(0, NAMES_MAX));
    const seconds = Math.ceil((endsAt - clock.now()) / 1000);
    warn(
      `the shutdown waits up to ${seconds} s more (drainMs) for the release of ${names}. For a lock that a process holds for its whole life, use elect(), and end the work when its signal is aborted.`,
    );
  }
}
