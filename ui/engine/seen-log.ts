// The log of a server that ran elsewhere, whole: what its lines say of it, one after the other.

import type { Cell, ServerView } from './frame.ts';
import type { Seen } from './seen.ts';

/** The page shows fewer. Thousands of entries in each of thousands of steps fill all memory. */
const CELLS_SHOWN = 40;

export type LogPart = Pick<ServerView, 'base' | 'cells'>;

export class SeenLog {
  #cells: readonly Cell[] = [];
  /** One that came whole may be told again a hundred thousand times: it is shared, and not changed. */
  #own: Cell[] | null = null;
  /** Until then it may hold anything. */
  isTold = false;
  /** Its server has since committed beyond its end, so a change was not printed. */
  isBehind = false;

  get cells(): readonly Cell[] {
    return this.#cells;
  }

  /** Returns its end, which is all that is shown of it. */
  change({ from, cells }: NonNullable<Seen['log']>): LogPart {
    [this.isTold, this.isBehind] = [true, false];
    if (from === 1) {
      [this.#cells, this.#own] = [cells, null];
    } else {
      this.#own ??= [...this.#cells];
      this.#own.length = Math.min(this.#own.length, from - 1);
      for (const cell of cells) this.#own.push(cell);
      this.#cells = this.#own;
    }
    return this.#end();
  }

  #end(): LogPart {
    const hidden = Math.max(0, this.#cells.length - CELLS_SHOWN);
    const base = { index: hidden, term: this.#cells[hidden - 1]?.term ?? 0 };
    const isKept = hidden === 0 && this.#own === null;
    return { base, cells: isKept ? this.#cells : this.#cells.slice(hidden) };
  }
}
