// The console's reads of keys: a folder, one key, its history, and recent changes. They show only readable keys.

import type {
  Base64,
  ChangePage,
  ChangeRow,
  KeyHistory,
  KeyPage,
  KeyRow,
  KeyVersion,
} from '../../../shared/console/api.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../shared/console/arguments.ts';
import { ApiError } from '../../../shared/console/source.ts';
import { EventType } from '../../api/common.ts';
import { decodeKeyValue } from '../../api/common-codec.ts';
import { readValue } from '../../api/stored-key-value.ts';
import { Table, type View } from '../../kv/backend/backend.ts';
import { compareBytes, prefixEnd, successor } from '../../kv/bytes.ts';
import type { KvMachine } from '../../kv/kv-machine.ts';
import { decodeEntry, IndexEntry, type Revision } from '../../kv/mvcc/record.ts';
import { currentKv, kvAt, newestKv } from '../../kv/mvcc/version-reader.ts';
import type { Rights } from '../access/rights.ts';
import { type Scan, startsWith } from './store-reader.ts';

export const ROWS_MAX = 200;
/** A slice lists 64 small keys, or fewer with large values. */
const SLICE_BYTES = 256 * 1024;
const ROW_COST_BYTES = 4096;
const VERSIONS_MAX = 10;
const HISTORY_BYTES_MAX = 1024 * 1024;
const PREVIEW_BYTES = 200;
/** One request for changes looks at no more than this. */
const CHANGES_SCANNED_MAX = { revisions: 10_000, changes: 20_000, bytes: 32 * 1024 * 1024 };
const CHANGES_PER_YIELD = 32;
export const SLASH = 0x2f;

export interface ReadScope {
  readonly kv: KvMachine;
  readonly rights: Rights;
}

function base64(bytes: Uint8Array): Base64 {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}

/**
 * A key as the console shows it, in base64. A longer key is cut off one byte above the limit, so that a call with it is
 * refused and cannot hit another key.
 */
export function shownKey(key: Uint8Array): Base64 {
  return base64(key.subarray(0, KEY_BYTES_MAX + 1));
}

export interface KeyQuery {
  readonly prefix: Uint8Array;
  readonly after: Uint8Array | null;
  readonly isFlat: boolean;
}

/**
 * Lists one page of the keys and folders under a prefix. It seeks past each folder instead of reading it, so the cost
 * depends only on the number of rows.
 */
export function* listKeys(scope: ReadScope, query: KeyQuery): Scan<Omit<KeyPage, 'isStale'>> {
  const { prefix, after } = query;
  if (after !== null && !startsWith(after, prefix))
    throw new ApiError('BAD_REQUEST', 'after must start with the prefix.');
  const page: PartialPage = { rows: [], from: after === null ? prefix : afterRow(after, query) };
  // Looking only inside the readable ranges also hides the folders that lead to no readable key.
  for (const range of scope.rights.read.rangesWithin(prefix, prefixEnd(prefix))) {
    while (page.from !== null && page.rows.length <= ROWS_MAX) {
      if (range.to !== null && compareBytes(page.from, range.to) >= 0) break;
      const from = compareBytes(page.from, range.from) > 0 ? page.from : range.from;
      const hasMore = addRows(scope.kv.view, { from, to: range.to }, query, page);
      yield;
      if (!hasMore) break;
    }
  }
  const rows = page.rows.slice(0, ROWS_MAX);
  if (page.rows.length <= ROWS_MAX) return { rows, next: null };
  return { rows, next: base64(Buffer.from(rows.at(-1)!.key, 'base64').subarray(0, KEY_BYTES_MAX)) };
}

interface PartialPage {
  /** One more than a page, if there is a next one. */
  readonly rows: KeyRow[];
  /** The first possible key of the next row; null if there is none. */
  from: Uint8Array | null;
}

/** Reads with one cursor, up to the first folder or a slice's worth of keys. Returns false at the end of the range. */
function addRows(
  view: View,
  range: { readonly from: Uint8Array; readonly to: Uint8Array | null },
  query: KeyQuery,
  page: PartialPage,
): boolean {
  const cursor = view.scan(Table.LIVE, range.from, range.to);
  try {
    for (let bytes = 0; cursor.next();) {
      const folder = folderOf(cursor.key, query);
      const key = folder ?? cursor.key;
      const valueBytes = folder ? null : readValue(newestKv(view, cursor.value)).length;
      page.rows.push({ key: shownKey(key), isFolder: folder !== null, valueBytes });
      page.from = afterRow(key, query);
      bytes += ROW_COST_BYTES + (valueBytes ?? 0);
      const mustSeek = folder !== null || key.length >= KEY_BYTES_MAX;
      if (mustSeek || bytes >= SLICE_BYTES || page.rows.length > ROWS_MAX) return true;
    }
    return false;
  } finally {
    cursor.close();
  }
}

