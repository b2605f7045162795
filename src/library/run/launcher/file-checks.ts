// Schedules the keeper's checks of the path while no application runs on this node. They come one at a time.

import { messageOf } from '../../../core/base/errors.ts';
import type { EpochParts } from './epoch.ts';
import type { FileKeeper } from './file-keeper.ts';

const CHECK_MS = 1000;

export class FileChecks {
  /** The check in progress. It never rejects. */
  pending: Promise<void> | null = null;
  readonly #keeper: FileKeeper;
  readonly #parts: Pick<EpochParts, 'clock' | 'log'>;
  #dueAt = 0;
  #problem: string | null = null;

  constructor(keeper: FileKeeper, parts: Pick<EpochParts, 'clock' | 'log'>) {
    this.#keeper = keeper;
    this.#parts = parts;
  }

  /** Returns whether a check has begun. @param isUrgent It begins before its time, unless the last one has failed. */
  beginIfDue(isUrgent: boolean, signal: AbortSignal): boolean {
    const { clock, log } = this.#parts;
    const isDue = clock.now() >= this.#dueAt || (isUrgent && this.#problem === null);
    if (!isDue || this.pending !== null || signal.aborted) return false;
    const checked = (problem: string | null): void => {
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

  makeDue(): void {
    this.#dueAt = 0;
  }
}
