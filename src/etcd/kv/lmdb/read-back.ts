// Verifies that a layer's changes have reached their places. A damaged key misleads LMDB's search without an error, so a
// write can miss the record that it should replace or remove, or land where no read will look.

import { Table } from '../backend/backend.ts';
import type { Overlay } from '../backend/overlay.ts';
import { EMPTY } from '../bytes.ts';
import { ChangeWalk } from './blobs.ts';
import type { Bounds } from './bounds.ts';
import { forgetSharedBuffer } from './shared-buffer.ts';
import type { LmdbView } from './view.ts';

export class ReadBack {
  readonly #view: LmdbView;
  readonly #walk: ChangeWalk;
  /**
   * An overwrite or removal that misses its record leaves one record too many. So if LIVE has grown as expected, only its
   * new keys need a search. Another count alone is not taken for damage, because it relies on the callers' `isNew`.
   */
  readonly #hasExpectedCount: boolean;
  #previous: Uint8Array | null = null;

  /** `view` shows the state after the write, in which LIVE has `liveGrowth` more records than before. */
  constructor(view: LmdbView, changes: Overlay, liveGrowth: number) {
    this.#view = view;
    this.#walk = new ChangeWalk(changes);
    this.#hasExpectedCount = liveGrowth === changes.countDelta(Table.LIVE, EMPTY, null);
  }

  /** Checks changes up to either limit, and returns true at their end. Reports and throws damage. */
  step(changesMax: number, bytesMax: number): boolean {
    const walk = this.#walk;
    // A buffer that lmdb has replaced may still hold an older, intact record of the same key.
    forgetSharedBuffer();
    for (let i = 0, bytes = 0; i < changesMax && bytes < bytesMax; i++) {
      const { table } = walk;
      if (!walk.next()) return true;
      if (i === 0 || walk.table !== table) this.#previous = null;
      if (this.#hasExpectedCount && walk.hasOldRecord) continue;
      bytes += this.#view.checkBounds(walk.table, this.#check);
    }
    return false;
  }

  /** Returns the bytes that it has read. */
  readonly #check = (bounds: Bounds): number => {
    bounds.verifiedBytes = 0;
    bounds.checkWritten(this.#walk, this.#previous);
    this.#previous = this.#walk.key;
    return bounds.verifiedBytes;
  };
}
