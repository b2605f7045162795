// The driver's interface to durable storage: one ordered stream of log records, and snapshot files. open.ts implements
// it over a Disk; the driver and the simulator see only this interface.

import { adviceText } from '../../base/advice/advice.ts';
import { DAMAGED_ADVICE } from '../../base/advice/stored-data.ts';
import type { Stopwatch } from '../../base/stopwatch.ts';
import type {
  Entry,
  HardState,
  LogId,
  LogIndex,
  NodeId,
  PersistentState,
  SnapshotMeta,
} from '../raft/types.ts';
import type { Origin } from '../wire/introduction.ts';
import type { Done } from './disk.ts';

export interface Identity {
  readonly clusterId: number;
  readonly nodeId: NodeId;
  /** The replica id: a random number created with the data directory, unique over the life of a cluster. */
  readonly birth?: number;
  /** The format version that may be written; 0 or omitted means one that every release reads (wire/message.ts). */
  readonly formats?: number;
  /** Set if this node has learned that a recovered cluster has replaced its own; otherwise null. */
  readonly heir?: RecoveryRecord | null;
}

/** A recovery record: the replica from whose data a new cluster was recovered, and at which index. */
export interface RecoveryRecord extends Origin {
  /** The identity of the cluster that was replaced. */
  readonly of: number;
}

/** Small files beside the log (notes.ts). */
export type NoteName = 'diverged' | 'answers';
export type Notes = { readonly [name in NoteName]?: string };

/** The part of one Ready that must be made durable. */
export interface LogBatch {
  readonly hardState: HardState | null;
  readonly entries: readonly Entry[];
  /** A received snapshot whose file is complete (finish() of its writer was called). */
  readonly snapshot: SnapshotMeta | null;
}

export interface LogStore {
  readonly identity: Identity;
  /** The directory holds the files of a former replica, so this node belongs to a cluster even while it is empty. */
  readonly hasSetAside?: boolean;
  /** The state recovered when the store was opened; not updated afterwards. Null for a new directory. */
  readonly recovered: PersistentState | null;
  /**
   * Called once when the store fails, even if no append is in flight. The node must stop at once (see
   * raft/io.ts), because its later messages would rely on a failed disk.
   */
  onFailure: ((error: Error) => void) | null;
  /** From now on each synced write is timed. */
  timeSyncs?(stopwatch: Stopwatch): void;
  /** The newest complete snapshot file, kept up to date; null when there is none. */
  readonly newestSnapshot: SnapshotMeta | null;

  /** Writes the first state of a new node: its initial configuration as a snapshot at index 0. */
  bootstrap(state: PersistentState): Promise<void>;
  /**
   * Queues a batch. Batches queued during a write share the next write and sync. Callbacks are called in order. After
   * an error, every later call fails too.
   */
  append(batch: LogBatch, done: Done): void;
  /** Starts writing the queued batches now, unless a write is in flight. Without this call the write starts soon. */
  flush(): void;
  /**
   * Discards the log up to `meta.last`, which the state machine's durable state or a snapshot file covers. Records
   * `meta` durably first, then removes whole segments. Keeps the trailing entries before `meta.last` for followers that
   * lag slightly, but none before `from`.
   */
  compact(meta: SnapshotMeta, from?: LogIndex): Promise<void>;
  /** Removes the segments that hold only compacted entries, including the trailing ones. */
  releaseCompacted?(): Promise<void>;

  /** A new snapshot file of the local state machine. Visible only after finish(). */
  createSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter>;
  /** Opens a file to receive a peer's snapshot. Resumes a partial file from the same sender. */
  receiveSnapshot(from: NodeId, meta: SnapshotMeta): Promise<SnapshotWriter>;
  /** Opens a complete snapshot for reading; the file stays readable until close(). */
  openSnapshot(meta: SnapshotMeta): Promise<SnapshotReader | null>;
  /** Removes complete snapshot files other than `keep`, and partial ones. */
  removeSnapshotsExcept(keep: LogId | null): Promise<void>;

  /**
   * Marks this data as permanently unusable, for example because acknowledged writes were lost. Every later attempt to
   * open it fails with a StorageError `LOST` that contains `reason`.
   */
  condemn(reason: string): Promise<void>;

  /** Persists the recovery record (`identity.heir`) for the next start; null deletes it. */
  keepHeir(heir: RecoveryRecord | null): Promise<void>;

  /** Durably records the directory's format version. Releases that can't read that version will refuse to open it. */
  useFormats?(formats: number): Promise<void>;

  /** The content of the small files beside the log, as read when the store was opened. */
  readonly notes?: Notes;
  /** Durably replaces one of the small files beside the log; null removes it. */
  keepNote?(name: NoteName, text: string | null): Promise<void>;
  /** Closes a store that has never held an entry or a vote, and deletes its log and identity. */
  discard?(): Promise<void>;

  /** Bytes of log on disk, for report() and metrics. */
  readonly logBytes: number;
  close(): Promise<void>;
}

export interface SnapshotWriter {
  /** The number of bytes written so far; above 0 when a partial file is resumed. */
  readonly offset: number;
  write(bytes: Uint8Array): Promise<void>;
  /** Makes the file durable and visible under its final name. Checks its checksum. */
  finish(): Promise<void>;
  /** Removes the partial file. */
  abort(): Promise<void>;
}

export interface SnapshotReader {
  readonly meta: SnapshotMeta;
  /** Size in bytes, including the checksum at the end. */
  readonly size: number;
  /** Raw bytes, as sent to a peer. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** The state machine's bytes only, checked against the checksum as they stream. */
  content(): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

export type StorageErrorCode =
  | 'LOCKED'
  | 'DENIED'
  | 'IDENTITY_MISMATCH'
  | 'CORRUPT'
  | 'UNSUPPORTED_VERSION'
  | 'LOST'
  | 'FULL'
  | 'IO';

/** The last sentence of each error about damaged data. */
export const DAMAGE_ADVICE: string = adviceText(DAMAGED_ADVICE);

/** A storage failure. Its message names the file and the offset, and tells the operator what to do. */
export class StorageError extends Error {
  readonly code: StorageErrorCode;
  /** The file that could not grow. Set on some errors with the code `FULL`. */
  readonly path: string | undefined;

  constructor(
    code: StorageErrorCode,
    message: string,
    options?: { cause?: unknown; path?: string },
  ) {
    super(message, options);
    this.name = 'StorageError';
    this.code = code;
    this.path = options?.path;
  }
}

export function isFull(error: unknown): boolean {
  return error instanceof StorageError && error.code === 'FULL';
}

export function diskFull(path: string, options?: { readonly cause: unknown }): StorageError {
  const text = `the disk of ${path} is full: free some space on it and start the node again`;
  return new StorageError('FULL', text, options);
}
