// The calls to Linux that Node has no function for. `node:ffi` is experimental, so only this file uses it, and loads it at
// the first call.

import * as fs from 'node:fs';
import { constants, endianness } from 'node:os';
import { getSystemErrorName } from 'node:util';
import { invalid } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';

export const IS_LINUX: boolean = process.platform === 'linux';

const FUNCTIONS = {
  __errno_location: { arguments: [], return: 'pointer' },
  inotify_init1: { arguments: ['i32'], return: 'i32' },
  inotify_add_watch: { arguments: ['i32', 'buffer', 'u32'], return: 'i32' },
  inotify_rm_watch: { arguments: ['i32', 'i32'], return: 'i32' },
  read: { arguments: ['i32', 'buffer', 'u64'], return: 'i64' },
  fcntl: { arguments: ['i32', 'i32', 'u64'], return: 'i32' },
  setfsuid: { arguments: ['u32'], return: 'i32' },
  lseek: { arguments: ['i32', 'i64', 'i32'], return: 'i64' },
  posix_fadvise: { arguments: ['i32', 'i64', 'i64', 'i32'], return: 'i32' },
  mmap: { arguments: ['u64', 'u64', 'i32', 'i32', 'i32', 'i64'], return: 'i64' },
  munmap: { arguments: ['u64', 'u64'], return: 'i32' },
  mkfifo: { arguments: ['buffer', 'u32'], return: 'i32' },
  waitid: { arguments: ['i32', 'u32', 'buffer', 'i32'], return: 'i32' },
} as const;

const O_CLOEXEC = 0o2000000;
const FCNTL = { setSignal: 10, getLock: 36, setLease: 1024 };
const LOCK = { read: 0n, write: 1n, none: 2n };
/** A process ignores it by default, unlike the SIGIO that a lease would send. */
const SIGURG = 23n;
const SEEK_DATA = 3;
const POSIX_FADV_RANDOM = 1;
const MAP = { readAndWrite: 3, shared: 1 };
/** The layout of `struct flock`. */
const FLOCK = { bytes: 32, start: 8, length: 16 };
const P_ALL = 0;
const P_PID = 1;
/** WNOHANG, WEXITED, WNOWAIT and __WNOTHREAD. */
const WAIT = { noHang: 1, exited: 4, keep: 0x100_0000, thisThread: 0x2000_0000 };
/** The layout of `siginfo_t`. */
const SIGINFO = { bytes: 128, pid: 16 };
const NUL = Buffer.of(0);

function load() {
  const { emitWarning } = process;
  try {
    if (endianness() !== 'LE' || !process.arch.endsWith('64'))
      throw new Error(`the architecture ${process.arch} is not supported`);
    // The warning that the module is experimental would break the launcher's log of JSON lines.
    process.emitWarning = () => {};
    const ffi = process.getBuiltinModule('node:ffi') as typeof import('node:ffi') | undefined;
    if (ffi === undefined) throw new Error('this runtime lacks node:ffi');
    const { functions } = ffi.dlopen(null, FUNCTIONS);
    return { ffi, libc: functions, errno: functions.__errno_location() };
  } catch (error) {
    throw invalid(
      `--dir needs calls to Linux to find the application's writes, but ${messageOf(error)}. Run kontiki with an official 64-bit build of Node.`,
    );
  } finally {
    process.emitWarning = emitWarning;
  }
}

let loaded: ReturnType<typeof load> | undefined;
const system = (): ReturnType<typeof load> => (loaded ??= load());

/** Throws INVALID_OPTION if this process can't make the Linux system calls of this file. */
export function checkLinuxCalls(): void {
  system();
}

/** Whether this process can make the Linux system calls of this file. */
export function hasLinuxCalls(): boolean {
  try {
    return IS_LINUX && system() !== undefined;
  } catch {
    return false;
  }
}

function lastCode(): string {
  const { ffi, errno } = system();
  return getSystemErrorName(-ffi.getInt32(errno));
}

function lastError(syscall: string, path = ''): NodeJS.ErrnoException {
  const code = lastCode();
  return Object.assign(new Error(`${code}: ${syscall} has failed`), { code, syscall, path });
}

/** Opens an inotify instance, and returns its non-blocking descriptor. */
export function openInotify(): number {
  const descriptor = system().libc.inotify_init1(fs.constants.O_NONBLOCK | O_CLOEXEC);
  if (descriptor < 0) throw lastError('inotify_init1');
  return descriptor;
}

