// The reader beside a connection of its own process. test/library/run/wal.long.test.ts has writers in other processes.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { sqlite } from '../../sqlite/native.ts';
import type { Part } from '../state/page-writer.ts';
import type { Locks } from './lock-guard.ts';
import { NotInWalMode, WalReader } from './wal-reader.ts';

const NOTHING = { pageSize: 0, pageCount: 0, chunk: () => new Uint8Array() };

async function followed(locks?: Locks) {
  const folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-wal-'));
  const path = join(folder.path, 'data.db');
  const db = new (sqlite().DatabaseSync)(path);
  db.exec(
    'PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; CREATE TABLE t (a); CREATE TABLE u (a); PRAGMA wal_checkpoint',
  );
  const settings = { path, spillPath: `${path}.unsent`, stored: NOTHING, writtenAtMs: null };
  const reader = new WalReader({ ...settings, ...(locks && { locks }) });
  onTestFinished(async () => {
    await reader.close();
    db.close();
    folder.remove();
  });
  /** The bytes of the next batch. */
  const take = async (): Promise<string> => {
    const all: Uint8Array[] = [];
    for await (const { pages } of reader.take()) all.push(...pages.map(([, bytes]) => bytes));
    return Buffer.concat(all).toString('latin1');
  };
  expect(await take()).toContain('CREATE TABLE u');
  return { path, db, reader, take };
}

test('a commit counts as a change until a batch has taken it, also once its frames are read', async () => {
  const { db, reader, take } = await followed();
  for (const text of ['first', 'after the WAL has begun again']) {
    expect(reader.hasChanges).toBe(false);
    db.exec(`INSERT INTO t VALUES ('${text}')`);
    expect(reader.hasChanges).toBe(true);
    await reader.checkpoint();
    expect([reader.hasChanges, reader.walBytes]).toEqual([true, 0]);
    expect(await take()).toContain(text);
  }
});

test("rule held-read: the application's checkpoint overwrites no unread frame", async () => {
  const { db, reader, take } = await followed();
  await reader.move();
  db.exec(
    "INSERT INTO t VALUES ('first'); PRAGMA wal_checkpoint(TRUNCATE); INSERT INTO u VALUES ('second')",
  );
  expect(await take()).toMatch(/first.*second/s);
});

test('rule read-only-wal: the frames of an open transaction are no change, and its write lock stops no move', async () => {
  const { path, db, reader, take } = await followed();
  db.exec('PRAGMA cache_size = 2; BEGIN; INSERT INTO t VALUES (zeroblob(200000))');
  await reader.checkpoint();
  expect(fs.statSync(`${path}-wal`).size).toBeGreaterThan(100_000);
  expect([reader.hasChanges, await take()]).toEqual([false, '']);
});

test.each<[string, (path: string) => void]>([
  ['deleted or replaced', path => fs.renameSync(`${path}-wal`, `${path}-old`)],
  ['overwritten', path => fs.utimesSync(path, 1000, 1000)],
])(
  'rule epoch-end: it fails once the file is %s, also just after the WAL has begun again',
  async (text, change) => {
    for (const isTaken of [false, true]) {
      const { path, db, reader, take } = await followed();
      db.exec('INSERT INTO t VALUES (1)');
      await reader.checkpoint();
      db.exec('INSERT INTO t VALUES (2)');
      if (isTaken) await take();
      change(path);
      // Either way, no answer passes.
      if (isTaken) expect(() => reader.hasChanges).toThrow(text);
      else expect(reader.hasChanges).toBe(true);
      await expect(take()).rejects.toThrow(text);
    }
  },
);

test('rule lost-locks: while a process lacks its locks, commits are read, but nothing is checkpointed', async () => {
  let loser: number | undefined;
  const { db, reader, take } = await followed({
    findLoser: () => loser,
    findNewLoser: () => loser,
  });
  loser = 7;
  db.exec("INSERT INTO t VALUES ('first')");
  await reader.checkpoint();
  expect(db.prepare('PRAGMA wal_checkpoint').get()).toMatchObject({ checkpointed: 0 });
  expect([reader.loser, await take()]).toEqual([7, expect.stringContaining('first')]);
  loser = undefined;
  await reader.checkpoint();
  expect([reader.loser, reader.walBytes]).toEqual([undefined, 0]);
});

test('rule lost-locks: a loss during a move lets no answer pass', async () => {
  const { db, reader } = await followed({ findLoser: () => undefined, findNewLoser: () => 7 });
  db.exec('INSERT INTO t VALUES (1)');
  await expect(reader.move()).rejects.toThrow('may be wrong');
  expect(() => reader.hasChanges).toThrow('may be wrong');
});

