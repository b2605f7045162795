// The file system interface of the storage layer. Real files, the memory disk and the simulator's faulty disk implement
// it, and pass one conformance suite (test/core/conformance/disk.ts).
//
// Callers rely on these durability rules:
// - written bytes are durable only after writeAndSync() or sync() has completed on that file;
// - a created, renamed or removed name is durable only after syncDir() of its directory;
// - a failed write or sync leaves the file in an unknown state, so the caller stops and never retries. The written
//   bytes may be readable and later syncs may succeed, although the bytes are not durable.

import type { Volume } from '../../base/files.ts';

/** A path relative to the disk's root, with `/` between parts and no `..`. */
export type Path = string;

export type Done = (error: Error | null) => void;

export interface Disk {
  /** Fails when the file exists and `create` is 'new', or is absent and `create` is 'never'. */
  open(path: Path, create: 'new' | 'never' | 'ifMissing'): Promise<DiskFile>;
  /** Names of files and directories, sorted; empty when the directory is absent. */
  list(dir: Path): Promise<string[]>;
  makeDir(dir: Path): Promise<void>;
  remove(path: Path): Promise<void>;
  removeTree(dir: Path): Promise<void>;
  /** Replaces the target atomically. */
  rename(from: Path, to: Path): Promise<void>;
  /** Whether rename() also moves a directory, or a link to one. */
  readonly renamesDirectories?: boolean;
  syncDir(dir: Path): Promise<void>;
  /** Takes an exclusive lock until release() or process exit. Rejects with a StorageError if it is already held. */
  lock(path: Path): Promise<DiskLock>;
  /**
   * The free space available to writes that can be postponed, such as snapshots. The rest is reserved for the log and
   * the state machine. Infinity if unknown.
   */
  spareBytes(): Promise<number>;
  /** The full name of a path, for messages. */
  describe(path: Path): string;
}

export interface DiskLock {
  release(): Promise<void>;
}

export interface DiskFile {
  size(): Promise<number>;
  /** Reads exactly `length` bytes, or fewer at the end of the file. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Writes all bytes, or fails. Not durable before sync(). */
  write(offset: number, bytes: Uint8Array): Promise<void>;
  sync(): Promise<void>;
  /**
   * Writes all bytes durably, then calls `done`. Only one call may be in flight, and the bytes must not change
   * meanwhile. On a real disk it fails if the file has left its path. This is the log's hot path,
   * so it takes a callback instead of returning a promise.
   */
  writeAndSync(offset: number, bytes: Uint8Array, done: Done): void;
  /**
   * Reserves zero-filled space so that later writes need no metadata update. Before large writes a disk with plenty of
   * room may leave a hole instead, which reads as zeros too.
   */
  allocate(size: number, expectsLargeWrites?: boolean): Promise<void>;
  truncate(size: number): Promise<void>;
  close(): Promise<void>;
}

/** DiskFile.writeAndSync() as a promise, for callers outside the hot path. */
export function writeAndSync(file: DiskFile, offset: number, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    file.writeAndSync(offset, bytes, error => (error === null ? resolve() : reject(error)));
  });
}

const SMALL_FILE_BYTES_MAX = 4096;

/** Reads a file of a few lines, such as `identity`. Only its first 4 KiB are returned. */
export async function readSmallFile(disk: Disk, path: Path): Promise<Uint8Array> {
  const file = await disk.open(path, 'never');
  try {
    return await file.read(0, SMALL_FILE_BYTES_MAX);
  } finally {
    await file.close();
  }
}

/** Space reserved for two full log segments, and as much again for the state machine; less on a small disk. */
const RESERVE_BYTES_MAX = 64 * 1024 * 1024;
const RESERVE_SHARE = 16;

/** Disk.spareBytes() on a volume of known size. */
export function spareBytesOf({ totalBytes, freeBytes }: Volume): number {
  return freeBytes - Math.min(RESERVE_BYTES_MAX, totalBytes / RESERVE_SHARE);
}
