// Reads that take long hold the state they began with, and LMDB has a table of a fixed size for that.

import { beforeEach, expect, test } from 'vitest';
import { testDirectory } from '../../../test/support/directories.ts';
import { etcdErrors } from '../api/errors.ts';
import { emptyRangeRequest } from '../api/kv-codec.ts';
import { type Snapshot, Table } from './backend/backend.ts';
import { KvMachine } from './kv-machine.ts';
import { LmdbBackend } from './lmdb/backend.ts';
import { systemDatabaseHost } from './lmdb/system-host.ts';

let path: string;
beforeEach(() => {
  path = testDirectory();
});

const all = { ...emptyRangeRequest(), key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

async function change(backend: LmdbBackend, i: number): Promise<void> {
  backend.put(Table.LIVE, Uint8Array.of(1, i >> 8, i), Uint8Array.of(i), true);
  backend.commit({ term: 1, index: i + 1 });
  await backend.flush();
}

test('more states are held than LMDB has readers by default', async () => {
  const backend = new LmdbBackend(systemDatabaseHost, path);
  const held: Snapshot[] = [];
  for (let i = 0; i < 200; i++) {
    await change(backend, i);
    held.push(backend.snapshot());
  }
  const counts = held.map(snapshot => snapshot.count(Table.LIVE, all.key, null, 1000).count);
  expect(counts).toEqual(Array.from({ length: 200 }, (_, i) => i + 1));
  for (const snapshot of held) snapshot.release();
  await backend.close();
});

test('past the bound long reads are refused, writes go on, and the end of a read makes room', async () => {
  const backend = new LmdbBackend(systemDatabaseHost, path, { heldStatesMax: 10 });
  const machine = new KvMachine(backend);
  const held: Snapshot[] = [];
  for (let i = 0; i < 9; i++) {
    await change(backend, i);
    held.push(backend.snapshot());
  }
  await change(backend, 9);
  expect(machine.startRange(all)).toBe(etcdErrors.tooManyRequests);
  expect(machine.startHash(0)).toBe(etcdErrors.tooManyRequests);
  for (let i = 10; i < 30; i++) await change(backend, i);
  held.pop()!.release();
  expect(machine.startRange(all)).not.toBe(etcdErrors.tooManyRequests);
  for (const snapshot of held) snapshot.release();
  await machine.close();
});
