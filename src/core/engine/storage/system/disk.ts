// The Disk of a real machine, over node:fs. On Linux a log batch is one write to a descriptor
// opened with O_DSYNC: the kernel returns when the bytes are durable, so a batch costs one trip
// through the thread pool instead of two (write, fdatasync), and cannot forget the second.

import fs from 'node:fs';
import path from 'node:path';
import { getSystemErrorName, promisify } from 'node:util';
import { DisplacedFile } from '../../../base/displaced-file.ts';
import { hasDurableWrites } from '../../../base/platform.ts';
import { syncDirectory } from '../../../base/system-directory.ts';
import { ACCESS_DENIED } from '../../../base/system-permissions.ts';
import { volumeFrom } from '../../../base/system-volume.ts';
import {
  type Disk,
  type DiskFile,
  type DiskLock,
  type Done,
  type Path,
  spareBytesOf,
} from '../disk.ts';
import { LOG_DIR } from '../log/segment.ts';
import { diskFull, StorageError } from '../log-store.ts';
import { DirectFile, pageAligned } from './direct-io.ts';
import { lockFiles } from './lock.ts';
import { WriteGuard } from './write-guard.ts';

const open = promisify(fs.open);
const close = promisify(fs.close);
const fsync = promisify(fs.fsync);
const ftruncate = promisify(fs.ftruncate);
const fstat = promisify(fs.fstat);

const ZEROS = pageAligned(1024 * 1024);
/** The number of buffers in one writev() call that every operating system accepts. */
const BUFFERS_MAX = 64;
const READ_BYTES_MAX = 1024 * 1024 * 1024;
const FILE_MODE = 0o600;
const DENIED = ['EACCES', 'EPERM', 'EROFS'];
const DIR_MODE = 0o700;

/** A disk whose root is the given directory, which is created when it is absent. */
export class NodeDisk implements Disk {
  readonly #root: string;
  /** Whether the root's entry in each directory above it was synced since the root was last locked. */
  #isRootDurable = false;

  constructor(root: string) {
    this.#root = path.resolve(root);
  }

