// Locks of the operating system that need no binary addon. All of them end with their process.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import type { DiskLock } from '../disk.ts';

export type Attempt =
  | ({ readonly kind: 'taken' } & DiskLock)
  /** `holder` is a process id, where the lock knows one. */
  | { readonly kind: 'held'; readonly holder?: string }
  /** This machine has no lock of this kind. */
  | { readonly kind: 'unavailable' };

/** O_EXLOCK with O_NONBLOCK, and libuv's UV_FS_O_EXLOCK. Node passes them on, but does not name them. */
const BSD_LOCK = 0x20 | 0x4;
const WINDOWS_LOCK = 0x1000_0000;
const FLOCK_HELD = 1;
const FILE_MODE = 0o600;
const UNTIL_FILE_CLOSES: Attempt = { kind: 'taken', release: async () => {} };

/** The flags that make open() take a lock; 0 on systems without such flags. */
function lockingFlags(): number {
  if (process.platform === 'win32') return WINDOWS_LOCK;
  return process.platform === 'darwin' || process.platform.endsWith('bsd') ? BSD_LOCK : 0;
}

/** Opens or creates the lock file. Returns null if open() takes the lock on this system, and another process has it. */
export async function openLockFile(name: string): Promise<FileHandle | null> {
  const { O_RDWR, O_CREAT } = fs.constants;
  try {
    return await fs.promises.open(name, O_RDWR | O_CREAT | lockingFlags(), FILE_MODE);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EAGAIN' || code === 'EBUSY') return null;
    throw error;
  }
}

/** Locks the file with the program flock, which inherits its descriptor. The lock stays with the open file when flock ends. */
export async function lockByFlock(file: FileHandle): Promise<Attempt> {
  if (lockingFlags() !== 0) return UNTIL_FILE_CLOSES;
  try {
    const flock = spawn('flock', ['-x', '-n', '3'], {
      stdio: ['ignore', 'ignore', 'pipe', file.fd],
    });
    const [[status], complaint] = await Promise.all([once(flock, 'close'), text(flock.stderr!)]);
    if (status === 0) return UNTIL_FILE_CLOSES;
    // BusyBox has the same status for a file system without locks, but prints the reason then.
    return { kind: status === FLOCK_HELD && !/^flock: /m.test(complaint) ? 'held' : 'unavailable' };
  } catch {
    return { kind: 'unavailable' };
  }
}

/**
 * Locks the file by listening on an abstract socket of Linux that is named after it. The lock holds within one network
 * namespace only.
 */
export async function lockBySocket(file: FileHandle): Promise<Attempt> {
  if (process.platform !== 'linux') return { kind: 'unavailable' };
  const { dev, ino } = await file.stat({ bigint: true });
  const server = createServer(socket => socket.destroy()).unref();
  try {
    // Without `exclusive`, the workers of node:cluster would share one socket.
    server.listen({ path: `\0kontiki-lock-${dev}-${ino}`, exclusive: true });
    await once(server, 'listening');
  } catch (error) {
    return {
      kind: (error as NodeJS.ErrnoException).code === 'EADDRINUSE' ? 'held' : 'unavailable',
    };
  }
  // A connection that can't be accepted, for want of descriptors, does not end the lock.
  server.on('error', () => {});
  return { kind: 'taken', release: () => new Promise(resolve => server.close(() => resolve())) };
}

/** Looks up the holder of a lock in /proc/locks, which lists only processes of the same container. */
export async function lookForHolder(name: string): Promise<Attempt> {
  try {
    const file = listedAs(await fs.promises.stat(name, { bigint: true }));
    const locks = await fs.promises.readFile('/proc/locks', 'latin1');
    const holder = new RegExp(` (\\d+) ${file} `).exec(locks)?.[1];
    return holder === undefined ? { kind: 'unavailable' } : { kind: 'held', holder };
  } catch {
    return { kind: 'unavailable' };
  }
}

/** A file's name in /proc/locks: the major and minor number of its device, and its inode. */
function listedAs({ dev, ino }: fs.BigIntStats): string {
  const device = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)];
  return [...device.map(part => part.toString(16).padStart(2, '0')), ino].join(':');
}
