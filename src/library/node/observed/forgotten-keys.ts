// Counts and reports the idempotency keys that the full table drops before their time.

import type { Clock } from '../../../core/base/clock.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import { localProblem } from '../../../shared/health/problems.ts';

const HOUR_MS = 3_600_000;
const PROMISED_MS = 24 * HOUR_MS;

export class ForgottenKeys {
  count = 0;
  readonly #clock: Clock;
  readonly #warn: (text: string) => void;
  #ageMs = 0;
  #forgottenAt = Number.NEGATIVE_INFINITY;
  #hasWarned = false;

  constructor(clock: Clock, warn: (text: string) => void) {
    this.#clock = clock;
    this.#warn = warn;
  }

  evicted(ageMs: number, count: number): void {
    if (ageMs >= PROMISED_MS) return;
    this.count += count;
    this.#ageMs = ageMs;
    this.#forgottenAt = this.#clock.now();
    if (this.#hasWarned || ageMs >= HOUR_MS) return;
    this.#hasWarned = true;
    this.#warn(
      `the table of idempotency keys is full, and forgets keys after ${Math.round(ageMs / 1000)} s. A later retry is applied again. Use keys only for commands that need them, or keep them in your own state.`,
    );
  }

  get problems(): LocalProblem[] {
    const isRecent = this.#clock.now() - this.#forgottenAt < HOUR_MS;
    return localProblem(
      'KEYS_FORGOTTEN',
      isRecent && `The last one was ${Math.round(this.#ageMs / 1000)} s old.`,
    );
  }
}