/** Adds an inotify watch for a path. Returns the watch's number, which is the same for all names of an inode. */
export function addWatch(inotify: number, path: string | Buffer, mask: number): number {
  const name = Buffer.concat([Buffer.from(path), NUL]);
  const watch = system().libc.inotify_add_watch(inotify, name, mask);
  if (watch < 0) throw lastError('inotify_add_watch', String(path));
  return watch;
}

/** Removes an inotify watch, which may have ended already. */
export function removeWatch(inotify: number, watch: number): void {
  system().libc.inotify_rm_watch(inotify, watch);
}

/**
 * Reads the pending inotify events into the buffer. Returns the number of bytes. Node's own read would create an error each
 * time the queue is empty.
 */
export function readEvents(inotify: number, into: Buffer): number {
  const { ffi, libc, errno } = system();
  const bytes = Number(libc.read(inotify, into, BigInt(into.length)));
  if (bytes >= 0) return bytes;
  if (ffi.getInt32(errno) === constants.errno.EAGAIN) return 0;
  throw lastError('read');
}

/** Whether a read lease is granted, as it is only while no process has the file open or mapped for writing. It ends at once. */
export function grantsLease(file: number): boolean {
  const { libc } = system();
  if (libc.fcntl(file, FCNTL.setSignal, SIGURG) !== 0) return false;
  const takeAndRelease = (): boolean => {
    if (libc.fcntl(file, FCNTL.setLease, LOCK.read) !== 0) return false;
    libc.fcntl(file, FCNTL.setLease, LOCK.none);
    return true;
  };
  if (takeAndRelease()) return true;
  if (lastCode() !== 'EACCES' || process.geteuid!() !== 0) return false;
  // Only the owner may take a lease, and root in a container lacks CAP_LEASE. This changes only the calling thread.
  const own = libc.setfsuid(fs.fstatSync(file).uid);
  try {
    return takeAndRelease();
  } finally {
    libc.setfsuid(own);
  }
}

/** Whether any process has a lock on this byte of the file. */
export function isByteLocked(file: number, at: number): boolean {
  const { ffi, libc } = system();
  const lock = Buffer.allocUnsafeSlow(FLOCK.bytes).fill(0);
  lock.writeInt16LE(Number(LOCK.write));
  lock.writeBigInt64LE(BigInt(at), FLOCK.start);
  lock.writeBigInt64LE(1n, FLOCK.length);
  if (libc.fcntl(file, FCNTL.getLock, ffi.getRawPointer(lock)) !== 0) return false;
  return lock.readInt16LE() !== Number(LOCK.none);
}

/** The first offset from `at` on that may have data. Infinity if only a hole follows. */
export function nextData(file: number, at: number): number {
  const found = Number(system().libc.lseek(file, BigInt(at), SEEK_DATA));
  if (found >= 0) return found;
  return lastCode() === 'ENXIO' ? Number.POSITIVE_INFINITY : at;
}

/**
 * Turns off the system's read-ahead for an open file. A preallocated range is a hole only while the system caches none of
 * it. With read-ahead, one read would lead through all of it.
 */
export function stopReadAhead(file: number): void {
  system().libc.posix_fadvise(file, 0n, 0n, POSIX_FADV_RANDOM);
}

/** Makes a named pipe that only this user may open. */
export function makePipe(path: string): void {
  const name = Buffer.concat([Buffer.from(path), NUL]);
  if (system().libc.mkfifo(name, 0o600) !== 0) throw lastError('mkfifo', path);
}

/** The id of a zombie among this thread's children, which stays a zombie. Orphans become children of the main thread. */
export function firstEndedChild(): number | null {
  const info = Buffer.alloc(SIGINFO.bytes);
  system().libc.waitid(P_ALL, 0, info, WAIT.noHang | WAIT.exited | WAIT.keep | WAIT.thisThread);
  return info.readInt32LE(SIGINFO.pid) || null;
}

/** Removes a zombie. */
export function collectChild(pid: number): void {
  const info = Buffer.alloc(SIGINFO.bytes);
  if (system().libc.waitid(P_PID, pid, info, WAIT.noHang | WAIT.exited) !== 0)
    throw lastError('waitid');
}

/** A shared map of a file's first bytes. */
export interface FileMap extends Disposable {
  readonly bytes: Buffer;
}

export function mapFile(file: number, length: number): FileMap {
  const { ffi, libc } = system();
  const address = libc.mmap(0n, BigInt(length), MAP.readAndWrite, MAP.shared, file, 0n);
  if (address === -1n) throw lastError('mmap');
  return {
    bytes: ffi.toBuffer(address, length, false),
    [Symbol.dispose]: () => void libc.munmap(address, BigInt(length)),
  };
}
