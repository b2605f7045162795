// Fills an empty backend with the history of another store. Each change keeps the revision and the version
// that it had there; after a compaction a key may begin with any version, or with its deletion.

import type { KeyValue } from '../../api/common.ts';
import { type Backend, Table } from '../backend/backend.ts';
import { RecordWriter } from '../bytes.ts';
import { LeaseTable } from './lease-table.ts';
import {
  advance,
  decodeEntry,
  encodeEntry,
  IndexEntry,
  type Revision,
  writeRecord,
} from './record.ts';
import { encodeState, initialState, STATE_KEY, type StoreState } from './store-state.ts';

export interface ImportedChange {
  readonly revision: Revision;
  /** Its version is 0 for a deletion. */
  readonly kv: KeyValue;
}

/** Fills a backend with imported changes and leases. The caller commits the backend. */
export class StoreImport {
  readonly leases: LeaseTable;
  readonly #backend: Backend;
  #deadCount = 0;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.leases = new LeaseTable(backend);
  }

  /** Changes come in the order of their revisions. */
  add({ revision, kv }: ImportedChange): void {
    const entry = new IndexEntry();
    const before = this.#load(kv.key, entry);
    const { main, sub, lease } = entry;
    advance(entry, revision.main, revision.sub);
    entry.createRevision = kv.createRevision;
    entry.version = kv.version;
    entry.lease = kv.lease;
    const { logKey, logValue, key } = writeRecord(kv.key, kv.value, entry, main, sub);
    this.#backend.put(Table.LOG, logKey, logValue, true);
    this.#index(key, entry, before);
    if (lease !== entry.lease) this.leases.move(key, lease, entry.lease);
  }

  /** Writes the store's counters. Compacted versions are left for the sweep to remove. */
  finish({ revision, compactRevision }: Pick<StoreState, 'revision' | 'compactRevision'>): void {
    const state = { ...initialState(), revision, compactRevision, deadCount: this.#deadCount };
    this.#backend.put(Table.META, STATE_KEY, encodeState(state, new RecordWriter()), true);
  }

  /** Returns the table that has the key; null for a new key. */
  #load(key: Uint8Array, entry: IndexEntry): Table | null {
    for (const table of [Table.LIVE, Table.DEAD]) {
      const found = this.#backend.peek(table, key);
      if (found === undefined) continue;
      decodeEntry(found, entry);
      return table;
    }
    return null;
  }

  #index(key: Uint8Array, entry: IndexEntry, before: Table | null): void {
    const table = entry.version === 0 ? Table.DEAD : Table.LIVE;
    if (before !== null && before !== table) this.#backend.remove(before, key);
    this.#backend.put(table, key, encodeEntry(entry), before !== table);
    this.#deadCount += Number(table === Table.DEAD) - Number(before === Table.DEAD);
  }
}
