// A store's image is stored and sent between releases, so its bytes are compared with a plain encoding of the format.

import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Backend, type Position, Table } from '../../../src/etcd/kv/backend/backend.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { RecordWriter } from '../../../src/etcd/kv/bytes.ts';
import { LmdbBackend } from '../../../src/etcd/kv/lmdb/backend.ts';
import { hashBytes } from '../../../src/etcd/kv/mvcc/hash.ts';
import { readImage, writeImage } from '../../../src/etcd/kv/mvcc/snapshot-stream.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { HOSTS } from '../conformance/hosts.ts';
import { applyGroup, recordsOf } from './append-workload.ts';

const GROUPS = 100;
const IMAGE_BYTES_MAX = 4 * 1024 * 1024;
const AT: Position = { term: 2 ** 40, index: GROUPS + 1 };

function plainImage(model: Backend): Buffer {
  const records = recordsOf(model);
  const image = new RecordWriter();
  let hash = 0;
  image.begin(IMAGE_BYTES_MAX);
  image.raw(Buffer.from('KTKV\x01'));
  image.varint(AT.term);
  image.varint(AT.index);
  for (const [table, key, value] of records) {
    image.byte(table);
    for (const bytes of [key, value]) {
      image.varint(bytes.length);
      image.raw(bytes);
      hash = hashBytes(bytes, hash);
    }
  }
  image.byte(0xff);
  image.varint(records.length);
  image.ordered(hash >>> 0, 4);
  return Buffer.from(image.end());
}

/** Overwrites each piece with the next, as a reader with one buffer does. */
async function* inPieces(image: Buffer, random: Prng): AsyncGenerator<Uint8Array> {
  const piece = Buffer.alloc(100_000);
  for (let at = 0; at < image.length;) {
    const length = image.copy(piece, 0, at, at + 1 + random.below(random.chance(0.8) ? 20 : 1e5));
    yield piece.subarray(0, length);
    at += length;
  }
}

describe.each(HOSTS)('an image of the %s LMDB', (_, create) => {
  function open(): Backend {
    const backend = new LmdbBackend(...create(), { flushIntervalMs: 1e6 });
    onTestFinished(() => backend.close());
    return backend;
  }

  test.each([1, 2, 3, 4])('has the bytes of the model, and restores it (seed %i)', async seed => {
    const random = new Prng(seed);
    const large = Uint8Array.from({ length: random.below(1_500_000) }, (_, i) => i % 251);
    const model = new MemoryBackend();
    const source = open();
    for (const backend of [model, source]) {
      for (let index = 1; index <= GROUPS; index++) {
        applyGroup(backend, seed, index);
        if (index === 20 * seed) await backend.flush();
      }
      backend.put(Table.DEAD, Uint8Array.of(1), large, true);
      backend.commit(AT);
    }
    const expected = plainImage(model);
    expect(expected.equals(await buffer(writeImage(source.snapshot(), AT)))).toBe(true);

    const target = open();
    await readImage(target, AT, inPieces(expected, random), () => {});
    expect(target.durable).toEqual(AT);
    expect(expected.equals(plainImage(target))).toBe(true);
  });
});
