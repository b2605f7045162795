// Writes the batches of one epoch. A batch of one part overwrites its pages in one transaction. A larger one adds rows that
// count only once its last transaction moves the pointer, and the rows that they replace are deleted later. Each written
// row gets its batch, by which the standbys find it (rule 20).

import {
  type FileSize,
  formatOf,
  type Page,
  POINTER_TABLE,
  type Pointer,
  READ_POINTER,
  type RowKey,
} from '../../sqlite/import-export/page-tables.ts';
import type { RosterChange } from '../decisions/roster.ts';
import { changeRoster, type RunState, type Statements } from './run-state.ts';
import { deleteRowsOf, deleting, PAGES, tidyStep } from './tidying.ts';

/** Pages that fit one transaction. A later page replaces an earlier one with its number. */
export interface Part {
  readonly pages: readonly Page[];
  /** Set in the last part of a batch. */
  readonly size?: FileSize;
  /** Set in the last part if the batch leaves blocks beyond the end of a folder's file. */
  readonly shrinks?: boolean;
  /** This part and all earlier ones are in the local state before the next is asked for. */
  readonly mustLand?: boolean;
}

/** The changes from one state of the data to a later one. It has no part if there are none. */
export type Batch = AsyncIterable<Part>;

export class Deposed extends Error {
  constructor() {
    super('another node has taken over');
  }
}

const ADD = `REPLACE INTO ${PAGES} VALUES (?, ?, ?)`;
const OVERWRITE = `UPDATE ${PAGES} SET bytes = ?, batch = ? WHERE rowid =
  (SELECT rowid FROM ${PAGES} WHERE number = ? ORDER BY batch DESC LIMIT 1)`;
const DELETE_OLDER = `DELETE FROM ${PAGES} WHERE number = ? AND batch < ?`;
const MOVE = `UPDATE ${POINTER_TABLE} SET format = ?, batch = ?, pageSize = ?, pageCount = ?, untidy = ?`;
const DELETE_UNCOMMITTED = deleting('batch > ?');

export class PageWriter {
  /** True from the proposal of a batch's last part until it is known to be committed. */
  isInDoubt = false;
  onBatch: (batch: number) => void = () => {};
  readonly #state: RunState;
  readonly #signal: AbortSignal;
  #pointer: Pointer;
  /** What the rows up to this one have made obsolete is deleted. */
  #tidiedTo: RowKey | null = null;

  private constructor(state: RunState, pointer: Pointer, signal: AbortSignal) {
    this.#state = state;
    this.#pointer = pointer;
    this.#signal = signal;
  }

  /** Rule 1: commits the election's token. From then on the state refuses the batches of earlier epochs. */
  static async claim(
    state: RunState,
    { cluster, epoch }: Pick<Pointer, 'cluster' | 'epoch'>,
    signal: AbortSignal,
  ): Promise<PageWriter> {
    const pointer = await state.transaction(sql => {
      // The tokens of the cluster that made a restored backup are not comparable.
      const claim = `UPDATE ${POINTER_TABLE} SET cluster = ?, epoch = ? WHERE epoch <= ? OR cluster <> ?`;
      const isClaimed = sql.run(claim, cluster, epoch, epoch, cluster) === 1;
      return isClaimed ? sql.all<Pointer>(READ_POINTER)[0]! : null;
    }, signal);
    if (pointer === null) throw new Deposed();
    const writer = new PageWriter(state, pointer, signal);
    await writer.discard();
    return writer;
  }

  get pointer(): Pointer {
    return this.#pointer;
  }

  get isTidy(): boolean {
    return this.#pointer.untidy === 0;
  }

  /**
   * Resolves to whether the batch had a part, and so has confirmed the epoch. Call it and tidy() one at a time.
   * @param alongside Is committed with the last part.
   */
  async write(batch: Batch, alongside?: RosterChange): Promise<boolean> {
    const number = this.#pointer.batch + 1;
    let isStaged = false;
    for await (const { pages, size, shrinks = false } of batch) {
      if (size !== undefined) {
        await this.#commit(number, { pages, size, shrinks }, isStaged, alongside);
        return true;
      }
      // So the rows never take more than twice the file's size.
      while (!this.isTidy) await this.tidy();
      isStaged = true;
      await this.#fenced(sql => {
        for (const [page, bytes] of pages) sql.run(ADD, page, number, bytes);
      });
    }
    return false;
  }

  /** Deletes the rows of an unfinished batch, which would become part of the next one. */
  async discard(): Promise<void> {
    const step = (sql: Statements, { batch }: Pointer): number =>
      sql.run(DELETE_UNCOMMITTED, batch, deleteRowsOf(this.#pointer));
    while ((await this.#fenced(step)) > 0);
  }

  /** Deletes some of the rows that no longer count. */
  async tidy(): Promise<void> {
    const from = this.#tidiedTo;
    this.#tidiedTo = await this.#fenced((sql, stored) => tidyStep(sql, stored, from));
    if (this.#tidiedTo === null) this.#pointer = { ...this.#pointer, untidy: 0 };
  }

  async #commit(
    batch: number,
    { pages, size, shrinks }: Required<Omit<Part, 'mustLand'>>,
    isStaged: boolean,
    alongside: RosterChange | undefined,
  ): Promise<void> {
    const { pageSize, pageCount } = size;
    const before = this.#pointer;
    const leavesRows = isStaged || shrinks || pageCount < before.pageCount;
    const [format, untidy] = [formatOf(size), before.untidy || (leavesRows ? batch : 0)];
    this.isInDoubt = true;
    await this.#fenced((sql, stored) => {
      // Rule 9: an earlier attempt with an unknown outcome has committed.
      if (stored.batch === batch) return;
      for (const [page, bytes] of pages) {
        if (isStaged || sql.run(OVERWRITE, bytes, batch, page) === 0)
          sql.run(ADD, page, batch, bytes);
        // The tidy() of 0.12 finds the replaced rows by the batch that this one has just left.
        else if (before.untidy !== 0) sql.run(DELETE_OLDER, page, batch);
      }
      sql.run(MOVE, format, batch, pageSize, pageCount, untidy);
      if (alongside !== undefined) changeRoster(sql, alongside);
    });
    this.isInDoubt = false;
    this.#pointer = { ...before, format, batch, pageSize, pageCount, untidy };
    this.onBatch(batch);
  }

  /** Throws Deposed, and changes nothing, if a later epoch has committed its token. */
  async #fenced<T>(statements: (sql: Statements, stored: Pointer) => T): Promise<T> {
    const outcome = await this.#state.transaction(sql => {
      const stored = sql.all<Pointer>(READ_POINTER)[0]!;
      return stored.epoch === this.#pointer.epoch ? { result: statements(sql, stored) } : null;
    }, this.#signal);
    if (outcome === null) throw new Deposed();
    return outcome.result;
  }
}