  async open(name: Path, create: 'new' | 'never' | 'ifMissing'): Promise<DiskFile> {
    const full = this.#full(name);
    const { O_RDWR, O_CREAT, O_EXCL } = fs.constants;
    const flags = { new: O_RDWR | O_CREAT | O_EXCL, never: O_RDWR, ifMissing: O_RDWR | O_CREAT };
    return guard(full, async () => {
      if (create !== 'never')
        await fs.promises.mkdir(this.#root, { recursive: true, mode: DIR_MODE });
      return new NodeFile(full, await open(full, flags[create], FILE_MODE));
    });
  }

  async list(dir: Path): Promise<string[]> {
    const full = this.#full(dir);
    try {
      return (await fs.promises.readdir(full)).sort();
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return [];
      throw storageError(full, error);
    }
  }

  async makeDir(dir: Path): Promise<void> {
    const full = this.#full(dir);
    await guard(full, () => fs.promises.mkdir(full, { recursive: true, mode: DIR_MODE }));
  }

  remove(name: Path): Promise<void> {
    const full = this.#full(name);
    return guard(full, () => fs.promises.unlink(full));
  }

  removeTree(dir: Path): Promise<void> {
    const full = this.#full(dir);
    return guard(full, () => fs.promises.rm(full, { recursive: true, force: true }));
  }

  readonly renamesDirectories = true;

  rename(from: Path, to: Path): Promise<void> {
    const full = this.#full(from);
    return guard(full, () => fs.promises.rename(full, this.#full(to)));
  }

  syncDir(dir: Path): Promise<void> {
    const full = this.#full(dir);
    return guard(full, async () => {
      await syncDirectory(full);
      if (dir !== '' || this.#isRootDurable) return;
      // The data directory itself may be new, so its entry in its parent directories must be durable too.
      for (const above of directoriesAbove(full)) await syncIfReadable(above);
      this.#isRootDurable = true;
    });
  }

  lock(name: Path): Promise<DiskLock> {
    const full = this.#full(name);
    this.#isRootDurable = false;
    return guard(full, async () => {
      await fs.promises.mkdir(path.dirname(full), { recursive: true, mode: DIR_MODE });
      return lockFiles([full, ...this.#linkedLog().map(log => path.join(log, name))]);
    });
  }

  /** A copy of this directory has its own lock but the same link, so a log elsewhere needs a lock too. */
  #linkedLog(): string[] {
    const log = this.#full(LOG_DIR);
    return fs.existsSync(log) && fs.lstatSync(log).isSymbolicLink() ? [fs.realpathSync(log)] : [];
  }

  async spareBytes(): Promise<number> {
    const volume = volumeFrom(await guard(this.#root, () => fs.promises.statfs(this.#root)));
    return Number.isFinite(volume.freeBytes) ? spareBytesOf(volume) : Number.POSITIVE_INFINITY;
  }

  describe(name: Path): string {
    return this.#full(name);
  }

  #full(name: Path): string {
    return path.join(this.#root, name);
  }
}

/** The ancestors of a path, from its parent up to the root of the file system. */
export function directoriesAbove(full: string): string[] {
  const above = path.dirname(full);
  return above === full ? [] : [above, ...directoriesAbove(above)];
}

/** Syncs a directory, unless access is denied: this process can't have created such a directory. */
async function syncIfReadable(full: string): Promise<void> {
  try {
    await syncDirectory(full);
  } catch (error) {
    if (!['EACCES', 'EPERM', 'EROFS', 'EINVAL'].includes(codeOf(error) ?? '')) throw error;
  }
}

class NodeFile implements DiskFile {
  readonly #name: string;
  readonly #fd: number;
  /** The same file opened with O_DSYNC, at the first writeAndSync(). */
  #syncedFd: number | null = null;
  /** The same file opened with O_DIRECT, if allocate() has found that this works. */
  #direct: DirectFile | null = null;
  /** Made by writeAndSync(), and dropped by any other change of the contents. */
  #writeGuard: WriteGuard | null = null;
  #closed = false;

  constructor(name: string, fd: number) {
    this.#name = name;
    this.#fd = fd;
  }

  size(): Promise<number> {
    return this.#guard(async () => (await fstat(this.#fd)).size);
  }

  read(offset: number, length: number): Promise<Uint8Array> {
    return this.#guard(async () => {
      // A length from a damaged file must not make us allocate what the file doesn't have.
      const available = Math.max(0, (await fstat(this.#fd)).size - offset);
      const bytes = new Uint8Array(Math.min(length, available, READ_BYTES_MAX));
      return bytes.subarray(0, await readFully(this.#fd, bytes, offset));
    });
  }

  write(offset: number, bytes: Uint8Array): Promise<void> {
    this.#writeGuard = null;
    return this.#guard(() => write(this.#name, this.#fd, offset, bytes));
  }

  sync(): Promise<void> {
    return this.#guard(() => fsync(this.#fd));
  }

  writeAndSync(offset: number, bytes: Uint8Array, done: Done): void {
    if (this.#closed) return void process.nextTick(done, this.#closedError());
    try {
      this.#writeGuard ??= new WriteGuard(this.#name, this.#fd);
      this.#writeGuard.before();
    } catch (error) {
      return void process.nextTick(done, storageError(this.#name, error));
    }
    this.#writeDurably(offset, bytes, failure =>
      done(failure ?? this.#checkWritten(offset, bytes)),
    );
  }

  #checkWritten(offset: number, bytes: Uint8Array): StorageError | null {
    try {
      this.#writeGuard?.after(offset, bytes);
      return null;
    } catch (error) {
      return storageError(this.#name, error);
    }
  }

  #writeDurably(offset: number, bytes: Uint8Array, done: Done): void {
    const staged = this.#direct?.staged(offset, bytes);
    if (staged) return this.#writeFully(this.#direct!.fd, offset, staged, done);
    if (this.#syncedFd !== null) return this.#writeFully(this.#syncedFd, offset, bytes, done);
    if (!hasDurableWrites()) return this.#writeThenSync(offset, bytes, done);
    fs.open(this.#name, fs.constants.O_RDWR | fs.constants.O_DSYNC, (error, opened) => {
      if (error !== null) return done(storageError(this.#name, error));
      this.#syncedFd = opened;
      this.#writeFully(opened, offset, bytes, done);
    });
  }

  allocate(size: number, expectsLargeWrites = false): Promise<void> {
    return this.#guard(async () => {
      // Write real zeros instead of leaving a hole: later writes then change no metadata, and a full disk is noticed
      // now rather than in the middle of the log.
      let at = (await fstat(this.#fd)).size;
      if (at === 0) this.#direct ??= await DirectFile.open(this.#name, size);
      if (at === 0 && expectsLargeWrites && this.#direct?.hasPlentyOfRoom)
        return ftruncate(this.#fd, size);
      while (at < size) {
        const fd = this.#direct?.accepts(at, size) ? this.#direct.fd : this.#fd;
        const written = await writev(fd, zeros(size - at), at);
        if (written === 0) throw diskFull(this.#name);
        at += written;
      }
      // Zeros in the page cache would add up, and a later sync of them all would hold up the log.
      if (this.#direct === null) await fdatasync(this.#fd);
    });
  }

  truncate(size: number): Promise<void> {
    this.#writeGuard = null;
    return this.#guard(() => ftruncate(this.#fd, size));
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await guard(this.#name, async () => {
      if (this.#syncedFd !== null) await close(this.#syncedFd);
      await this.#direct?.close();
      await close(this.#fd);
    });
  }

  #writeThenSync(offset: number, bytes: Uint8Array, done: Done): void {
    this.#writeFully(this.#fd, offset, bytes, failure => {
      if (failure !== null) return done(failure);
      if (this.#closed) return done(this.#closedError());
      fs.fsync(this.#fd, error => done(error === null ? null : storageError(this.#name, error)));
    });
  }

  /** Repeats short writes (a signal, a nearly full disk) until all bytes are written or one fails. */
  #writeFully(fd: number, offset: number, bytes: Uint8Array, done: Done): void {
    fs.write(fd, bytes, 0, bytes.length, offset, (error, written) => {
      if (error !== null) return done(storageError(this.#name, error));
      if (written === bytes.length) return done(null);
      if (written === 0) return done(diskFull(this.#name));
      this.#writeFully(fd, offset + written, bytes.subarray(written), done);
    });
  }

  #guard<T>(run: () => Promise<T>): Promise<T> {
    return this.#closed ? Promise.reject(this.#closedError()) : guard(this.#name, run);
  }

  #closedError(): StorageError {
    return new StorageError('IO', `${this.#name} is closed`);
  }
}

/**
 * Zero buffers for one writev() call. Few calls matter: on a busy event loop each delays the next segment by a turn.
 */
function zeros(bytes: number): Uint8Array[] {
  const whole = Math.min(Math.floor(bytes / ZEROS.length), BUFFERS_MAX - 1);
  const rest = Math.min(bytes - whole * ZEROS.length, ZEROS.length);
  return [...new Array<Uint8Array>(whole).fill(ZEROS), ZEROS.subarray(0, rest)];
}

function fdatasync(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.fdatasync(fd, error => (error ? reject(error) : resolve()));
  });
}

function writev(fd: number, buffers: readonly Uint8Array[], offset: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.writev(fd, buffers, offset, (error, written) => (error ? reject(error) : resolve(written)));
  });
}

function write(name: string, fd: number, offset: number, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const step = (at: number): void => {
      if (at === bytes.length) return resolve();
      fs.write(fd, bytes, at, bytes.length - at, offset + at, (error, written) => {
        if (error !== null) return reject(error);
        if (written === 0) return reject(diskFull(name));
        step(at + written);
      });
    };
    step(0);
  });
}

function readFully(fd: number, bytes: Uint8Array, offset: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const step = (at: number): void => {
      if (at === bytes.length) return resolve(at);
      fs.read(fd, bytes, at, bytes.length - at, offset + at, (error, count) => {
        if (error !== null) return reject(error);
        if (count === 0) return resolve(at);
        step(at + count);
      });
    };
    step(0);
  });
}

async function guard<T>(name: string, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw storageError(name, error);
  }
}

function storageError(name: string, error: unknown): StorageError {
  if (error instanceof StorageError) return error;
  if (error instanceof DisplacedFile)
    return new StorageError('IO', error.message, { cause: error });
  const code = codeOf(error);
  const reason = error instanceof Error ? error.message : String(error);
  if (code === 'ENOSPC' || code === 'EDQUOT') return diskFull(name, { cause: error });
  if (code === ACCESS_DENIED) {
    const text = `Node's permission model denies the use of ${name} (${reason.trim()}). Storage in files needs fsync, which the model disables whatever paths it allows. Start Node without --permission or --experimental-permission`;
    return new StorageError('DENIED', text, { cause: error });
  }
  if (DENIED.includes(code ?? '')) {
    const user = process.getuid === undefined ? '' : ` (user ${process.getuid()})`;
    const text = `this process${user} may not read and write ${name}: ${reason}`;
    return new StorageError('DENIED', text, { cause: error });
  }
  return new StorageError('IO', `${name}: ${reason}`, { cause: error });
}

function codeOf(error: unknown): string | undefined {
  const code = (error as { code?: unknown } | null)?.code;
  // LMDB reports only the numeric errno.
  if (typeof code === 'number') return code > 0 ? getSystemErrorName(-code) : undefined;
  return code as string | undefined;
}
