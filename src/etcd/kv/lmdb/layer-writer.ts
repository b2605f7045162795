// Writes each layer of changes to LMDB as one transaction. The transaction is encoded in slices, so that no turn of the
// event loop is long. It is read back before it counts as written.

import type { Clock } from '../../../core/base/clock.ts';
import { type Position, Table } from '../backend/backend.ts';
import type { Overlay } from '../backend/overlay.ts';
import { EMPTY } from '../bytes.ts';
import { BlobWriter, type Changes, ChangeWalk, type PhysicalChange } from './blobs.ts';
import type { Root, WritableTable, WriteList } from './host.ts';
import { blobKey, POSITION_CHECKSUM_KEY, positionChecksum } from './journal.ts';
import { ReadBack } from './read-back.ts';
import { TableEnds } from './table-ends.ts';
import type { LmdbView } from './view.ts';

export const POSITION_KEY = new TextEncoder().encode('position');
const POSITION_BYTES = 16;
/** A key that is present if the undo journal is obsolete, because its group of changes is complete. */
export const VOID_KEY = new TextEncoder().encode('void');
/** Changes that are handed to LMDB's thread in one turn: less than a millisecond. */
const TURN_CHANGES_MAX = 1024;
/** Bytes that are handed over in one turn, as far as single values are not huge. */
const TURN_BYTES_MAX = 256 * 1024;
/** The changes per turn when writing a part, which also has to read each old value for the undo journal. */
const PART_TURN_CHANGES_MAX = 512;
/** The turns spent on one transaction in a bulk load, which need not be atomic. */
const TRANSACTION_TURNS_MAX = 16;

/** LMDB's own numbers of the tables. */
interface TableHandles {
  readonly header: number;
  readonly journal: number;
  readonly tables: readonly number[];
}
interface ReadyLayer {
  readonly changes: Overlay;
  readonly list: WriteList;
  readonly ready: Promise<void>;
}

export class LayerWriter {
  readonly #clock: Clock;
  readonly #root: Root;
  readonly #handles: TableHandles;
  readonly #openView: () => LmdbView;
  readonly #ends: TableEnds;
  readonly #live: WritableTable;
  #liveRecords: number;
  /** A layer that is being made ready while the one before it is written. */
  #next: ReadyLayer | null = null;
  #isEncoding = false;
  #spareList: WriteList | null = null;
  #staged: WriteList | null = null;
  /** Whether a group of changes is partly on disk. */
  #hasParts = false;
  /** The keys of the blobs in the journal. */
  #blobs: Uint8Array[] = [];

