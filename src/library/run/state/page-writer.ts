// Writes the batches of one epoch. A batch of one part overwrites its pages. A larger one adds rows that count only once its
// last part moves the pointer, and the rows that they replace are deleted later. Each written row gets its batch, by which the
// standbys find it (rule `ready-copy`).
//
// A part is a binary command, or a drafted transaction if it has a change of the roster.

import { ADD_SEQUENCE } from '../../run-format/page-command.ts';
import { type Statements, type StoredPart, writePart } from '../../run-format/page-parts.ts';
import {
  type FileSize,
  formatOf,
  type Page,
  POINTER_TABLE,
  type Pointer,
  READ_POINTER,
  type RowKey,
} from '../../run-format/page-tables.ts';
import type { RosterChange } from '../decisions/roster.ts';
import { Deposed, PartSender } from './part-sender.ts';
import { changeRoster, type RunState } from './run-state.ts';
import { deleteRowsOf, deleting, tidyStep } from './tidying.ts';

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

/**
 * The changes from one state of the data to a later one. It has no part if there are none.
 *
 * When the iterator resumes after a part, that part's bytes were copied, so their buffer may be reused. But it and the two parts
 * before it may not be committed yet, unless it has `mustLand`. After the last part the iterator is not resumed, but closed: if
 * write() succeeds, all parts are in the local state by then.
 */
export type Batch = AsyncIterable<Part>;

export { Deposed };

const DELETE_UNCOMMITTED = deleting('batch > ?');

export class PageWriter {
  /** True from the proposal of a batch's last part until it is known to be committed. */
  isInDoubt = false;
  onBatch: (batch: number) => void = () => {};
  /** Gets the bytes of each part before it is sent, and may throw. */
  beforePart: (bytes: number) => void = () => {};
  readonly #state: RunState;
  readonly #signal: AbortSignal;
  #pointer: Pointer;
  /** Null until the first binary command. */
  #sender: PartSender | null = null;
  /** What the rows up to this one have made obsolete is deleted. */
  #tidiedTo: RowKey | null = null;

  private constructor(state: RunState, pointer: Pointer, signal: AbortSignal) {
    this.#state = state;
    this.#pointer = pointer;
    this.#signal = signal;
  }

  /** Rule `epoch-token`: commits the election's token. From then on the state refuses the batches of earlier epochs. */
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
    // It also reads the pointer again, which a command of the previous epoch may have moved before the claim's commit.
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
    for await (const { pages, size, shrinks = false, mustLand } of batch) {
      this.beforePart(pages.reduce((sum, [, bytes]) => sum + bytes.length, 0));
      if (size !== undefined) {
        const end = this.#endOf(size, isStaged || shrinks);
        this.isInDoubt = true;
        await this.#send({ batch: number, pages, isStaged, end }, alongside);
        await this.#sender?.landed();
        this.isInDoubt = false;
        this.#pointer = { ...this.#pointer, ...end, batch: number };
        this.onBatch(number);
        return true;
      }
      // So the rows never take more than twice the file's size.
      while (!this.isTidy) await this.tidy();
      isStaged = true;
      await this.#send({ batch: number, pages, isStaged, end: null });
      if (mustLand) await this.#sender?.landed();
    }
    await this.#sender?.landed();
    return false;
  }

  /** Deletes the rows of an unfinished batch, which would become part of the next one. */
  async discard(): Promise<void> {
    for (let deleted = 1; deleted > 0;)
      [this.#pointer, deleted] = await this.#fenced((sql, stored): [Pointer, number] => [
        stored,
        sql.run(DELETE_UNCOMMITTED, stored.batch, deleteRowsOf(stored)),
      ]);
  }

  /** Deletes some of the rows that no longer count. */
  async tidy(): Promise<void> {
    const from = this.#tidiedTo;
    this.#tidiedTo = await this.#fenced((sql, stored) => tidyStep(sql, stored, from));
    if (this.#tidiedTo === null) this.#pointer = { ...this.#pointer, untidy: 0 };
  }

  #endOf(size: FileSize, leavesRows: boolean): NonNullable<StoredPart['end']> {
    const { pageSize, pageCount } = size;
    const before = this.#pointer;
    const becomesUntidy = leavesRows || pageCount < before.pageCount;
    const untidy = before.untidy || (becomesUntidy ? before.batch + 1 : 0);
    return { format: formatOf(size), pageSize, pageCount, untidy };
  }

  async #send(part: StoredPart, alongside?: RosterChange): Promise<void> {
    if (alongside === undefined) {
      this.#sender ??= await this.#openSender();
      return this.#sender.send(part);
    }
    await this.#fenced((sql, stored) => {
      // Rule `epoch-end`: an earlier attempt with an unknown outcome has committed.
      if (stored.batch === part.batch) return;
      writePart(sql, part);
      if (alongside !== undefined) changeRoster(sql, alongside);
    });
  }

  async #openSender(): Promise<PartSender> {
    const { epoch, sequence } = this.#pointer;
    if (sequence === undefined)
      await this.#fenced((sql, stored) => stored.sequence ?? sql.run(ADD_SEQUENCE));
    return new PartSender(this.#state, { epoch, sequence: sequence ?? 0 }, this.#signal);
  }

  /** Throws Deposed, and changes nothing, if a later epoch has committed its token. */
  async #fenced<T>(statements: (sql: Statements, stored: Pointer) => T): Promise<T> {
    // Every node must find the rows that the draft has found, so no command may be applied between the two.
    await this.#sender?.landed();
    this.#sender?.forgetRows();
    const outcome = await this.#state.transaction(sql => {
      const stored = sql.all<Pointer>(READ_POINTER)[0]!;
      return stored.epoch === this.#pointer.epoch ? { result: statements(sql, stored) } : null;
    }, this.#signal);
    if (outcome === null) throw new Deposed();
    return outcome.result;
  }
}
