// The LMDB backend while its disk is slower than the changes: they wait in layers.

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Table, type View } from '../backend/backend.ts';
import { EMPTY } from '../bytes.ts';
import { LmdbBackend } from './backend.ts';
import { ChangeWalk } from './blobs.ts';
import { LmdbEnvironment } from './environment.ts';
import { checkPages } from './native/pages.ts';
import { systemDatabaseHost } from './system-host.ts';

vi.mock('./native/pages.ts', async original => {
  const pages = await original<typeof import('./native/pages.ts')>();
  return { ...pages, checkPages: vi.fn(pages.checkPages) };
});

const encoder = new TextEncoder();
const decoder = new TextDecoder();

let path: string;
let backend: LmdbBackend;

beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'kontiki-layers-'));
  backend = new LmdbBackend(systemDatabaseHost, path, { flushChangesMax: 10 });
});
afterEach(async () => {
  await backend.close();
  rmSync(path, { recursive: true, force: true });
});

/** Keeps a plain map beside the backend. */
class Twin {
  readonly map = new Map<string, string>();
  index = 0;

  change(i: number): void {
    const name = `key-${(i * 37) % 211}`;
    const key = encoder.encode(name);
    if (i % 3 === 2 && this.map.delete(name)) backend.remove(Table.LIVE, key);
    else {
      backend.put(Table.LIVE, key, encoder.encode(`${i}`), !this.map.has(name));
      this.map.set(name, `${i}`);
    }
    this.index++;
    backend.commit({ term: 1, index: this.index });
  }

  sorted(): string[] {
    return [...this.map].map(([name, value]) => `${name}=${value}`).sort();
  }
}

function contentOf(view: View): string[] {
  const found: string[] = [];
  const cursor = view.scan(Table.LIVE, EMPTY, null);
  while (cursor.next()) found.push(`${decoder.decode(cursor.key)}=${decoder.decode(cursor.value)}`);
  cursor.close();
  return found.sort();
}

describe('while changes wait for the disk', () => {
  test('reads, counts and snapshots see all of them, and all become durable', async () => {
    const twin = new Twin();
    for (let i = 0; i < 700; i++) twin.change(i);
    const snapshot = backend.snapshot();
    const then = twin.sorted();
    for (let i = 700; i < 1500; i++) twin.change(i);
    // No turn of the event loop has passed, so nothing has been written yet.
    expect(backend.durable.index).toBe(0);
    expect(contentOf(backend)).toEqual(twin.sorted());
    expect(backend.count(Table.LIVE, EMPTY, null, 10_000).count).toBe(twin.map.size);
    for (const [name, value] of twin.map) {
      const found = backend.get(Table.LIVE, encoder.encode(name))!;
      expect(decoder.decode(found)).toBe(value);
    }
    expect(contentOf(snapshot)).toEqual(then);
    expect(backend.pendingBytes).toBeGreaterThan(1500 * 200);

    await backend.flush();
    expect(backend.pendingBytes).toBe(0);
    expect(backend.durable).toEqual({ term: 1, index: 1500 });
    expect(contentOf(backend)).toEqual(twin.sorted());
    expect(contentOf(snapshot)).toEqual(then);
    snapshot.release();
    await backend.close();
    backend = new LmdbBackend(systemDatabaseHost, path);
    expect(backend.durable).toEqual({ term: 1, index: 1500 });
    expect(contentOf(backend)).toEqual(twin.sorted());
  });

  test('a write takes one layer, of bounded size, and ends at a commit', async () => {
    const original = LmdbEnvironment.prototype.write;
    const writes: { changes: number; index: number }[] = [];
    LmdbEnvironment.prototype.write = function (changes, at) {
      writes.push({ changes: changes.changes, index: at.index });
      return original.call(this, changes, at);
    };
    try {
      const twin = new Twin();
      for (let i = 0; i < 3000; i++) twin.change(i);
      await backend.flush();
    } finally {
      LmdbEnvironment.prototype.write = original;
    }
    const first = writes.slice(0, 6);
    expect(first.map(({ changes }) => changes)).toEqual([10, 10, 10, 20, 30, 40]);
    expect(Math.max(...writes.map(({ changes }) => changes))).toBe(160);
    let sum = 0;
    for (const { changes, index } of writes) {
      sum += changes;
      expect(index).toBe(sum);
    }
    expect(sum).toBe(3000);
  });

  test('a turn encodes or reads back no more than 1024 changes', async () => {
    const original = ChangeWalk.prototype.next;
    let inTurn = 0;
    ChangeWalk.prototype.next = function () {
      inTurn++;
      return original.call(this);
    };
    try {
      for (let i = 0; i < 9000; i++) backend.put(Table.DEAD, encoder.encode(`${i}`), EMPTY, true);
      backend.commit({ term: 1, index: 1 });
      const turns: number[] = [];
      while (backend.durable.index === 0) {
        inTurn = 0;
        await new Promise(resolve => setImmediate(resolve));
        if (inTurn > 0) turns.push(inTurn);
      }
      expect(Math.max(...turns)).toBeLessThanOrEqual(1025);
      expect(turns.length).toBe(2 * 9);
    } finally {
      ChangeWalk.prototype.next = original;
    }
  });

  test('the layer after the one that is written is made ready meanwhile', async () => {
    const events: string[] = [];
    const { prepare, write } = LmdbEnvironment.prototype;
    LmdbEnvironment.prototype.prepare = function (changes, at) {
      const known = events.includes(`prepare ${at.index}`);
      if (!known) events.push(`prepare ${at.index}`);
      prepare.call(this, changes, at);
    };
    LmdbEnvironment.prototype.write = function (changes, at) {
      events.push(`write ${at.index}`);
      return write.call(this, changes, at);
    };
    try {
      const twin = new Twin();
      for (let i = 0; i < 30; i++) twin.change(i);
      await backend.flush();
      expect(events).toEqual(['write 10', 'prepare 20', 'write 20', 'prepare 30', 'write 30']);
      expect(contentOf(backend)).toEqual(twin.sorted());
    } finally {
      Object.assign(LmdbEnvironment.prototype, { prepare, write });
    }
  });

  test('a new content is durable before it has the name by which a restart finds it', async () => {
    const original = LmdbEnvironment.prototype.sync;
    const atSync: string[][] = [];
    LmdbEnvironment.prototype.sync = async function () {
      await original.call(this);
      atSync.push(readdirSync(path).sort());
    };
    try {
      const replacement = await backend.replace();
      replacement.put(Table.LIVE, encoder.encode('new'), encoder.encode('content'));
      await replacement.finish({ term: 2, index: 9 });
    } finally {
      LmdbEnvironment.prototype.sync = original;
    }
    expect(atSync).toEqual([['building', 'state-1']]);
    expect(contentOf(backend)).toEqual(['new=content']);
  });

  test('a new content is not read again as it takes its place, for that would be a long turn', async () => {
    const replacement = await backend.replace();
    replacement.put(Table.LIVE, encoder.encode('new'), encoder.encode('content'));
    vi.mocked(checkPages).mockClear();
    await replacement.finish({ term: 2, index: 9 });
    expect(checkPages).not.toHaveBeenCalled();
    await backend.close();
    backend = new LmdbBackend(systemDatabaseHost, path);
    expect(checkPages).toHaveBeenCalledOnce();
    expect(contentOf(backend)).toEqual(['new=content']);
  });

  test('a large new content is complete, although it is written and synced while it arrives', async () => {
    const replacement = await backend.replace();
    const value = new Uint8Array(1000);
    for (let i = 0; i < 40_000; i++) {
      replacement.put(Table.LIVE, encoder.encode(`key-${100_000 + i}`), value.fill(i));
      if (i % 1000 === 0) await replacement.drain();
    }
    await replacement.finish({ term: 2, index: 9 });
    const cursor = backend.scan(Table.LIVE, EMPTY, null);
    let count = 0;
    while (cursor.next() && cursor.value[999] === count % 256) count++;
    cursor.close();
    expect(count).toBe(40_000);
  });

  test.each(['writeStaged', 'sync'] as const)(
    'the old content stays if %s() has failed while the new one arrived',
    async step => {
      const twin = new Twin();
      twin.change(0);
      const replacement = await backend.replace();
      const spy = vi.spyOn(LmdbEnvironment.prototype, step).mockRejectedValueOnce(new Error('EIO'));
      onTestFinished(() => spy.mockRestore());
      replacement.put(Table.LIVE, encoder.encode('new'), new Uint8Array(33 * 1024 * 1024));
      await replacement.drain();
      await expect(replacement.finish({ term: 2, index: 9 })).rejects.toThrow('not be written');
      expect(readdirSync(path)).toEqual(['state-1']);
      expect(contentOf(backend)).toEqual(twin.sorted());
    },
  );

  test('what waits belongs to the old content, and goes with it', async () => {
    const twin = new Twin();
    const replacement = await backend.replace();
    for (let i = 0; i < 500; i++) twin.change(i);
    replacement.put(Table.LIVE, encoder.encode('new'), encoder.encode('content'));
    await replacement.finish({ term: 2, index: 9 });
    await backend.flush();
    expect(contentOf(backend)).toEqual(['new=content']);
    expect(backend.durable).toEqual({ term: 2, index: 9 });
    expect(backend.pendingBytes).toBe(0);
  });
});

