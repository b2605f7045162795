// The parts of a database file that have no checksum: page headers, page numbers, and the names of tables.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { seededRandom } from '../../../../test/core/conformance/storage-fixtures.ts';
import { lmdbPageBytes } from '../../../../test/support/lmdb-page.ts';
import { type Snapshot, Table } from '../backend/backend.ts';
import { EMPTY } from '../bytes.ts';
import { encodeEntry, IndexEntry } from '../mvcc/record.ts';
import { currentKv } from '../mvcc/version-reader.ts';
import { LmdbBackend } from './backend.ts';
import { systemDatabaseHost } from './system-host.ts';

const PAGE = await lmdbPageBytes();
/** Enough for three leaves. */
const KEYS = 150 * (PAGE / 4096);
const ROUNDS = 4;
const bytes = (text: string) => new TextEncoder().encode(text);
const keyOf = (i: number) => `key-${String(i).padStart(4, '0')}`;
/** A small record takes 64 bytes of its page, so a flipped offset can lead to its neighbour. */
const textOf = (i: number, round: number) =>
  `${i}.${round}`.padEnd(i === 7 ? 2 * PAGE + 808 : 44, 'v');

const root = mkdtempSync(join(tmpdir(), 'kontiki-structure-'));
const path = join(root, 'flipped');
const file = join(path, 'state-1', 'data.mdb');
let intact: Buffer;

