// The keys of the parent rows that a transaction without foreign keys has deleted, for as long as child rows refer to them.

import type { Connection } from '../engine/connection.ts';
import { foreignKeyError } from '../engine/deferred-keys.ts';
import { quoted } from '../sql/tokens.ts';
import { type Columns, hasTable, keysTo } from './key-actions.ts';
import {
  columnsOf,
  folded,
  foreignKeysTo,
  isAmongKeys,
  listOf,
  type ParentKey,
  parentColumnsOf,
  referencedKeys,
  rowTextOf,
  valuesOf,
} from './parent-keys.ts';
import { digestOf } from './row-watch.ts';

const PARENT_OF = 'SELECT "table" AS name FROM pragma_foreign_key_list(?) WHERE id = ?';

/** The foreign keys for which freed keys count, by their ON DELETE action. */
export type Concerned = 'all' | 'withAction' | 'withoutAction';

interface Freed {
  key: ParentKey;
  readonly concerns: Concerned;
  keys: Set<string>;
  /** The digests of the deleted rows. Under a foreign key without an action, the very same row may come back. */
  readonly digests: Set<string>;
  /** Whether some of the keys may have no children. */
  isStale: boolean;
}

export class FreedKeys {
  #all: Freed[] = [];

  copy(): FreedKeys {
    const copy = new FreedKeys();
    copy.#all = structuredClone(this.#all);
    return copy;
  }

  add(
    key: ParentKey,
    keys: readonly string[],
    concerns: Concerned,
    digests: readonly string[] = [],
  ): void {
    if (keys.length === 0) return;
    const isSame = (one: Freed) =>
      one.concerns === concerns &&
      one.key.parent === key.parent &&
      `${one.key.columns}` === `${key.columns}`;
    let freed = this.#all.find(isSame);
    if (freed === undefined) {
      freed = { key, concerns, keys: new Set(), digests: new Set(), isStale: true };
      this.#all.push(freed);
    }
    for (const one of keys) freed.keys.add(one);
    for (const one of digests) freed.digests.add(one);
    freed.isStale = true;
  }

  /** Call it after a statement that may have removed children. */
  childrenChanged(): void {
    for (const freed of this.#all) freed.isStale = true;
  }

  /** Forgets the keys without children. Call it before a statement that may add children to `tables`, which are then new. */
  prune(connection: Connection, tables: readonly string[]): void {
    for (const freed of this.#all.filter(({ isStale }) => isStale)) {
      const foreignKeys = foreignKeysOf(connection, freed);
      const isWritten = ([{ child }]: Columns) => tables.includes(folded(child));
      if (foreignKeys.length > 0 && !foreignKeys.some(isWritten)) continue;
      const list = listOf(freed.keys);
      freed.keys = new Set(
        foreignKeys.flatMap(one => referencedKeys(connection, freed.key, one, list)),
      );
      freed.isStale = false;
    }
    this.#all = this.#all.filter(({ keys }) => keys.size > 0);
  }

  /** Call the result after an ALTER TABLE, which may have renamed a parent or its key. */
  followRename(connection: Connection, newName: (table: string) => string): () => void {
    const before = this.#all.map(one => [one, foreignKeysTo(connection, one.key)[0]] as const);
    return () => {
      for (const [freed, foreignKey] of before) {
        if (foreignKey === undefined) continue;
        const [child, id] = [newName(folded(foreignKey[0].child)), foreignKey[0].id];
        const parent = folded(String(connection.own(PARENT_OF).get(child, id)?.['name']));
        const now = keysTo(connection, parent).find(
          ([one]) => folded(one.child) === child && one.id === id,
        );
        const columns = now && parentColumnsOf(now);
        if (columns?.every(Boolean)) freed.key = { ...freed.key, parent, columns };
      }
    };
  }

  /** Returns the error for children whose parent's key belongs to another row now. orphans.ts finds those without any parent. */
  takenOverError(connection: Connection): Error | null {
    for (const freed of this.#all) {
      const { key, keys, digests } = freed;
      if (!hasTable(connection, key.parent)) continue;
      const columns = columnsOf(connection, key.parent);
      if (!key.columns.every(one => columns.includes(one))) continue;
      const rowsWith = `SELECT ${rowTextOf('p', columns)} AS n FROM ${quoted(key.parent)} p
        WHERE ${isAmongKeys('p', key.columns, key)}`;
      for (const foreignKey of foreignKeysOf(connection, freed)) {
        const [{ child, onDelete }] = foreignKey;
        const used = referencedKeys(connection, key, foreignKey, listOf(keys));
        const rows = valuesOf(connection, rowsWith, listOf(used));
        if (rows.some(row => onDelete || !digests.has(digestOf(row))))
          return foreignKeyError(
            `: rows of ${child} refer to deleted rows of ${key.parent}, whose keys now belong to other rows. While foreign keys are off, ON DELETE actions do not run. Delete or correct the child rows first. To keep them, UPDATE their parents, or copy these to the new table with INSERT ... SELECT`,
          );
      }
    }
    return null;
  }
}

function foreignKeysOf(connection: Connection, { key, concerns }: Freed): Columns[] {
  return foreignKeysTo(connection, key).filter(
    ([{ onDelete }]) =>
      concerns === 'all' || concerns === (onDelete ? 'withAction' : 'withoutAction'),
  );
}
