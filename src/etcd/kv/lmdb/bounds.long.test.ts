// A damaged key must not hide itself or other records.

import {
  closeSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Table } from '../backend/backend.ts';
import type { Cursor } from '../backend/cursor.ts';
import { LmdbBackend } from './backend.ts';
import { Bounds } from './bounds.ts';
import { NativeCursor } from './native/cursor.ts';
import { systemDatabaseHost } from './system-host.ts';

const KEYS = Array.from({ length: 60 }, (_, i) => `key/${100 + 2 * i}`);
const BOUNDS = ['key/', 'key/121', 'key/160', 'key/218', 'key0'];
const path = mkdtempSync(join(tmpdir(), 'kontiki-bounds-'));
const file = join(path, 'state-1', 'data.mdb');
const bytes = (text: string) => new TextEncoder().encode(text);
let content: Buffer;

beforeAll(async () => {
  const backend = new LmdbBackend(systemDatabaseHost, path);
  // Four leaves, so that some keys are in a branch page too.
  for (const key of KEYS) backend.put(Table.LIVE, bytes(key), new Uint8Array(200), true);
  backend.commit({ term: 1, index: 1 });
  await backend.close();
  content = readFileSync(file);
});
afterAll(() => rmSync(path, { recursive: true, force: true }));

function keysOf(cursor: Cursor): string {
  const keys = [];
  try {
    while (cursor.next()) keys.push(Buffer.from(cursor.key).toString());
  } finally {
    cursor.close();
  }
  return keys.join();
}

/** Each read with its right answer. */
function* readsOf(backend: LmdbBackend): Generator<[string, () => unknown, unknown]> {
  for (const key of KEYS.flatMap(key => [key, `${key}!`]))
    yield [
      `get ${key}`,
      () => backend.peek(Table.LIVE, bytes(key)) !== undefined,
      KEYS.includes(key),
    ];
  for (const from of BOUNDS) {
    for (const to of [...BOUNDS, null]) {
      const keys = KEYS.filter(key => key >= from && (to === null || key < to));
      const range = [Table.LIVE, bytes(from), to === null ? null : bytes(to)] as const;
      yield [`scan ${from} ${to}`, () => keysOf(backend.scan(...range)), keys.join()];
      yield [`peekScan ${from} ${to}`, () => keysOf(backend.peekScan(...range)), keys.join()];
      yield [`count ${from} ${to}`, () => countInSteps(backend, range[1], range[2]), keys.length];
    }
  }
}

function countInSteps(backend: LmdbBackend, from: Uint8Array, to: Uint8Array | null): number {
  const { count, next } = backend.count(Table.LIVE, from, to, 25);
  return count + (next === null ? 0 : countInSteps(backend, next, to));
}

/** Opens the database with one byte changed, before the checks of the start or after them. */
function openChanged(at: number, flipped: number, isAtRest: boolean): LmdbBackend {
  const changed = Buffer.from(content);
  changed[at]! ^= flipped;
  writeFileSync(file, isAtRest ? changed : content);
  rmSync(join(path, 'state-1', 'damaged'), { force: true });
  const backend = new LmdbBackend(systemDatabaseHost, path);
  if (isAtRest) return backend;
  const descriptor = openSync(file, 'r+');
  writeSync(descriptor, changed, at, 1, at);
  closeSync(descriptor);
  return backend;
}

async function outcomeOf(at: number, flipped: number, isAtRest = true) {
  const outcome = { wrong: [] as string[], refused: 0, reported: 0 };
  const refused = (error: unknown) => {
    expect(error).toMatchObject({ diskProblem: 'damaged' });
    outcome.refused++;
  };
  let backend: LmdbBackend;
  try {
    backend = openChanged(at, flipped, isAtRest);
  } catch (error) {
    refused(error);
    return { ...outcome, reported: 1 };
  }
  backend.onDamage(() => outcome.reported++);
  for (const [name, read, right] of readsOf(backend)) {
    try {
      if (read() !== right) outcome.wrong.push(name);
    } catch (error) {
      refused(error);
    }
  }
  await backend.close();
  return outcome;
}

test('an intact database answers every read', async () => {
  expect(await outcomeOf(0, 0)).toEqual({ wrong: [], refused: 0, reported: 0 });
});

test.each([
  ['far larger', 0, 0x10],
  ['far smaller', 0, 0x20],
  ['a little different', 5, 0x02],
  ['equal to its neighbour', 6, 0x02],
  ['one that is absent', 6, 0x01],
  ['empty', -2, 0x07],
  ['shorter', -2, 0x01],
])('a key that has become %s makes no read wrong', async (how, offset, flipped) => {
  // Only the start finds an empty key. It would find most of the others too, before any read.
  const isAtRest = how === 'empty';
  let detected = 0;
  for (const key of KEYS) {
    for (let at = content.indexOf(key); at >= 0; at = content.indexOf(key, at + 1)) {
      const { wrong, refused, reported } = await outcomeOf(at + offset, flipped, isAtRest);
      expect(wrong, `${key} at ${at}`).toEqual([]);
      expect(reported).toBe(Math.min(1, refused));
      detected += reported;
    }
  }
  expect(detected).toBeGreaterThanOrEqual(KEYS.length);
});

