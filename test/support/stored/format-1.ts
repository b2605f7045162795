// Databases of format 1, as the first release left them.

import { join } from 'node:path';
import { open } from 'lmdb';
import type { Table } from '../../../src/etcd/kv/backend/backend.ts';
import { EMPTY } from '../../../src/etcd/kv/bytes.ts';
import type { LmdbBackend } from '../../../src/etcd/kv/lmdb/backend.ts';
import { BlobWriter } from '../../../src/etcd/kv/lmdb/blobs.ts';
import { encodePosition } from '../../../src/etcd/kv/lmdb/layer-writer.ts';

export const RECORDS = 600;
export const AT = { term: 3, index: 700 };
export const AFTER_JOURNAL = { term: 4, index: 701 };
const TABLES = 6;
const encoder = new TextEncoder();
const text = new TextDecoder();
const binary = { encoding: 'binary', keyEncoding: 'binary' } as const;

interface Journal {
  readonly isComplete: boolean;
}

/** As the first release left it, with a large group of changes in its journal. */
export async function writeFormat1(
  path: string,
  { isComplete }: Journal,
  format = 1,
): Promise<void> {
  const root = open<Uint8Array, Uint8Array>({ path: join(path, 'state-1'), maxDbs: 9, ...binary });
  const table = (name: string) => root.openDB<Uint8Array, Uint8Array>({ name, ...binary });
  const header = table('header');
  const journal = table('journal');
  const tables = Array.from({ length: TABLES }, (_, number) => table(`table-${number}`));
  root.transactionSync(() => {
    header.put(encoder.encode('format'), Uint8Array.of(format));
    header.put(encoder.encode('position'), encodePosition(AT));
    for (let i = 0; i < RECORDS; i++) {
      tables[i % TABLES]!.put(encoder.encode(`key ${i}`), encoder.encode(`${i}`.repeat(i % 40)));
    }
    const blob = new BlobWriter();
    blob.add(0, encoder.encode('key 0'), null);
    blob.add(1, encoder.encode('key 1'), encoder.encode('from the journal'));
    journal.put(new Uint8Array(4), blob.take()!);
    if (isComplete) header.put(encoder.encode('journal'), encodePosition(AFTER_JOURNAL));
  });
  await root.close();
}

export function contentOf(backend: LmdbBackend): Map<string, string> {
  const found = new Map<string, string>();
  for (let table = 0; table < TABLES + 1; table++) {
    const cursor = backend.scan(table as Table, EMPTY, null);
    while (cursor.next())
      found.set(`${table} ${text.decode(cursor.key)}`, text.decode(cursor.value));
    cursor.close();
  }
  return found;
}

export function expectedContent(): Map<string, string> {
  const all = Array.from({ length: RECORDS }, (_, i) => i);
  return new Map(all.map(i => [`${i % TABLES} key ${i}`, `${i}`.repeat(i % 40)]));
}