function folderOf(key: Uint8Array, { prefix, isFlat }: KeyQuery): Uint8Array | null {
  const slash = isFlat ? -1 : key.indexOf(SLASH, prefix.length);
  return slash < 0 ? null : key.subarray(0, slash + 1);
}

/** The first possible key of the next row. Keys that share their first KEY_BYTES_MAX bytes are one row. */
function afterRow(key: Uint8Array, query: KeyQuery): Uint8Array | null {
  if (key.length >= KEY_BYTES_MAX) return prefixEnd(key.subarray(0, KEY_BYTES_MAX));
  const folder = folderOf(key, query);
  return folder === null ? successor(key) : prefixEnd(folder);
}

function checkMayRead({ rights }: ReadScope, key: Uint8Array): void {
  if (key.length === 0) throw new ApiError('BAD_REQUEST', 'A key cannot be empty.');
  if (!rights.read.has(key)) throw new ApiError('FORBIDDEN', 'You may not read this key.');
}

function versionOf(encodedKv: Uint8Array): Required<KeyVersion> {
  const { value, modRevision, createRevision, version, lease } = decodeKeyValue(encodedKv);
  return {
    value: base64(value.subarray(0, VALUE_BYTES_MAX)),
    valueBytes: value.length,
    tag: String(modRevision),
    revision: modRevision,
    createRevision,
    version,
    lease: lease === 0n ? null : lease.toString(16),
  };
}

export function readCurrent(scope: ReadScope, key: Uint8Array): KeyVersion | null {
  checkMayRead(scope, key);
  const found = currentKv(scope.kv.view, key);
  return found === undefined ? null : versionOf(found);
}

/**
 * Lists the versions of a key, newest first. Without `before`, the list begins with the current version, or the last one of
 * a deleted key.
 */
export function* readHistory(scope: ReadScope, key: Uint8Array, before?: number): Scan<KeyHistory> {
  checkMayRead(scope, key);
  const { kv } = scope;
  const versions: KeyVersion[] = [];
  let revision = Math.min((before ?? deletedAt(kv, key) ?? Infinity) - 1, kv.store.revision);
  for (let bytes = 0; versions.length < VERSIONS_MAX && bytes < HISTORY_BYTES_MAX;) {
    if (revision < kv.store.compactRevision) return { versions, end: 'compacted' };
    const found = kvAt(kv.view, key, revision);
    if (found === undefined) return { versions, end: 'created' };
    const version = versionOf(found);
    versions.push(version);
    if (version.version === 1) return { versions, end: 'created' };
    bytes += version.value.length;
    revision = version.revision - 1;
    yield;
  }
  return { versions, end: 'more' };
}

function deletedAt({ view }: KvMachine, key: Uint8Array): number | null {
  const tombstone = view.peek(Table.DEAD, key);
  if (tombstone === undefined) return null;
  const entry = new IndexEntry();
  decodeEntry(tombstone, entry);
  return entry.main;
}

/** Reads the store's history instead of holding a watch, so a page that is gone leaves nothing behind. */
export function* readChanges(
  { kv, rights }: ReadScope,
  prefix: Uint8Array,
  since: number,
): Scan<ChangePage> {
  const cursor = kv.store.revision;
  const start = Math.max(since, cursor - CHANGES_SCANNED_MAX.revisions, kv.store.compactRevision);
  const rows: ChangeRow[] = [];
  const scanned = { changes: 0, bytes: 0 };
  let hasGap = start > since || since > cursor;
  let next: Revision | null = start < cursor ? { main: start + 1, sub: 0 } : null;
  while (next !== null) {
    const isSpent =
      scanned.changes >= CHANGES_SCANNED_MAX.changes || scanned.bytes >= CHANGES_SCANNED_MAX.bytes;
    if (isSpent || next.main <= kv.store.compactRevision) return { rows, cursor, hasGap: true };
    const history = kv.history(next, cursor, CHANGES_PER_YIELD);
    for (const { key, type, encodedKv, revision } of history.changes) {
      scanned.changes += 1;
      scanned.bytes += encodedKv.length;
      if (!startsWith(key, prefix) || !rights.read.has(key)) continue;
      const preview = type === EventType.DELETE ? null : readValue(encodedKv);
      const value = preview && base64(preview.subarray(0, PREVIEW_BYTES));
      rows.push({ key: shownKey(key), value, revision: revision.main });
    }
    hasGap ||= rows.length > ROWS_MAX;
    rows.splice(0, rows.length - ROWS_MAX);
    next = history.next;
    yield;
  }
  return { rows, cursor, hasGap };
}
