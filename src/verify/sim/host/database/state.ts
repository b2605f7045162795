// One committed state of a simulated LMDB file. A table is a sorted array, which a transaction copies before it changes
// it. A damaged key stays in its place and misleads searches, as in a page of LMDB.

import { compareBytes } from '../../../../etcd/kv/bytes.ts';

export const PAGE_BYTES = 4096;
/** Two meta pages, the list of tables, and the list of free pages. */
const FIXED_PAGES = 4;
const RECORD_HEAD_BYTES = 10;

/** A record of the simulated database. Only bit rot changes a record, for all states that share it. */
export interface StoredRecord {
  key: Uint8Array;
  value: Uint8Array;
}

interface StoredTable {
  readonly name: string;
  readonly records: readonly StoredRecord[];
  readonly bytes: number;
}

/** The tables by their numbers. */
export type State = readonly StoredTable[];

export interface Write {
  readonly table: number;
  readonly key: Uint8Array;
  /** Null for a removal. */
  readonly value: Uint8Array | null;
  readonly isAppend?: boolean;
}

/** Returns the index of `key`, or ~index of the first greater key. */
export function search(records: readonly StoredRecord[], key: Uint8Array): number {
  let low = 0;
  for (let high = records.length; low < high;) {
    const middle = (low + high) >>> 1;
    const order = compareBytes(records[middle]!.key, key);
    if (order === 0) return middle;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return ~low;
}

/** The start's check of each page. Here a table is searched as one page. */
export function isOrdered(state: State): boolean {
  return state.every(({ records }) =>
    records.every(({ key }, i) => i === 0 || compareBytes(records[i - 1]!.key, key) < 0),
  );
}

export function withWrites(state: State, writes: readonly Write[]): State {
  return state.map((table, number) => {
    const own = writes.filter(write => write.table === number);
    return own.length === 0 ? table : changed(table, own);
  });
}

function changed(table: StoredTable, writes: readonly Write[]): StoredTable {
  const records = table.records.slice();
  let { bytes } = table;
  for (const { key, value, isAppend } of writes) {
    const last = records.at(-1);
    if (isAppend && last !== undefined && compareBytes(key, last.key) <= 0) continue;
    const at = isAppend ? ~records.length : search(records, key);
    const added = value === null ? [] : [{ key, value }];
    const removed = at < 0 ? records.splice(~at, 0, ...added) : records.splice(at, 1, ...added);
    bytes += bytesOf(added[0]) - bytesOf(removed[0]);
  }
  return { name: table.name, records, bytes };
}

function bytesOf(record: StoredRecord | undefined): number {
  return record === undefined ? 0 : RECORD_HEAD_BYTES + record.key.length + record.value.length;
}

export function pagesOf(state: State): number {
  return state.reduce((pages, { bytes }) => pages + Math.ceil(bytes / PAGE_BYTES), FIXED_PAGES);
}

/** Estimates the old pages that a transaction has copied, and can't reuse yet: one for each table that it changes. */
export function copiedPages(before: State, after: State): number {
  return before.filter((table, number) => table.bytes > 0 && table !== after[number]).length;
}