describe('a group of very many changes', () => {
  const COUNT = 40_000;
  const key = (i: number) => encoder.encode(`key-${i}`);

  async function halfDone(): Promise<void> {
    backend.put(Table.LIVE, key(0), encoder.encode('before'), true);
    backend.commit({ term: 1, index: 1 });
    await backend.flush();
    backend.remove(Table.LIVE, key(0));
    for (let i = 1; i < COUNT; i++) backend.put(Table.LIVE, key(i), encoder.encode('v'), true);
    while (backend.pendingBytes > 0.25 * COUNT * 250) await new Promise(setImmediate);
  }

  test('leaves the memory before it is complete, and belongs to no durable state until then', async () => {
    await halfDone();
    expect(backend.durable.index).toBe(1);
    expect(backend.count(Table.LIVE, EMPTY, null, 1e6).count).toBe(COUNT - 1);
    backend.commit({ term: 1, index: 2 });
    await backend.flush();
    await backend.close();
    backend = new LmdbBackend(systemDatabaseHost, path);
    expect(backend.durable.index).toBe(2);
    expect(backend.count(Table.LIVE, EMPTY, null, 1e6).count).toBe(COUNT - 1);
  });

  test('is undone by the next start when it was given up', async () => {
    await halfDone();
    await backend.close();
    backend = new LmdbBackend(systemDatabaseHost, path);
    expect(backend.durable.index).toBe(1);
    expect(contentOf(backend)).toEqual(['key-0=before']);
  });
});

test('the delay of a write varies, so that the members of a cluster do not write at the same time', async () => {
  const timers = vi.spyOn(globalThis, 'setTimeout');
  const twin = new Twin();
  for (let i = 0; i < 5; i++) {
    twin.change(i);
    await backend.flush();
  }
  // lmdb has a timer without a delay.
  const delays = timers.mock.calls.map(([, ms]) => ms!).filter(ms => ms > 1);
  timers.mockRestore();
  expect(new Set(delays).size).toBe(5);
  for (const ms of delays) expect(ms).toSatisfy(ms => ms >= 250 && ms <= 500);
});
