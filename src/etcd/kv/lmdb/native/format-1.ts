// Reads a database of format 1, which the first release wrote: without checksums and without EXPIRY, for
// that release granted no leases. The file itself stays as it is.

import type { Database, RootDatabase } from 'lmdb';
import { type Position, ZERO_POSITION } from '../../backend/backend.ts';
import { EMPTY } from '../../bytes.ts';
import { type Changes, type PhysicalChange, readBlob } from '../blobs.ts';
import { positionIn } from '../layer-writer.ts';
import { BINARY, openRoot } from './file.ts';

const TABLES = 6;
const OTHER_TABLES = ['header', 'journal'];

type Table = Database<Uint8Array, Uint8Array>;

export class Format1 implements Changes {
  table = 0;
  key: Uint8Array = EMPTY;
  value: Uint8Array | null = null;
  /** The number of changes read so far. */
  walked = 0;
  /** Records in the tables. */
  readonly size: number;
  readonly position: Position;
  readonly #root: RootDatabase<Uint8Array, Uint8Array>;
  readonly #tables: readonly Table[];
  readonly #transaction: ReturnType<RootDatabase['useReadTransaction']>;
  readonly #changes: Iterator<PhysicalChange>;

  constructor(path: string, mapSize: number) {
    const maxDbs = TABLES + OTHER_TABLES.length + 1;
    // All pages were checked when the format was detected.
    this.#root = openRoot({ path, mapSize, maxDbs, readOnly: true, ...BINARY }, true);
    const open = (name: string) => this.#root.openDB<Uint8Array, Uint8Array>({ name, ...BINARY });
    const [header, journal] = OTHER_TABLES.map(open) as [Table, Table];
    this.#tables = Array.from({ length: TABLES }, (_, table) => open(`table-${table}`));
    const sizes = this.#tables.map(
      table => (table.getStats() as { entryCount: number }).entryCount,
    );
    this.size = sizes.reduce((sum, size) => sum + size, 0);
    // This key exists if the journal is complete but may not have been applied to the tables yet.
    const journalled = header.get(new TextEncoder().encode('journal'));
    const position = journalled ?? header.get(new TextEncoder().encode('position'));
    this.position = position === undefined ? ZERO_POSITION : positionIn(position);
    this.#transaction = this.#root.useReadTransaction();
    this.#changes = this.#all(journalled === undefined ? null : journal);
  }

  next(): boolean {
    const { done, value: change } = this.#changes.next();
    if (done === true) return false;
    this.walked++;
    this.table = change.table;
    this.key = change.key;
    this.value = change.value;
    return true;
  }

  close(): Promise<void> {
    this.#changes.return?.();
    this.#transaction.done();
    return this.#root.close();
  }

  /** Yields the tables and then the journal, so that the journal's changes win. */
  *#all(journal: Table | null): Generator<PhysicalChange, undefined> {
    const transaction = this.#transaction;
    for (const [table, records] of this.#tables.entries()) {
      for (const { key, value } of records.getRange({ transaction })) yield { table, key, value };
    }
    for (const { value: blob } of journal?.getRange({ transaction }) ?? []) {
      const changes: PhysicalChange[] = [];
      readBlob(blob, change => changes.push(change));
      yield* changes;
    }
  }
}
