// Groups of changes around the end of each table, where a put may or may not be an append.

import type { Clock } from '../../../src/core/base/clock.ts';
import {
  type Backend,
  TABLE_COUNT,
  Table,
  type View,
} from '../../../src/etcd/kv/backend/backend.ts';
import { EMPTY } from '../../../src/etcd/kv/bytes.ts';
import type { LmdbBackend, LmdbOptions } from '../../../src/etcd/kv/lmdb/backend.ts';
import { SHORT_KEY_BYTES_MAX } from '../../../src/etcd/kv/lmdb/keys.ts';
import { readImage, writeImage } from '../../../src/etcd/kv/mvcc/snapshot-stream.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';

/** Layers queue up, large groups are written in parts, and a defragmentation takes many steps. */
export const SMALL_LIMITS: LmdbOptions = {
  flushIntervalMs: 1,
  flushChangesMax: 6,
  partChangesMax: 20,
  copyChunkBytes: 20_000,
};
const TABLES = [Table.LOG, Table.LIVE, Table.EXPIRY];
/** Keys that differ only in their length, and long keys, which LMDB stores in another order. */
const SUFFIXES = [
  [],
  [],
  [0],
  [0, 0, 0],
  [0xff],
  ...[1, 2, 3].map(last => [...new Uint8Array(SHORT_KEY_BYTES_MAX), last]),
];

/** Commits the group at `index`, which depends only on the seed and on the groups before it. */
export function applyGroup(backend: Backend, seed: number, index: number): void {
  const random = new Prng(seed, index);
  for (let left = random.chance(0.1) ? 70 : 4; left > 0; left--) {
    const table = TABLES[random.below(TABLES.length)]!;
    const number = index + random.below(5);
    const key = Uint8Array.of(
      1 + (number >> 8),
      number,
      ...SUFFIXES[random.below(SUFFIXES.length)]!,
    );
    const isNew = backend.peek(table, key) === undefined;
    const value = new Uint8Array(random.below(random.chance(0.1) ? 6000 : 600)).fill(index);
    if (!isNew && random.chance(0.5)) backend.remove(table, key);
    else backend.put(table, key, value, isNew);
  }
  backend.commit({ term: 1, index });
}

/** Applies the next groups, among defragmentations, replacements and restores. Resolves while writes are still in flight. */
export async function runGroups(
  backend: LmdbBackend,
  clock: Clock,
  seed: number,
  count: number,
): Promise<void> {
  const first = backend.durable.index + 1;
  const random = new Prng(seed, `steps from ${first}`);
  for (let index = first; index < first + count; index++) {
    applyGroup(backend, seed, index);
    if (random.chance(0.03)) void backend.defragment();
    if (random.chance(0.02)) await replaceWithItself(backend, index);
    if (random.chance(0.02)) await restoreOwnImage(backend, index);
    if (random.chance(0.15)) await backend.flush();
    if (random.chance(0.5)) await new Promise<void>(resolve => clock.endOfTurn(resolve));
  }
}

export function recordsOf(view: View): [table: Table, key: Uint8Array, value: Uint8Array][] {
  const records: ReturnType<typeof recordsOf> = [];
  for (let table = 0 as Table; table < TABLE_COUNT; table++) {
    const cursor = view.scan(table, EMPTY, null);
    while (cursor.next()) records.push([table, cursor.key, cursor.value]);
    cursor.close();
  }
  return records;
}

async function replaceWithItself(backend: Backend, index: number): Promise<void> {
  const replacement = await backend.replace();
  for (const [i, record] of recordsOf(backend).entries()) {
    replacement.put(...record);
    if (i % 50 === 0) await replacement.drain();
  }
  await replacement.finish({ term: 1, index });
}

function restoreOwnImage(backend: Backend, index: number): Promise<void> {
  const at = { term: 1, index };
  return readImage(backend, at, writeImage(backend.snapshot(), at), () => {});
}
