// A database file that the disk has changed: never taken for data, never the end of the process.

import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { lmdbPageBytes } from '../../../../test/support/lmdb-page.ts';
import { BackendError, Table } from '../backend/backend.ts';
import { EMPTY } from '../bytes.ts';
import { LmdbBackend } from './backend.ts';
import { mapBytesWithin } from './native/file.ts';
import { systemDatabaseHost } from './system-host.ts';

const PAGE = await lmdbPageBytes();
const KEYS = 3000;
const bytes = (text: string) => new TextEncoder().encode(text);
const keyOf = (i: number) => bytes(`key-${String(i).padStart(5, '0')}`);
const textOf = (i: number) => bytes(`value-${i}-`.repeat(12));

let path: string;
let file: string;
beforeEach(async () => {
  path = mkdtempSync(join(tmpdir(), 'kontiki-damage-'));
  file = join(path, 'state-1', 'data.mdb');
  const backend = new LmdbBackend(systemDatabaseHost, path);
  for (let i = 0; i < KEYS; i++) backend.put(Table.LIVE, keyOf(i), textOf(i), true);
  backend.commit({ term: 1, index: 1 });
  await backend.close();
});
afterEach(() => rmSync(path, { recursive: true, force: true }));

/** Reads everything in both ways; what is wrong and not refused is counted. */
function read(backend: LmdbBackend) {
  const found = { refused: 0, wrong: 0 };
  const look = (get: () => Uint8Array | undefined, expected: Uint8Array) => {
    try {
      if (Buffer.compare(get() ?? EMPTY, expected) !== 0) found.wrong++;
    } catch (error) {
      expect(error).toBeInstanceOf(BackendError);
      expect((error as BackendError).diskProblem).toBe('damaged');
      found.refused++;
    }
  };
  for (let i = 0; i < KEYS; i++) {
    look(() => backend.get(Table.LIVE, keyOf(i)), textOf(i));
    look(() => backend.peek(Table.LIVE, keyOf(i)), textOf(i));
  }
  look(
    () => {
      const cursor = backend.scan(Table.LIVE, EMPTY, null);
      let i = 0;
      while (cursor.next()) if (Buffer.compare(cursor.value, textOf(i++)) !== 0) found.wrong++;
      cursor.close();
      return bytes(`${i}`);
    },
    bytes(`${KEYS}`),
  );
  return found;
}

describe('a damaged database', () => {
  test('refuses the record whose bit has flipped, gives all others, and takes no more writes', async () => {
    const content = readFileSync(file);
    const at = content.indexOf(textOf(1234)) + 40;
    content[at]! ^= 4;
    writeFileSync(file, content);
    const backend = new LmdbBackend(systemDatabaseHost, path);
    expect(read(backend)).toEqual({ refused: 3, wrong: 0 });
    backend.put(Table.LIVE, bytes('new'), EMPTY, true);
    expect(() => backend.commit({ term: 1, index: 2 })).toThrow('the database is damaged');
    await backend.close().catch(() => {});
  });

  test('that is cut off is refused where it is read, and does not end the process', async () => {
    truncateSync(file, Math.floor(readFileSync(file).length / 2));
    let refused = 0;
    try {
      const backend = new LmdbBackend(systemDatabaseHost, path);
      refused = read(backend).refused;
      await backend.close().catch(() => {});
    } catch (error) {
      expect(error).toMatchObject({ diskProblem: 'damaged' });
      refused = 1;
    }
    expect(refused).toBeGreaterThan(0);
  });

  test('whose pages are lost, one at a time, is refused or as it was', async () => {
    const content = readFileSync(file);
    const outcomes = { refused: 0, unharmed: 0 };
    for (let at = 2 * PAGE; at < content.length; at += PAGE) {
      const damaged = Buffer.from(content);
      damaged.fill(0, at, at + PAGE);
      writeFileSync(file, damaged);
      let backend: LmdbBackend;
      try {
        backend = new LmdbBackend(systemDatabaseHost, path);
      } catch (error) {
        expect(error).toMatchObject({ diskProblem: 'damaged' });
        outcomes.refused++;
        continue;
      }
      expect(read(backend), `without the page at ${at}`).toEqual({ refused: 0, wrong: 0 });
      outcomes.unharmed++;
      await backend.close();
    }
    expect(outcomes.refused * PAGE).toBeGreaterThan(400 * 1024);
  });

  // Such a copy has pages that are newer than its meta page, and LMDB would end the process without a message.
  test('that was copied while it was written to is refused', async () => {
    const before = readFileSync(file);
    const backend = new LmdbBackend(systemDatabaseHost, path);
    for (let round = 1; round <= 20; round++) {
      for (let i = round; i < KEYS; i += 20) backend.put(Table.LIVE, keyOf(i), textOf(i), true);
      backend.commit({ term: 1, index: round + 1 });
      await backend.flush();
    }
    await backend.close();
    const after = readFileSync(file);
    for (const copied of [2 * PAGE, Math.floor(before.length / PAGE / 2) * PAGE]) {
      writeFileSync(file, Buffer.concat([before.subarray(0, copied), after.subarray(copied)]));
      expect(() => new LmdbBackend(systemDatabaseHost, path)).toThrow(
        'copied while a server wrote to it',
      );
    }
    writeFileSync(file, after);
    const whole = new LmdbBackend(systemDatabaseHost, path);
    expect(read(whole)).toEqual({ refused: 0, wrong: 0 });
    await whole.close();
  });

  test('that is no database is called so at the start', () => {
    writeFileSync(file, 'hello '.repeat(5000));
    expect(() => new LmdbBackend(systemDatabaseHost, path)).toThrow(
      `${file} has no valid database header`,
    );
  });
});