test('rule consistent-cut: a batch ends at its mark, and the next one has the rest', async () => {
  const { db, reader, take } = await followed();
  db.exec("INSERT INTO t VALUES ('first')");
  const mark = reader.mark();
  db.exec("INSERT INTO u VALUES ('second')");
  await reader.move(true);
  expect(reader.unsentBytes).toBe(0);
  expect(await take()).not.toContain('second');
  expect(await take()).toContain('second');
  const later = reader.mark();
  expect([later === mark, later === reader.mark()]).toEqual([false, true]);
  reader.unmark();
  db.exec("INSERT INTO t VALUES ('third')");
  expect(await take()).toContain('third');
});

test('it counts the bytes that wait for a batch, and those that keep the WAL from beginning again', async () => {
  const { db, reader } = await followed();
  await reader.checkpoint();
  db.exec('INSERT INTO t VALUES (1); INSERT INTO u VALUES (1)');
  await reader.move(true);
  expect([reader.unsentBytes, reader.walBytes]).toEqual([8192, 8192]);
  db.exec('PRAGMA wal_checkpoint');
  expect(reader.walBytes).toBe(8192);
  await reader.move(true);
  expect(reader.walBytes).toBe(0);
  const batch = reader.take();
  await batch.next();
  expect([reader.isSending, reader.unsentBytes]).toEqual([true, 0]);
  await batch.return();
  expect(reader.isSending).toBe(false);
});

test.each([3, 9, 18])(
  'rule held-read: a commit of %i MiB has each of its pages in the batch',
  async mib => {
    const { path, db, reader } = await followed();
    db.exec(`PRAGMA wal_autocheckpoint = 0; INSERT INTO t VALUES (randomblob(${mib * 2 ** 20}))`);
    await reader.checkpoint();
    expect([reader.walBytes, fs.statSync(path).size > mib * 2 ** 20]).toEqual([0, true]);
    const file = fs.readFileSync(path);
    let equal = 0;
    let pageCount = 0;
    for await (const { pages, size } of reader.take()) {
      for (const [n, bytes] of pages)
        equal += Number(file.subarray((n - 1) * 4096, n * 4096).equals(bytes));
      pageCount = size?.pageCount ?? 0;
    }
    expect([equal, pageCount]).toEqual([file.length / 4096 - 1, file.length / 4096]);
  },
);

test('rule epoch-end: a WAL that is shorter than its index ends the reader for good', async () => {
  const { path, db, reader, take } = await followed();
  db.exec('INSERT INTO t VALUES (1)');
  fs.truncateSync(`${path}-wal`, 40);
  await expect(take()).rejects.toThrow('shorter than its index');
  for (const look of [() => reader.checkFiles(), () => reader.mark()])
    expect(look).toThrow('shorter');
});

test('a closed reader has released the file, and reads nothing', async () => {
  const { db, reader, take } = await followed();
  await reader.close();
  await expect(take()).rejects.toThrow('is closed');
  expect([reader.stats, db.prepare('PRAGMA journal_mode = DELETE').get()]).toEqual([
    [],
    { journal_mode: 'delete' },
  ]);
});

test('rule first-batch: it switches a file to WAL unless that keeps its mode, and an untouched file has no changes', async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kontiki-wal-'));
  const path = join(folder.path, 'data.db');
  const db = new (sqlite().DatabaseSync)(path);
  using _ = { [Symbol.dispose]: () => db.close() };
  db.exec('PRAGMA synchronous = OFF; CREATE TABLE t (a)');
  const pagesWith = async (pageSize: number, writtenAtMs: number | null, keepsMode: boolean) => {
    const stored = { ...NOTHING, pageSize };
    const reader = new WalReader({
      path,
      spillPath: `${path}.unsent`,
      stored,
      writtenAtMs,
      keepsMode,
    });
    const parts: Part[] = [];
    for await (const part of reader.take()) parts.push(part);
    await reader.close();
    return [parts.flatMap(({ pages }) => pages).length, parts.at(-1)!.size!.pageCount];
  };
  await expect(pagesWith(4096, null, true)).rejects.toThrow(NotInWalMode);
  expect(await pagesWith(4096, null, false)).toEqual([2, 2]);
  expect(await pagesWith(4096, fs.statSync(path).mtimeMs, true)).toEqual([0, 2]);
  expect(await pagesWith(512, fs.statSync(path).mtimeMs, true)).toEqual([2, 2]);
});
