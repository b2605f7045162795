// Decides which puts are appends. LMDB splits a full page in halves, so ascending keys leave every page partly empty. An
// append starts a new page instead, but LMDB skips it without an error unless its key is the greatest of the table.

import { compareBytes, EMPTY } from '../bytes.ts';
import { Scratch } from './scratch.ts';
import type { LmdbView } from './view.ts';

export class TableEnds {
  readonly #openView: () => LmdbView;
  /** By table: no key in the file, or on its way there, is greater. A removal leaves the bound as it is. */
  readonly #bounds: (Uint8Array | undefined)[] = [];
  readonly #copies: (Scratch | undefined)[] = [];

  constructor(openView: () => LmdbView) {
    this.#openView = openView;
  }

  /**
   * Records a put, and returns whether it may be an append. Must be called for every put, in the order in which LMDB gets
   * them. `key` is a physical key.
   */
  notePut(table: number, key: Uint8Array): boolean {
    this.#bounds[table] ??= this.#lastKeyInFile(table);
    if (compareBytes(key, this.#bounds[table]) <= 0) return false;
    this.#copies[table] ??= new Scratch();
    this.#bounds[table] = this.#copies[table].copyOf(key);
    return true;
  }

  #lastKeyInFile(table: number): Uint8Array {
    const view = this.#openView();
    try {
      return view.checkBounds(table, bounds => bounds.lastKey()) ?? EMPTY;
    } finally {
      view.release();
    }
  }
}
