// A kernel file lock, taken through LMDB. Each process that reads a database has a row in LMDB's reader table, and a
// file lock keeps that row from outliving the process. So the reader of an empty database holds the lock:
//
//     1. check the table: a process listed there holds the lock
//     2. start a read transaction, which adds a row
//     3. check again: two processes that came at the same time see each other, and both retry later
//
// Such a lock ends when its process closes any descriptor of the file, so that process must not copy the file.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { wordBytes } from '../../../base/platform.ts';
import type { DiskLock } from '../disk.ts';
import { type Attempt, lookForHolder } from './os-lock.ts';

const TRIES = 10;
const TRY_AGAIN_MS = 50;
/** The map size of the database, which stays empty. */
const MAP_BYTES = 64 * 1024;
const KEY_BYTES = 8192;
const FILE_MODE = 0o600;
/** Flags of LMDB: the path is that of a file; no syncs; a transaction that only reads. */
const NO_SUBDIRECTORY = 0x4000;
const NO_SYNC = 0x10000;
const READ_ONLY = 0x20000;
/** LMDB's magic number. The database is two system pages, each with this number at the same offset. */
const MAGIC = 0xbeefc0de;
const MAGIC_BYTES = 4;
/** LMDB's error if the last user closed the database while this process was opening it. Opening is then retried. */
const EINVAL = 22;
/** A row of the table: process, thread, transaction. */
const ROW = /^ *(\d+) +[0-9a-f]+ /;

/** The native layer of the `lmdb` package. Its higher-level API would write to the database. */
interface Native {
  readonly Env: new () => Environment;
  readonly Txn: new (environment: Environment, flags: number) => { abort(): void };
}
interface Environment {
  open(options: object, flags: number, ownFlags: number): void;
  readerCheck(): number;
  readerList(): string[];
  close(): void;
}

export async function lockByLmdb(name: string): Promise<Attempt> {
  const native = await loadNative();
  if (native === null) return lookForHolder(`${name}.mdb-lock`);
  repairIfDamaged(native, `${name}.mdb`);
  for (let tries = 1; tries <= TRIES; tries++) {
    const attempt = tryLock(native, `${name}.mdb`);
    if (typeof attempt === 'object') return { kind: 'taken', ...attempt };
    if (attempt !== CONTENDED) return { kind: 'held', holder: attempt };
    await sleep(Math.random() * tries * TRY_AGAIN_MS);
  }
  return { kind: 'held' };
}

/** Null where LMDB's binary is not installed, or is made for a newer C library. */
async function loadNative(): Promise<Native | null> {
  try {
    const { nativeAddon } = (await import('lmdb')) as { nativeAddon?: Native };
    // In a bundle, the second import of a module that has failed gives an empty module.
    return nativeAddon ?? null;
  } catch {
    return null;
  }
}

/** What tryLock() returns when another process tries to get the lock at the same moment. */
const CONTENDED = '';

/**
 * Recreates a damaged database file: LMDB maps it without validation, and would crash this process. The file is
 * overwritten in place, because another process may hold the lock.
 */
function repairIfDamaged(native: Native, file: string): void {
  if (isWhole(file)) return;
  const fresh = `${file}.new`;
  open(native, fresh).close();
  writeFileSync(file, readFileSync(fresh), { flag: 'r+' });
  for (const name of [fresh, `${fresh}-lock`]) rmSync(name, { force: true });
}

export function isWhole(file: string): boolean {
  let content: Buffer;
  try {
    content = readFileSync(file);
  } catch {
    return true; // The file does not exist yet, or opening it will report the problem.
  }
  if (content.length === 0) return true;
  const pageBytes = content.length >>> 1;
  const hasMagic = (at: number) => content.readUInt32LE(at) === MAGIC;
  // The head of a page: its number, its transaction, and eight bytes of flags and bounds.
  const magicAt = 2 * wordBytes() + 8;
  return pageBytes >= magicAt + MAGIC_BYTES && hasMagic(magicAt) && hasMagic(pageBytes + magicAt);
}

function open({ Env }: Native, file: string): Environment {
  const table = new Env();
  const keyBytes = new Uint8Array(KEY_BYTES);
  const options = { path: file, keyBytes, mapSize: MAP_BYTES, permissionsMode: FILE_MODE };
  table.open(options, NO_SUBDIRECTORY | NO_SYNC, 0);
  return table;
}

/** Returns the lock, the process id of its holder, or CONTENDED. */
function tryLock(native: Native, file: string): DiskLock | string {
  const table = open(native, file);
  try {
    const [holder] = readers(table);
    if (holder !== undefined) {
      table.close();
      return holder;
    }
    const reading = new native.Txn(table, READ_ONLY);
    const release = () => {
      reading.abort();
      table.close();
    };
    if (readers(table).length === 1) return { release: async () => release() };
    release();
    return CONTENDED;
  } catch (error) {
    table.close();
    if ((error as { code?: unknown }).code === EINVAL) return CONTENDED;
    throw error;
  }
}

/** The processes in the table, without those that have ended. */
function readers(table: Environment): string[] {
  table.readerCheck();
  const rows = table.readerList().map(row => ROW.exec(row)?.[1]);
  return rows.filter(row => row !== undefined);
}
