// The two kinds of tables of the simulated LMDB.

import { copyOf } from '../../../../etcd/kv/bytes.ts';
import { type Entry, TABLE_FORMAT } from '../../../../etcd/kv/lmdb/cursor.ts';
import type {
  DataTable,
  KeyRange,
  PlainTable,
  WritableTable,
} from '../../../../etcd/kv/lmdb/host.ts';
import { type ReadBuffer, SimCursor, type SimRead } from './reads.ts';
import { type StoredRecord, search } from './state.ts';

export function plainTable(
  table: WritableTable,
  newest: () => readonly StoredRecord[],
): PlainTable {
  return {
    ...table,
    get(key) {
      const value = storedValue(newest(), key);
      return value && copyOf(value);
    },
    getKeys: () => newest().map(({ key }) => copyOf(key)),
    getRange: ({ limit }) => newest().slice(-limit).reverse(),
  };
}

export function dataTable(table: WritableTable, buffer: ReadBuffer): DataTable {
  const { dbi } = table.db;
  let lastSize = 0;
  function* recordsIn({ start, end, transaction }: KeyRange): Generator<StoredRecord> {
    const cursor = new SimCursor((transaction as SimRead).records(dbi), buffer);
    for (let isFound = cursor.seek(start, end ?? null); isFound; isFound = cursor.next())
      yield cursor.record;
  }
  return {
    ...table,
    get lastSize() {
      return lastSize;
    },
    getBinaryFast(key, { transaction }) {
      const value = storedValue((transaction as SimRead).records(dbi), key);
      lastSize = value?.length ?? 0;
      return value && buffer.fill(value);
    },
    *getRange(range) {
      for (const record of recordsIn(range)) yield decode(record, buffer);
    },
    getKeysCount: range => [...recordsIn(range)].length,
  };
}

function storedValue(records: readonly StoredRecord[], key: Uint8Array): Uint8Array | undefined {
  const at = search(records, key);
  return at < 0 ? undefined : records[at]!.value;
}

function decode({ key, value }: StoredRecord, buffer: ReadBuffer): Entry {
  return {
    key: TABLE_FORMAT.keyEncoder.readKey(key, 0, key.length),
    value: TABLE_FORMAT.encoder.decode(buffer.fill(value), value.length),
  };
}
