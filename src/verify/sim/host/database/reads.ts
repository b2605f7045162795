// Read transactions and cursors of the simulated LMDB.

import { compareBytes } from '../../../../etcd/kv/bytes.ts';
import type { ReadTransaction, RecordCursor } from '../../../../etcd/kv/lmdb/host.ts';
import { type State, type StoredRecord, search } from './state.ts';

const FIRST_BUFFER_BYTES = 1024;

/**
 * The buffer for peeked values. Each read overwrites this buffer, as in lmdb, so that a caller who keeps a peeked value gets
 * wrong data.
 */
export class ReadBuffer {
  #bytes = new Uint8Array(FIRST_BUFFER_BYTES);

  fill(value: Uint8Array): Uint8Array {
    if (value.length > this.#bytes.length) this.#bytes = new Uint8Array(2 * value.length);
    this.#bytes.set(value);
    return this.#bytes;
  }
}

export class SimRead implements ReadTransaction {
  readonly #state: State;
  readonly #readers: Set<SimRead>;

  /** @param readers The open transactions of the file. */
  constructor(state: State, readers: Set<SimRead>) {
    this.#state = state;
    this.#readers = readers.add(this);
  }

  records(table: number): readonly StoredRecord[] {
    if (!this.#readers.has(this)) throw new Error('the read transaction has ended');
    return this.#state[table]!.records;
  }

  done(): void {
    this.#readers.delete(this);
  }
}

export class SimCursor implements RecordCursor {
  readonly #records: readonly StoredRecord[];
  readonly #buffer: ReadBuffer;
  #at = 0;
  #end: Uint8Array | null = null;
  #isClosed = false;

  constructor(records: readonly StoredRecord[], buffer: ReadBuffer) {
    this.#records = records;
    this.#buffer = buffer;
  }

  get record(): StoredRecord {
    return this.#records[this.#at]!;
  }

  get keyLength(): number {
    return this.record.key.length;
  }

  get valueLength(): number {
    return this.record.value.length;
  }

  find(key: Uint8Array): boolean {
    return this.#moveTo(search(this.#records, key), null);
  }

  seek(from: Uint8Array, to: Uint8Array | null): boolean {
    return this.#moveTo(this.#firstFrom(from), to);
  }

  seekBack(key: Uint8Array | null, count: number): boolean {
    const at = key === null ? ~this.#records.length : search(this.#records, key);
    return this.#moveTo((at < 0 ? ~at - 1 : at) - count, null);
  }

  skip(from: Uint8Array, count: number): boolean {
    return this.#moveTo(this.#firstFrom(from) + count, null);
  }

  next(): boolean {
    return this.#moveTo(this.#at + 1, this.#end);
  }

  copyKey(into: Uint8Array): void {
    into.set(this.record.key);
  }

  copyValueAgain(): void {
    this.#buffer.fill(this.record.value);
  }

  close(): void {
    this.#isClosed = true;
  }

  #firstFrom(key: Uint8Array): number {
    const at = search(this.#records, key);
    return at < 0 ? ~at : at;
  }

  #moveTo(at: number, end: Uint8Array | null): boolean {
    if (this.#isClosed) throw new Error('the cursor is closed');
    this.#at = at;
    this.#end = end;
    if (at < 0 || at >= this.#records.length) return false;
    return end === null || compareBytes(this.record.key, end) < 0;
  }
}
