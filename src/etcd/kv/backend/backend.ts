// The storage interface below the store: a few tables of ordered byte keys that are updated atomically. It is kept
// small so that the memory backend (simulator, browser, tests) and LMDB (servers) behave alike. One conformance suite
// runs on both.
//
// Writes are visible to reads immediately. commit() ends a group of writes. After a crash the backend holds exactly the
// state of some commit(), whose position is `durable`. Commits become durable in the background, because the Raft log
// already holds every command; flush() waits for that.

import type { Stopwatch } from '../../../core/base/stopwatch.ts';
import type { Cursor } from './cursor.ts';

export const Table = {
  /** Revision -> change. The only place where values are. */
  LOG: 0,
  /** Key -> index entry that points to its newest version in LOG. Holds the keys that exist. */
  LIVE: 1,
  /** Key -> the same, for keys that were deleted and not yet compacted. */
  DEAD: 2,
  /** Lease id -> lease. */
  LEASE: 3,
  /** Lease id and key -> nothing: the keys of each lease. */
  ATTACHED: 4,
  /** The store's own counters, and the driver's bookkeeping. */
  META: 5,
  /** Expiry time and lease id -> nothing: the leases in order of expiry. */
  EXPIRY: 6,
} as const;
export type Table = (typeof Table)[keyof typeof Table];
export const TABLE_COUNT = 7;

/** A position in the Raft log. Duplicates raft's type, which this layer may not import. */
export interface Position {
  readonly term: number;
  readonly index: number;
}

export const ZERO_POSITION: Position = { term: 0, index: 0 };

export interface Count {
  readonly count: number;
  /** The key at which to continue counting, or null if the whole range is counted. */
  readonly next: Uint8Array | null;
}

export interface View {
  /** The caller may keep the bytes; they never change. Undefined when there is no such key. */
  get(table: Table, key: Uint8Array): Uint8Array | undefined;
  /** Like get(), but the bytes are valid only until the next call on this view. */
  peek(table: Table, key: Uint8Array): Uint8Array | undefined;
  /** Keys from `from` on, below `to` (null: to the end), ascending. Close the cursor. */
  scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor;
  /**
   * Like scan(), but the cursor may overwrite the bytes of its key and value when it moves, and must be closed before any
   * other code runs.
   */
  peekScan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor;
  /** Counts up to about `max` keys of the range and returns where to continue. For the LIVE table only. */
  count(table: Table, from: Uint8Array, to: Uint8Array | null, max: number): Count;
  /** Reports records that contradict each other, like the corruption that the backend finds by itself. */
  reportDamage?(error: BackendError): void;
}

/** A point-in-time view of the backend. It must be released, because it pins disk space. */
export interface Snapshot extends View {
  release(): void;
}

export interface BackendSize {
  readonly totalBytes: number;
  readonly inUseBytes: number;
}

export interface Backend extends View {
  /** The position given to the last commit() that is durable; ZERO_POSITION when there is none. */
  readonly durable: Position;
  /**
   * Bytes in memory that wait for the disk. Grows without bound when the disk is slower than the
   * changes: the caller must apply backpressure.
   */
  readonly pendingBytes: number;
  /** True if so many snapshots are open that reads needing another one must be refused. */
  readonly isAtSnapshotLimit: boolean;
  /**
   * Writes a key. `isNew` must be true exactly if the key does not exist yet, because counting relies on it. The
   * backend keeps `key` and `value`, so the caller must not modify them afterwards.
   */
  put(table: Table, key: Uint8Array, value: Uint8Array, isNew: boolean): void;
  /** Removes a key, which must exist. */
  remove(table: Table, key: Uint8Array): void;
  /** Ends a group of writes and tags it with the log position `at`. A group may span many turns. */
  commit(at: Position): void;
  /**
   * Resolves when the last commit, or a later one, is durable. In the middle of a group it waits for the next commit.
   * Rejects if the disk fails, after which the backend is unusable.
   */
  flush(): Promise<void>;
  snapshot(): Snapshot;
  /** A cursor on the backend is valid until the next write. A cursor on a snapshot is valid until its release. */
  scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor;
  /** Starts building replacement contents alongside the current ones. */
  replace(): Promise<Replacement>;
  size(): BackendSize;
  /**
   * Shrinks the file to the data in use, while reads and writes continue. Ends early at replace() or close(). If it
   * rejects for lack of space, the backend stays usable.
   */
  defragment?(onProgress?: (copiedBytes: number) => void): Promise<void>;
  /** Times every later disk transaction with `stopwatch`. */
  timeCommits?(stopwatch: Stopwatch): void;
  /** Sets a listener that is called during the first read that finds corruption. */
  onDamage?(listener: (error: BackendError) => void): void;
  /**
   * Flushes and closes. In the middle of a group it discards that group instead, and may lose the commits just before
   * it.
   */
  close(): Promise<void>;
}

/** Replacement contents under construction. Exactly one of finish() and abandon() must be called. */
export interface Replacement {
  /** Copies `key` and `value`, so the caller may reuse their bytes. */
  put(table: Table, key: Uint8Array, value: Uint8Array): void;
  /** Gives the backend time to write; call it about once per megabyte. A failed write may reject a later call instead. */
  drain(): Promise<void>;
  /**
   * Switches to the new contents atomically and durably. Until then the old contents may be read and written, and they
   * are then discarded. `switched` is called in the same turn as the switch, so that code that caches part of the
   * contents (the store's counters) never mixes old and new.
   */
  finish(at: Position, switched?: () => void): Promise<void>;
  abandon(): Promise<void>;
}

/** The kind of disk problem behind a BackendError, or null if the disk is not the cause. */
export type DiskProblem = 'full' | 'failed' | 'damaged' | 'denied' | 'version' | null;

export class BackendError extends Error {
  override readonly name = 'BackendError';
  readonly diskProblem: DiskProblem;

  constructor(message: string, options: { cause?: unknown; diskProblem?: DiskProblem } = {}) {
    super(message, { cause: options.cause });
    this.diskProblem = options.diskProblem ?? null;
  }
}