  constructor(
    clock: Clock,
    root: Root,
    parts: {
      readonly header: WritableTable;
      readonly journal: WritableTable;
      readonly tables: readonly WritableTable[];
    },
    openView: () => LmdbView,
  ) {
    this.#openView = openView;
    this.#ends = new TableEnds(openView);
    this.#clock = clock;
    this.#root = root;
    this.#live = parts.tables[Table.LIVE]!;
    this.#liveRecords = root.recordCount(this.#live);
    this.#handles = {
      header: numberOf(parts.header),
      journal: numberOf(parts.journal),
      tables: parts.tables.map(numberOf),
    };
  }

  prepare(changes: Overlay, at: Position): void {
    if (this.#isEncoding || this.#hasParts) return;
    this.#next ??= this.#encodeLayer(changes, at);
  }

  /** Writes all of a layer or nothing, and with it the parts before. One call at a time. */
  async write(changes: Overlay, at: Position): Promise<void> {
    const isReady = this.#next?.changes === changes;
    const { list, ready } = isReady ? this.#next! : this.#encodeLayer(changes, at);
    if (isReady) this.#next = null;
    await ready;
    if (this.#hasParts) list.put(this.#handles.header, VOID_KEY, EMPTY);
    await this.#execute(list);
    await this.#readBack(changes);
    if (this.#hasParts) await this.#clearJournal();
  }

  /**
   * Writes a part of a group of changes: the next start undoes it unless write() has ended the
   * group. `before` is the newest state.
   */
  async writePart(changes: Overlay, before: LmdbView): Promise<void> {
    this.#hasParts = true;
    const walk = new ChangeWalk(changes);
    const undo = new BlobWriter();
    await this.#transaction(list => {
      for (let i = 0; i < PART_TURN_CHANGES_MAX; i++) {
        const isEnded = !walk.next();
        const blob = isEnded || undo.isFull ? undo.take() : null;
        if (blob !== null) this.#addBlob(list, blob);
        if (isEnded) return true;
        const { table, key } = walk;
        undo.add(table, key, before.stored(table, key) ?? null);
        this.#addChange(list, walk);
      }
      return false;
    });
    await this.#readBack(changes);
  }

  /** Writes changes in several transactions: the position comes with the last. */
  async fill(changes: Changes, at: Position): Promise<void> {
    await this.#writeTables(changes);
    await this.#inOneTurn(list => this.#addPosition(list, at));
  }

  stage(change: PhysicalChange): void {
    this.#staged ??= this.#takeList();
    this.#addChange(this.#staged, change);
  }

  /** Writes the staged changes and the position as one transaction. One call at a time. */
  async writeStaged(at: Position): Promise<void> {
    const list = this.#staged ?? this.#takeList();
    this.#staged = null;
    this.#addPosition(list, at);
    await this.#execute(list);
  }

  #encodeLayer(changes: Overlay, at: Position): ReadyLayer {
    const list = this.#takeList();
    const walk = new ChangeWalk(changes);
    this.#isEncoding = true;
    const ready = overTurns(this.#clock, () => {
      const isEnded = this.#addChanges(list, walk);
      if (isEnded) this.#addPosition(list, at);
      this.#isEncoding = !isEnded;
      return isEnded;
    });
    // An error surfaces when the layer is written.
    ready.catch(() => {});
    return { changes, list, ready };
  }

  async #readBack(changes: Overlay): Promise<void> {
    const view = this.#openView();
    try {
      const before = this.#liveRecords;
      this.#liveRecords = this.#root.recordCount(this.#live);
      const readBack = new ReadBack(view, changes, this.#liveRecords - before);
      const check = () => readBack.step(TURN_CHANGES_MAX, TURN_BYTES_MAX);
      if (!check()) await overTurns(this.#clock, check);
    } finally {
      view.release();
    }
  }

  #addPosition(list: WriteList, at: Position): void {
    const position = encodePosition(at);
    list.put(this.#handles.header, POSITION_KEY, position);
    list.put(this.#handles.journal, POSITION_CHECKSUM_KEY, positionChecksum(position));
  }

  #addBlob(list: WriteList, blob: Uint8Array): void {
    const key = blobKey(this.#blobs.length, blob);
    this.#blobs.push(key);
    list.put(this.#handles.journal, key, blob);
  }

  async #clearJournal(): Promise<void> {
    const { journal, header } = this.#handles;
    const blobs = this.#blobs;
    let blob = 0;
    await this.#transaction(list => {
      const end = Math.min(blobs.length, blob + TURN_CHANGES_MAX);
      for (; blob < end; blob++) list.remove(journal, blobs[blob]!);
      return blob === blobs.length;
    });
    await this.#inOneTurn(list => list.remove(header, VOID_KEY));
    this.#blobs = [];
    this.#hasParts = false;
  }

  async #writeTables(changes: Changes): Promise<void> {
    for (let isEnded = false; !isEnded;) {
      let turns = TRANSACTION_TURNS_MAX;
      await this.#transaction(list => {
        isEnded = this.#addChanges(list, changes);
        turns--;
        return isEnded || turns === 0;
      });
    }
  }

  #inOneTurn(add: (list: WriteList) => void): Promise<void> {
    return this.#transaction(list => {
      add(list);
      return true;
    });
  }

  /** One transaction, to which `add` adds once a turn until it returns true. */
  async #transaction(add: (list: WriteList) => boolean): Promise<void> {
    const list = this.#takeList();
    await overTurns(this.#clock, () => add(list));
    await this.#execute(list);
  }

  async #execute(list: WriteList): Promise<void> {
    await list.execute();
    this.#spareList = list;
  }

  #takeList(): WriteList {
    const list = this.#spareList ?? this.#root.createWriteList();
    this.#spareList = null;
    return list;
  }

  /** Adds one turn's worth of changes to the list. Returns true when none are left. */
  #addChanges(list: WriteList, walk: Changes): boolean {
    let bytes = 0;
    for (let i = 0; i < TURN_CHANGES_MAX && bytes < TURN_BYTES_MAX; i++) {
      if (!walk.next()) return true;
      this.#addChange(list, walk);
      bytes += walk.key.length + (walk.value?.length ?? 0);
    }
    return false;
  }

  #addChange(list: WriteList, { table, key, value }: Readonly<PhysicalChange>): void {
    const number = this.#handles.tables[table]!;
    if (value === null) list.remove(number, key);
    else list.putWithChecksum(number, key, value, this.#ends.notePut(table, key));
  }
}

/** LMDB's own number of a table. */
function numberOf(table: WritableTable): number {
  return table.db.dbi;
}

/** Calls `work` in each of the next turns, until it returns true. */
async function overTurns(clock: Clock, work: () => boolean): Promise<void> {
  do await new Promise<void>(resolve => clock.endOfTurn(resolve));
  while (!work());
}

export function encodePosition({ term, index }: Position): Uint8Array {
  const position = new DataView(new ArrayBuffer(POSITION_BYTES));
  position.setFloat64(0, term);
  position.setFloat64(8, index);
  return new Uint8Array(position.buffer);
}

export function positionIn(bytes: Uint8Array): Position {
  const fields = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return { term: fields.getFloat64(0), index: fields.getFloat64(8) };
}

export function isPosition(bytes: Uint8Array): boolean {
  const isCount = (number: number) => Number.isSafeInteger(number) && number >= 0;
  return bytes.length === POSITION_BYTES && Object.values(positionIn(bytes)).every(isCount);
}
