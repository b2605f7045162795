// Writes the batches of one epoch. A batch of one part overwrites its pages in one transaction. A larger one adds rows that
// count only once its last transaction moves the pointer, and the rows that they replace are deleted later. Each written
// row gets its batch, by which the standbys find it (rule 20).

import {
  type FileSize,
  type Page,
  POINTER_TABLE,
  type Pointer,
  READ_POINTER,
} from '../../sqlite/import-export/page-tables.ts';
import type { RosterChange } from '../decisions/roster.ts';
import { changeRoster, type RunState, type Statements } from './run-state.ts';

/** Pages that fit one transaction. A later page replaces an earlier one with its number. */
export interface Part {
  readonly pages: readonly Page[];
  /** Set in the last part of a batch. */
  readonly size?: FileSize;
}

/** The changes from one state of the file to a later one. It has no part if there are none. */
export type Batch = AsyncIterable<Part>;

export class Deposed extends Error {
  constructor() {
    super('another node has taken over');
  }
}

/** The bytes of pages that one transaction deletes. */
const DELETE_BYTES = 4 * 1024 * 1024;
const PAGE_BYTES_MAX = 65_536;

const PAGES = 'kontiki_run_pages';
const ADD = `REPLACE INTO ${PAGES} VALUES (?, ?, ?)`;
const OVERWRITE = `UPDATE ${PAGES} SET bytes = ?, batch = ? WHERE rowid =
  (SELECT rowid FROM ${PAGES} WHERE number = ? ORDER BY batch DESC LIMIT 1)`;
const DELETE_OLDER = `DELETE FROM ${PAGES} WHERE number = ? AND batch < ?`;
const MOVE = `UPDATE ${POINTER_TABLE} SET batch = ?, pageSize = ?, pageCount = ?, untidy = ?`;
const deleting = (condition: string): string =>
  `DELETE FROM ${PAGES} WHERE rowid IN (SELECT rowid FROM ${PAGES} WHERE ${condition} LIMIT ?)`;
const DELETE_UNCOMMITTED = deleting('batch > ?');
const DELETE_BEYOND_END = deleting('number > ?');
const LAST_OF_RANGE = `SELECT max(number) AS last FROM
  (SELECT number FROM ${PAGES} WHERE batch = ? AND number > ? ORDER BY number LIMIT ?)`;
const DELETE_REPLACED = `DELETE FROM ${PAGES} WHERE +batch < ? AND number IN
  (SELECT number FROM ${PAGES} WHERE batch = ? AND number > ? AND number <= ?)`;

export class PageWriter {
  /** True from the proposal of a batch's last part until it is known to be committed. */
  isInDoubt = false;
  onBatch: (batch: number) => void = () => {};
  readonly #state: RunState;
  readonly #signal: AbortSignal;
  #pointer: Pointer;
  /** The rows that the untidy batch has replaced are deleted up to this page. */
  #tidiedTo = 0;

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
    for await (const { pages, size } of batch) {
      if (size !== undefined) {
        await this.#commit(number, { pages, size }, isStaged, alongside);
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
      sql.run(DELETE_UNCOMMITTED, batch, this.#deleteRows);
    while ((await this.#fenced(step)) > 0);
  }

  /** Deletes some of the rows that no longer count. */
  async tidy(): Promise<void> {
    const { untidy, pageCount } = this.#pointer;
    const [from, rows] = [this.#tidiedTo, this.#deleteRows];
    const next = await this.#fenced(sql => {
      const { last } = sql.all<{ last: number | null }>(LAST_OF_RANGE, untidy, from, rows)[0]!;
      if (last !== null) sql.run(DELETE_REPLACED, untidy, untidy, from, last);
      else if (sql.run(DELETE_BEYOND_END, pageCount, rows) === 0) {
        sql.run(`UPDATE ${POINTER_TABLE} SET untidy = 0`);
        return null;
      }
      return last ?? from;
    });
    this.#tidiedTo = next ?? 0;
    if (next === null) this.#pointer = { ...this.#pointer, untidy: 0 };
  }

  async #commit(
    batch: number,
    { pages, size }: Required<Part>,
    isStaged: boolean,
    alongside: RosterChange | undefined,
  ): Promise<void> {
    const { pageSize, pageCount } = size;
    const before = this.#pointer;
    const untidy = before.untidy || (isStaged || pageCount < before.pageCount ? batch : 0);
    this.isInDoubt = true;
    await this.#fenced((sql, stored) => {
      // Rule 9: an earlier attempt with an unknown outcome has committed.
      if (stored.batch === batch) return;
      for (const [page, bytes] of pages) {
        if (isStaged || sql.run(OVERWRITE, bytes, batch, page) === 0)
          sql.run(ADD, page, batch, bytes);
        // tidy() finds the replaced rows by the batch that this one has just left.
        else if (before.untidy !== 0) sql.run(DELETE_OLDER, page, batch);
      }
      sql.run(MOVE, batch, pageSize, pageCount, untidy);
      if (alongside !== undefined) changeRoster(sql, alongside);
    });
    this.isInDoubt = false;
    this.#pointer = { ...before, batch, pageSize, pageCount, untidy };
    this.onBatch(batch);
  }

  get #deleteRows(): number {
    return DELETE_BYTES / (this.#pointer.pageSize || PAGE_BYTES_MAX);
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