// Earlier rounds leave pages that are free but look valid.
beforeAll(async () => {
  const backend = new LmdbBackend(systemDatabaseHost, path);
  for (let round = 1; round <= ROUNDS; round++) {
    for (let i = 0; i < KEYS; i++)
      backend.put(Table.LIVE, bytes(keyOf(i)), bytes(textOf(i, round)), round === 1);
    backend.commit({ term: 1, index: round });
    await backend.flush();
  }
  await backend.close();
  intact = readFileSync(file);
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** The offset of the newest meta page. */
const meta = () => (intact.readUInt32LE(152) > intact.readUInt32LE(PAGE + 152) ? 0 : PAGE);
const inMain = (text: string) => intact.indexOf(text, PAGE * intact.readUInt32LE(meta() + 136));
const descriptor = (name: string) => inMain(name) + name.length + 1;
const rootOf = (name: string) => PAGE * intact.readUInt32LE(descriptor(name) + 40);
const branch = () => rootOf('table-1');
const node = (page: number, i: number) => page + 24 + intact.readUInt16LE(page + 24 + 2 * i);
const leaf = (i: number) => PAGE * intact.readUInt32LE(node(branch(), i));
const large = () => node(leaf(0), 7);

test.each<[string, () => number]>([
  ['the number of records in a leaf', () => leaf(1) + 20],
  ['the offset of a record', () => leaf(1) + 26],
  ['the flags of a record', () => node(leaf(1), 0) + 4],
  ['the number of children of a branch', () => branch() + 20],
  ['the page of a child', () => node(branch(), 1)],
  ['the length of a large value', () => large() + 2],
  ['the page of a large value', () => large() + 16],
  ['the number of its pages', () => large() + 32],
  ['the start of the name of a table', () => inMain('table-1')],
  ['the end of the name of a table', () => inMain('table-1') + 6],
  ['the name of the header', () => inMain('header')],
  ['the flags of a table', () => descriptor('table-1') + 4],
  ['the depth of a table', () => descriptor('table-1') + 6],
  ['the root of a table', () => descriptor('table-1') + 40],
  ['the key of the position', () => intact.indexOf('position', rootOf('header'))],
  ['the applied term', () => intact.indexOf('position', rootOf('header')) + 9],
  ['the applied index', () => intact.indexOf('position', rootOf('header')) + 17],
  ['the size of a page', () => meta() + 50],
  ['the number of pages', () => meta() + 148],
])('a flipped bit in %s is refused at the start', (_, offset) => {
  for (let bit = 0; bit < 8; bit++) {
    const flipped = Buffer.from(intact);
    flipped[offset()]! ^= 1 << bit;
    writeFileSync(file, flipped);
    expect(() => new LmdbBackend(systemDatabaseHost, path), `bit ${bit}`).toThrow(
      'the database is damaged',
    );
  }
});

test('a free page whose number changes to that of any other page is refused at the start', () => {
  const record = node(PAGE * intact.readUInt32LE(meta() + 88), 0);
  let at = record + 24;
  while (intact.readBigInt64LE(at) <= 0) at += 8;
  for (let page = 1; page <= intact.readUInt32LE(meta() + 144); page++) {
    if (page === intact.readUInt32LE(at)) continue;
    const changed = Buffer.from(intact);
    changed.writeUInt32LE(page, at);
    writeFileSync(file, changed);
    expect(() => new LmdbBackend(systemDatabaseHost, path), `page ${page}`).toThrow(
      'the database is damaged',
    );
  }
});

test('a file that has grown and shrunk under readers passes the check after every run', async () => {
  const random = seededRandom(1);
  const below = (n: number) => Math.floor(random() * n);
  const keys = new Set<string>();
  for (let run = 0, index = 0; run < 12; run++) {
    const backend = new LmdbBackend(systemDatabaseHost, join(root, 'used'));
    expect(backend.count(Table.LIVE, EMPTY, null, 10_000).count).toBe(keys.size);
    const held: Snapshot[] = [];
    for (let write = 0; write < 6; write++) {
      for (let change = below(600); change > 0; change--) {
        const key = keyOf(below(1000));
        if (below(10) < (run % 3) * 4) {
          if (keys.delete(key)) backend.remove(Table.LIVE, bytes(key));
          continue;
        }
        const value = new Uint8Array(below([100, 3000, 40_000][below(3)]!));
        backend.put(Table.LIVE, bytes(key), value, !keys.has(key));
        keys.add(key);
      }
      backend.commit({ term: 1, index: ++index });
      await backend.flush();
      if (below(3) === 0) held.push(backend.snapshot());
      else held.shift()?.release();
    }
    for (const snapshot of held) snapshot.release();
    await backend.close();
  }
});

test('an index entry without its record counts as damage, also at the next start', async () => {
  const backend = new LmdbBackend(systemDatabaseHost, join(root, 'lacking'));
  const listener = vi.fn();
  backend.onDamage(listener);
  const entry = Object.assign(new IndexEntry(), { main: 5, version: 1 });
  backend.put(Table.LIVE, bytes('key'), encodeEntry(entry), true);
  expect(() => currentKv(backend, bytes('key'))).toThrow('change 5.0 is missing');
  expect(listener).toHaveBeenCalledOnce();
  await backend.close();
  expect(() => new LmdbBackend(systemDatabaseHost, join(root, 'lacking'))).toThrow(
    'change 5.0 is missing',
  );
});

test('a value that looks like a meta page is not taken for one', async () => {
  const directory = join(root, 'lookalike');
  const database = join(directory, 'state-1', 'data.mdb');
  const newer = Buffer.from(intact.subarray(meta(), meta() + PAGE));
  newer.writeUInt32LE(1_000_000, 152);
  // A large value begins 24 bytes into a page.
  const value = Buffer.concat([Buffer.alloc(PAGE - 24), ...Array(30).fill(newer)]);
  const backend = new LmdbBackend(systemDatabaseHost, directory);
  backend.put(Table.LIVE, bytes('key'), value, true);
  backend.commit({ term: 1, index: 1 });
  await backend.close();
  expect(readFileSync(database).readUInt32LE(16 * PAGE + 152)).toBe(1_000_000);
  const again = new LmdbBackend(systemDatabaseHost, directory);
  expect(value.equals(again.get(Table.LIVE, bytes('key'))!)).toBe(true);
  await again.close();
});
