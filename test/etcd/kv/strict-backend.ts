// A backend in memory that holds the store to the contract on which LMDB relies: borrowed bytes are overwritten, writes
// know whether their key exists, and each cursor and snapshot is given back.

import { equal, ok } from 'node:assert/strict';
import type { Snapshot, Table, View } from '../../../src/etcd/kv/backend/backend.ts';
import type { Cursor } from '../../../src/etcd/kv/backend/cursor.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';

/** Lends copies of bytes, and overwrites them when the next are lent. */
function lender(): (...all: Uint8Array[]) => Uint8Array[] {
  let lent: Uint8Array[] = [];
  return (...all) => {
    for (const bytes of lent) bytes.fill(0xee);
    lent = all.map(bytes => new Uint8Array(bytes));
    return lent;
  };
}

export class StrictBackend extends MemoryBackend {
  /** The cursors that are not closed, and the snapshots that are not released. */
  readonly open = new Set<object>();
  readonly #lend = lender();

  override peek(table: Table, key: Uint8Array): Uint8Array | undefined {
    const value = super.get(table, key);
    return value && this.#lend(value)[0];
  }

  override scan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    return this.#track(super.scan(table, from, to), (...all) => all);
  }

  override peekScan(table: Table, from: Uint8Array, to: Uint8Array | null): Cursor {
    return this.#track(super.scan(table, from, to), lender());
  }

  override put(table: Table, key: Uint8Array, value: Uint8Array, isNew?: boolean): void {
    equal(isNew, super.get(table, key) === undefined, 'a write knows whether its key is new');
    super.put(table, key, value);
  }

  override remove(table: Table, key: Uint8Array): void {
    ok(super.get(table, key) !== undefined, 'a removed key exists');
    super.remove(table, key);
  }

  override snapshot(): Snapshot {
    const frozen = super.snapshot();
    const lend = lender();
    const view = (): View => {
      ok(this.open.has(frozen), 'a released snapshot is not read');
      return frozen;
    };
    this.open.add(frozen);
    return {
      get: (table, key) => view().get(table, key),
      peek: (table, key) => {
        const value = view().get(table, key);
        return value && lend(value)[0];
      },
      scan: (...range) => this.#track(view().scan(...range), (...all) => all),
      peekScan: (...range) => this.#track(view().scan(...range), lender()),
      count: (...range) => view().count(...range),
      release: () => void this.open.delete(frozen),
    };
  }

  #track(inner: Cursor, lend: (...all: Uint8Array[]) => Uint8Array[]): Cursor {
    const cursor = {
      key: inner.key,
      value: inner.value,
      next: () => {
        if (!inner.next()) return false;
        [cursor.key, cursor.value] = lend(inner.key, inner.value) as [Uint8Array, Uint8Array];
        return true;
      },
      close: () => {
        lend();
        inner.close();
        this.open.delete(inner);
      },
    };
    this.open.add(inner);
    return cursor;
  }
}