const WRITES: Record<string, [string, Uint8Array | null][]> = {
  removals: KEYS.filter((_, i) => i % 7 < 2).map(key => [key, null]),
  overwrites: KEYS.filter((_, i) => i % 7 < 2).map(key => [key, new Uint8Array(200).fill(1)]),
  'new keys': KEYS.filter((_, i) => i % 7 < 2).map(key => [`${key}!`, Uint8Array.of(1)]),
};

// The damage is undone afterwards, so that no read can blame a misplaced record on it.
test.each(Object.keys(WRITES))('%s that a damaged key has misled are reported', async name => {
  const expected = new Map(KEYS.map(key => [key, 0]));
  for (const [key, value] of WRITES[name]!)
    value === null ? expected.delete(key) : expected.set(key, 1);
  let reported = 0;
  for (const key of KEYS.filter((_, i) => i % 7 >= 2)) {
    for (const flipped of [0x10, 0x20]) {
      const backend = openChanged(content.indexOf(key), flipped, false);
      backend.onDamage(() => reported++);
      for (const [key, value] of WRITES[name]!) {
        if (value === null) backend.remove(Table.LIVE, bytes(key));
        else backend.put(Table.LIVE, bytes(key), value, name === 'new keys');
      }
      backend.commit({ term: 1, index: 2 });
      const error = await backend.close().catch(error => error);
      if (error !== undefined) {
        expect(error).toMatchObject({ diskProblem: 'damaged' });
        expect(backend.durable.index).toBe(1);
        expect(() => new LmdbBackend(systemDatabaseHost, path)).toThrow('damaged');
        continue;
      }
      const damagedKey = String.fromCharCode(key.charCodeAt(0) ^ flipped) + key.slice(1);
      writeFileSync(file, readFileSync(file, 'latin1').replaceAll(damagedKey, key), 'latin1');
      const repaired = new LmdbBackend(systemDatabaseHost, path);
      const found = [];
      for (const cursor = repaired.scan(Table.LIVE, bytes(''), null); cursor.next();)
        found.push([Buffer.from(cursor.key).toString(), cursor.value[0]]);
      await repaired.close();
      expect(found, damagedKey).toEqual([...expected].sort(([a], [b]) => (a < b ? -1 : 1)));
    }
  }
  expect(reported).toBeGreaterThan(0);
});

test('overwrites in an intact key index are not read back, and appended revisions need one search', async () => {
  const backend = openChanged(0, 0, true);
  const checked = vi.spyOn(Bounds.prototype, 'checkWritten');
  const searched = vi.spyOn(NativeCursor.prototype, 'seekBack');
  for (const index of [2, 3]) {
    for (const key of KEYS) {
      backend.put(Table.LIVE, bytes(key), Uint8Array.of(index), false);
      backend.put(Table.LOG, bytes(index + key), Uint8Array.of(index), true);
    }
    backend.put(Table.LIVE, bytes(`new/${index}`), Uint8Array.of(index), true);
    backend.commit({ term: 1, index });
    await backend.flush();
  }
  await backend.close();
  const calls = [checked.mock.calls.length, searched.mock.calls.length];
  vi.restoreAllMocks();
  // The first put of each table also searches for the table's end.
  expect(calls).toEqual([2 * (KEYS.length + 1), 2 * 2 + 2]);
});

// Each removal changes the keys that the next search compares, so a write can meet a key that no read meets.
test('a key that was damaged before the start misleads no write', async () => {
  const kept: string[] = [];
  for (const damagedKey of KEYS.slice(3, 14)) {
    const removed = [KEYS[0]!, KEYS[1]!, KEYS[2]!, KEYS[15]!, KEYS[16]!];
    let backend: LmdbBackend | undefined;
    try {
      backend = openChanged(content.indexOf(damagedKey), 0x20, true);
      for (const key of removed) backend.peek(Table.LIVE, bytes(key));
      for (const key of removed) backend.remove(Table.LIVE, bytes(key));
      backend.commit({ term: 1, index: 2 });
      await backend.flush();
      for (const key of removed) if (backend.peek(Table.LIVE, bytes(key))) kept.push(key);
    } catch (error) {
      expect(error).toMatchObject({ diskProblem: 'damaged' });
    }
    await backend?.close();
  }
  expect(kept).toEqual([]);
});
