// The file system, for everything except the log and its snapshots (storage/disk.ts). The methods behave like their
// namesakes in node:fs, and their errors have the same `code` and `syscall`. Content is durable after a sync of its
// file, and a name after a sync of its directory.

export interface Volume {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

export interface FileStatus {
  readonly kind: 'file' | 'directory' | 'link' | 'other';
  readonly size: number;
  /** The space that the file takes on its volume. */
  readonly usedBytes: number;
  /** Equal for two paths of the same file. */
  readonly id: string;
}

export interface WriteOptions {
  readonly mode?: number;
  /** Syncs the content. */
  readonly flush?: boolean;
}

export interface ReadableFile {
  readonly size: number;
  /** Returns the number of bytes read. */
  read(into: Uint8Array, offset: number): number;
  close(): void;
}

export interface WritableFile {
  appendFile(bytes: Uint8Array): Promise<void>;
  datasync(): Promise<void>;
  sync(): Promise<void>;
  /** Safe to call again. */
  close(): Promise<void>;
}

/** The attributes of a file or of an object in a bucket. */
export interface FileStamp {
  /** Differs after the file was replaced or written to. */
  readonly version: string;
  /** In milliseconds since 1970, by the clock of the file's server. */
  readonly changedAt: number;
}

export interface Files {
  /** Makes a path absolute. */
  resolve(path: string): string;
  /** Both numbers are Infinity if the file system reports no size. The path need not exist yet. */
  volumeOf(path: string): Volume;

  existsSync(path: string): boolean;
  /** Undefined if the file does not exist. */
  statSync(path: string): FileStatus | undefined;
  lstatSync(path: string): FileStatus | undefined;
  readdirSync(dir: string): string[];
  readFileSync(path: string): Uint8Array;
  openSync(path: string): ReadableFile;
  writeFileSync(path: string, data: Uint8Array | string, options?: WriteOptions): void;
  /** Creates missing parents too. Returns the first directory that it created. */
  mkdirSync(dir: string, mode?: number): string | undefined;
  /** Removes a file, a link or a whole directory, if it exists. */
  rmSync(path: string): void;
  renameSync(from: string, to: string): void;
  syncDirectorySync(dir: string): void;
  /** Links to a directory. */
  symlinkSync(target: string, link: string): void;
  readlinkSync(link: string): string;
  realpathSync(path: string): string;

  readdir(dir: string): Promise<string[]>;
  readFile(path: string): Promise<Uint8Array>;
  writeFile(path: string, data: Uint8Array | string, options?: WriteOptions): Promise<void>;
  /** Fails if the file exists. */
  create(path: string, mode: number): Promise<WritableFile>;
  mkdir(dir: string, mode?: number): Promise<string | undefined>;
  /** Removes a file if it exists. */
  rm(path: string): Promise<void>;
  /** Like rmSync(). */
  rmTree(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  syncDirectory(dir: string): Promise<void>;
}

export interface FileError extends Error {
  readonly code: string;
  readonly syscall?: string;
}

export function hasCode(error: unknown, ...codes: string[]): error is FileError {
  return codes.includes((error as FileError | null)?.code ?? '');
}

/** Whether a read has failed because the file, or the object of a bucket, does not exist. */
export function isMissing(error: unknown): boolean {
  return hasCode(error, 'ENOENT') || Object(error).cause?.name === 'NoSuchKey';
}
