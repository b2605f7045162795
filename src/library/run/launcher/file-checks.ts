// Schedules the keeper's checks of the path while no application runs on this node. They come one at a time.

import { messageOf } from '../../../core/base/errors.ts';
import type { DataKeeper } from './data-keeper.ts';
import type { EpochParts } from './epoch.ts';

const CHECK_MS = 1000;
/** A copy that has not been up to date for this long no longer counts. */
const CURRENT_MS = 10_000;

export class FileChecks {
  /** The check in progress. It never rejects. */
  pending: Promise<void> | null = null;
  readonly #keeper: DataKeeper;
  readonly #parts: Pick<EpochParts, 'clock' | 'log'>;
  #dueAt = 0;
  #problem: string | null = null;
  /** The beginning of the last check that has succeeded, or else of the first one. Null until that has begun. */
  #currentAt: number | null = null;

  constructor(keeper: DataKeeper, parts: Pick<EpochParts, 'clock' | 'log'>) {
    this.#keeper = keeper;
    this.#parts = parts;
  }

  /** Rule `unfit-standby`: the reason why this node could not take over at once, or null. */
  get unreadyText(): string | null {
    if (this.#problem !== null) return `Its last check has failed: ${this.#problem}.`;
    const ageMs = this.#parts.clock.now() - (this.#currentAt ?? Infinity);
    if (ageMs < CURRENT_MS) return null;
    return `It has been comparing or updating its copy for more than ${CURRENT_MS / 1000} s.`;
  }

  /** Returns whether a check has begun. @param isUrgent It begins before its time, unless the last one has failed. */
  beginIfDue(isUrgent: boolean, signal: AbortSignal): boolean {
    const { clock, log } = this.#parts;
    const isDue = clock.now() >= this.#dueAt || (isUrgent && this.#problem === null);
    if (!isDue || this.pending !== null || signal.aborted) return false;
    const begunAt = clock.now();
    this.#currentAt ??= begunAt;
    const checked = (problem: string | null): void => {
      // A long check has left the batches of its time to the next one.
      if (problem === null) this.#currentAt = begunAt;
      if (problem !== null && problem !== this.#problem) log('error', problem);
      this.#problem = problem;
      this.pending = null;
      this.#dueAt = clock.now() + CHECK_MS;
    };
    this.pending = this.#keeper.check(signal).then(
      () => checked(null),
      error => checked(signal.aborted ? null : messageOf(error)),
    );
    return true;
  }

  /** Call it after an epoch, whose data is the next copy. */
  restart(): void {
    this.#problem = null;
    this.#currentAt = null;
    this.#dueAt = 0;
  }
}
