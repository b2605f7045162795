// The part of LMDB that the database uses. native/ implements it with the package lmdb, and sim/host/database in a
// simulated file. The tables have lmdb's own methods, so that a read passes through no adapter.

import type { Host } from '../../../core/base/host.ts';
import type { BackendSize } from '../backend/backend.ts';
import type { LmdbOptions } from './backend.ts';
import type { Entry } from './cursor.ts';

export const DATA_FILE = 'data.mdb';

export interface DatabaseHost extends Host {
  readonly lmdb: Lmdb;
}

export interface Lmdb {
  /** Opens or creates DATA_FILE in an existing directory. */
  open(path: string, options: RootOptions): Root;
  /** Converts the database of format 1 at `path` into the newest state of `directory`. */
  convert?(
    host: DatabaseHost,
    directory: string,
    path: string,
    log: (text: string) => void,
  ): Promise<void>;
  /** Replaces the defaults of a server's database. */
  readonly options?: LmdbOptions;
}

export interface RootOptions {
  readonly mapBytes: number;
  readonly viewsMax: number;
  /** Skips the check of the pages. */
  readonly isOurs: boolean;
  /** If false, a power loss before sync() may lose transactions or damage the file. */
  readonly isDurable: boolean;
}

/** An open file. Its synchronous writes must come before the first asynchronous one. */
export interface Root {
  /** Each name ends with a zero byte. */
  tableNames(): Iterable<Uint8Array>;
  /** Like openDataTable(), creates a table that is missing. */
  openPlainTable(name: string): PlainTable;
  openDataTable(name: string): DataTable;
  /** Begins to read the newest committed state. */
  beginRead(): ReadTransaction;
  /** The cursor must be closed before the transaction ends. */
  openCursor(table: DataTable, transaction: ReadTransaction): RecordCursor;
  createWriteList(): WriteList;
  transactionSync(write: () => void): void;
  sync(): Promise<void>;
  /** In the state that beginRead() has last seen, or a newer one. Takes constant time. */
  recordCount(table: WritableTable): number;
  /** Throws DisplacedFile if the open file is no longer the one at its path. */
  checkPlace?(): void;
  sizes(): BackendSize;
  close(): Promise<void>;
}

export interface ReadTransaction {
  done(): void;
}

export interface WritableTable {
  /** `dbi` is the table's number in a WriteList. */
  readonly db: { readonly dbi: number };
  /** Like remove(), only inside of transactionSync(). */
  put(key: Uint8Array, stored: Uint8Array): void;
  remove(key: Uint8Array): void;
}

/** A table without record checksums. Reads see the newest state. */
export interface PlainTable extends WritableTable {
  get(key: Uint8Array): Uint8Array | undefined;
  getKeys(): Iterable<Uint8Array>;
  getRange(range: { readonly reverse: true; readonly limit: number }): Iterable<Entry>;
}

export interface KeyRange {
  readonly start: Uint8Array;
  readonly end?: Uint8Array;
  readonly transaction: ReadTransaction;
}

export interface DataTable extends WritableTable {
  /** Returns a buffer that the next read overwrites. Its first `lastSize` bytes are the record with its checksum. */
  getBinaryFast(
    key: Uint8Array,
    options: { readonly transaction: ReadTransaction },
  ): Uint8Array | undefined;
  readonly lastSize: number;
  /** Decodes the entries with TABLE_FORMAT. */
  getRange(range: KeyRange): Iterable<Entry>;
  getKeysCount(range: KeyRange): number;
}

/** A cursor over a table's records. Each move returns whether it has found a record. */
export interface RecordCursor {
  /** Of the record that the last move has found. */
  readonly keyLength: number;
  readonly valueLength: number;
  /** Moves to exactly this key. */
  find(key: Uint8Array): boolean;
  /** Moves to the first key of a range. `to` is not empty. */
  seek(from: Uint8Array, to: Uint8Array | null): boolean;
  /** Moves to the last key up to `key`, or with null to the last of all, and then back by `count` keys. */
  seekBack(key: Uint8Array | null, count: number): boolean;
  /** Moves to the first key from `from` on, and then by `count` keys. */
  skip(from: Uint8Array, count: number): boolean;
  /** Continues after seek(). */
  next(): boolean;
  /** Copies the key that was found. Any other read overwrites it. */
  copyKey(into: Uint8Array): void;
  /** Copies the record into the buffer of getBinaryFast(). */
  copyValueAgain(): void;
  close(): void;
}

/** The changes of one transaction, which may be gathered over many turns. */
export interface WriteList {
  put(table: number, key: Uint8Array, value: Uint8Array): void;
  /** Puts a value followed by the record's checksum. An append is skipped unless its key is the table's greatest. */
  putWithChecksum(table: number, key: Uint8Array, value: Uint8Array, isAppend?: boolean): void;
  remove(table: number, key: Uint8Array): void;
  /** Resolves when the transaction is committed. The list is then empty and reusable. */
  execute(): Promise<void>;
}
