// The times of the checks of a backup location, and the report of files that it has lost, for the server and the library.

import { type Clock, wallOf } from '../base/clock.ts';

export const LOCATION_CHECK = {
  everyMs: 20_000,
  /** The pause after a check that has failed. */
  retryMs: 5000,
  /** A location that has not answered for this long counts as unreadable. */
  stallMs: 30_000,
} as const;

/** A new backup follows within seconds, but does not bring the earlier ones back. So the report has to outlast it. */
const REPORTED_MS = 600_000;

export class BackupLoss {
  readonly #clock: Clock;
  #last: { readonly text: string; readonly at: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Null unless files were lost lately. */
  get text(): string | null {
    const last = this.#last;
    return last !== null && this.#clock.now() - last.at < REPORTED_MS ? last.text : null;
  }

  /** Returns the report. */
  add(why: string): string {
    const date = new Date(wallOf(this.#clock)).toISOString();
    const text = `the backup location has lost data, as found at ${date}: ${why}. A new full backup follows, but earlier times may be lost. Check that its volume is mounted, and that nothing else changes its files`;
    this.#last = { text, at: this.#clock.now() };
    return text;
  }
}
