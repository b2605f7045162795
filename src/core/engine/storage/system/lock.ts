// One process per data directory. The lock must vanish with its process, also after kill -9, and must hold
// between containers that share a volume. Only the kernel's file locks do both, and Node has no call for them.
//
// A node takes every kind of lock that its machine has, because the other process may have only one of them:
// release 0.1 knows the system's locks, release 0.2 LMDB's, and LMDB does not load everywhere.

import { type FileHandle, readFile } from 'node:fs/promises';
import path from 'node:path';
import type { DiskLock } from '../disk.ts';
import { StorageError } from '../log-store.ts';
import { lockByLmdb } from './lmdb-lock.ts';
import { type Attempt, lockByFlock, lockBySocket, openLockFile } from './os-lock.ts';

export async function lockFiles(names: readonly string[]): Promise<DiskLock> {
  const taken: DiskLock[] = [];
  const release = async (): Promise<void> => {
    while (taken.length > 0) await taken.pop()!.release();
  };
  try {
    for (const name of names) await takeAll(name, taken);
    return { release };
  } catch (error) {
    await release();
    throw error;
  }
}

async function takeAll(name: string, taken: DiskLock[]): Promise<void> {
  const isTaken = async (attempt: Attempt): Promise<boolean> => {
    if (attempt.kind === 'held') throw held(name, attempt.holder ?? (await writtenHolder(name)));
    if (attempt.kind === 'taken') taken.push(attempt);
    return attempt.kind === 'taken';
  };
  const byLmdb = await isTaken(await lockByLmdb(name));
  const file = await openLockFile(name);
  if (file === null) throw held(name, await writtenHolder(name));
  taken.push({ release: () => file.close() });
  const bySocket = await isTaken(await lockBySocket(file));
  const byFlock = await isTaken(await lockByFlock(file));
  if (!byLmdb && !byFlock) withoutFileLock(name, bySocket);
  await writeHolder(file);
}

function withoutFileLock(name: string, hasSocket: boolean): void {
  const directory = path.dirname(name);
  const remedy = 'Install the program flock (util-linux or BusyBox), and use a local file system';
  if (!hasSocket) throw new StorageError('IO', `${directory} can't be locked. ${remedy}`);
  const text = `The lock of ${directory} does not keep out a node in another container. ${remedy}.`;
  process.emitWarning(text, { code: 'KONTIKI_WEAK_LOCK' });
}

async function writeHolder(file: FileHandle): Promise<void> {
  try {
    await file.truncate(0);
    await file.write(`${process.pid}\n`, 0);
  } catch {
    // The process id is used only in error messages, so a node on a full disk starts without writing it.
  }
}

async function writtenHolder(name: string): Promise<string | null> {
  const text = await readFile(name, 'latin1').catch(() => '');
  return /^(\d{1,10})\n$/.exec(text)?.[1] ?? null;
}

function held(name: string, holder: string | null): StorageError {
  // The holder can be this process: development tools reload a program without restarting it.
  const own = holder === `${process.pid}` ? ', which is this one' : '';
  const who = holder === null ? 'another process' : `process ${holder}${own}`;
  return new StorageError(
    'LOCKED',
    `${path.dirname(name)} is held by ${who}: only one node can use a data directory. Stop the ` +
      'other one, or give this one a directory of its own',
  );
}