// Local reads can outlast a server whose log has failed. LMDB's error then says nothing about the file.
test('a database that is read after its end is closed, and the next start does not call it damaged', async () => {
  const backend = new LmdbBackend(systemDatabaseHost, path);
  const cursor = backend.scan(Table.LIVE, EMPTY, null);
  expect(cursor.next()).toBe(true);
  await backend.close();
  const reads = [
    () => backend.get(Table.LIVE, keyOf(1)),
    () => backend.peek(Table.LIVE, keyOf(1)),
    () => backend.scan(Table.LIVE, EMPTY, null).next(),
    () => backend.count(Table.LIVE, EMPTY, null, 10),
    () => cursor.next(),
  ];
  for (const late of reads) expect(late).toThrow('the database is closed');
  const again = new LmdbBackend(systemDatabaseHost, path);
  expect(read(again)).toEqual({ refused: 0, wrong: 0 });
  await again.close();
});

test('a map that is too small for the file grows with it, also under those who read', async () => {
  const backend = new LmdbBackend(systemDatabaseHost, path, { mapBytes: 1024 * 1024 });
  const held = backend.snapshot();
  for (let i = 0; i < 40; i++) {
    backend.put(Table.DEAD, keyOf(i), new Uint8Array(200_000).fill(i), true);
    backend.commit({ term: 1, index: i + 2 });
    await backend.flush();
  }
  expect(backend.get(Table.DEAD, keyOf(39))?.[7]).toBe(39);
  expect(held.get(Table.DEAD, keyOf(39))).toBeUndefined();
  for (let i = 0; i < KEYS; i += 100) expect(held.get(Table.LIVE, keyOf(i))).toEqual(textOf(i));
  held.release();
  expect(read(backend)).toEqual({ refused: 0, wrong: 0 });
  await backend.close();
});

test('the map takes a part of the address space that the process may have', () => {
  const limits = (bytes: string) =>
    `Limit   Soft Limit\nMax address space   ${bytes}   ${bytes}   bytes\n`;
  const GB = 2 ** 30;
  const usedPages = GB / 4096;
  expect(mapBytesWithin(limits(`${9 * GB}`), `${usedPages} 1 1`)).toBe(2 * GB);
  expect(mapBytesWithin(limits(`${GB}`), `${usedPages} 1 1`)).toBe(GB / 16);
  expect(mapBytesWithin(limits('unlimited'), `${usedPages} 1 1`)).toBe(Infinity);
});
