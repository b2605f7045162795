// The keys of the parent rows that a transaction without foreign keys has deleted, until the same row is back or no child refers
// to the key.

import type { Connection } from '../engine/connection.ts';
import { foreignKeyError } from '../engine/deferred-keys.ts';
import { quoted } from '../sql/tokens.ts';
import { type Columns, count, hasTable, keysTo } from './key-actions.ts';
import {
  columnsOf,
  folded,
  foreignKeysTo,
  idOf,
  isAmongKeys,
  isSameKey,
  listOf,
  type ParentKey,
  parentColumnsOf,
  referencedKeys,
} from './parent-keys.ts';
import {
  areSameRows,
  type Layout,
  type Row,
  readRows,
  type Shape,
  shapeOf,
  valueColumnsOf,
} from './same-rows.ts';
import type { Copy } from './table-copies.ts';

const PARENT_OF = 'SELECT "table" AS name FROM pragma_foreign_key_list(?) WHERE id = ?';

/** The foreign keys for which a freed key counts, by their ON DELETE action. */
export type Concerned = 'all' | 'withAction' | 'withoutAction';

interface FreedKey extends Row {
  readonly concerns: Concerned;
  /** Null if the values of the deleted row are not known. */
  readonly shape: Shape | null;
  /** Whether another row has had the key since. That is final. */
  readonly isTaken: boolean;
}

/** The tables that have all rows with children of a large dropped table. They spare the usual rebuild from listing those rows. */
export interface StandIns {
  readonly copies: readonly Copy[];
  readonly layout: Layout;
}

interface Freed {
  key: ParentKey;
  /** By idOf(). */
  keys: Map<string, FreedKey>;
  /** The ids that may have a row again, with whether its key was copied. */
  readonly returned: Map<string, boolean>;
  standIns: StandIns | null;
  /** Whether some of the keys may have no children. */
  isStale: boolean;
}

export class FreedKeys {
  #all: Freed[] = [];

  copy(): FreedKeys {
    const copy = new FreedKeys();
    copy.#all = this.#all.map(one => ({
      ...one,
      keys: new Map(one.keys),
      returned: new Map(one.returned),
    }));
    return copy;
  }

  has(key: ParentKey): boolean {
    return this.#of(key).some(({ keys }) => keys.size > 0);
  }

  /** @param shape Null for rows whose values are not known. */
  add(key: ParentKey, rows: readonly Row[], concerns: Concerned, shape: Shape | null): void {
    if (rows.length === 0) return;
    const freed = this.#ensure(key);
    for (const { key: text, values } of rows) {
      const id = idOf(text);
      const earlier = freed.keys.get(id);
      const isTaken = earlier?.isTaken || (shape !== null && values !== earlier?.values);
      freed.keys.set(
        id,
        earlier === undefined
          ? { key: text, values, concerns, shape, isTaken: false }
          : { ...earlier, isTaken, concerns: earlier.concerns === concerns ? concerns : 'all' },
      );
    }
    freed.isStale = true;
  }

  /** Frees all keys of a dropped table, whose rows are in `copy`. */
  addTable(connection: Connection, key: ParentKey, copy: Copy, layout: Layout | null): void {
    const { table, columns, others } = copy;
    const order = `ORDER BY ${columns.map(one => `p.${quoted(one)}`)}`;
    const all = readRows(connection, table, columns, layout?.columns ?? [], order);
    const rows = others.size === 0 ? all : all.filter(row => !others.has(idOf(row.key)));
    this.add(key, rows, 'all', layout && shapeOf(layout, rows));
  }

  addStandIns(key: ParentKey, standIns: StandIns): void {
    this.#ensure(key).standIns = standIns;
  }

  /** Frees the keys of the dropped tables for which `isNeeded` returns true. Call it before a stand-in or the parent is changed. */
  listStandIns(
    connection: Connection,
    isNeeded: (key: ParentKey, copies: readonly Copy[]) => boolean,
  ): void {
    for (const freed of this.#all) {
      const { key, standIns } = freed;
      if (standIns === null || !isNeeded(key, standIns.copies)) continue;
      const { copies, layout } = standIns;
      const whole = copies.find(({ table }) =>
        new Set(layout.columns).isSubsetOf(new Set(columnsOf(connection, table))),
      );
      freed.standIns = null;
      this.addTable(connection, key, whole ?? copies[0]!, whole ? layout : null);
      // All rows that the parent has by now come from a stand-in.
      this.noteReturn(key, null, () => true);
      this.settle(connection, key.parent);
    }
  }

  /** Call it when the parent has the rows of a stand-in. */
  dropStandIns(parent: string): void {
    for (const freed of this.#all) if (freed.key.parent === parent) freed.standIns = null;
  }

  /** @param rows The rows that have got a key. Null if any key may have a row. */
  noteReturn(key: ParentKey, rows: readonly Row[] | null, isCopied: (id: string) => boolean): void {
    for (const { keys, returned } of this.#of(key))
      for (const id of rows?.map(row => idOf(row.key)) ?? keys.keys())
        if (keys.has(id)) returned.set(id, isCopied(id) && returned.get(id) !== false);
  }

  /** Judges the rows that have got a freed key. Call it before they can change. */
  settle(connection: Connection, parent: string): void {
    for (const { key, keys, returned } of this.#all) {
      if (key.parent !== parent || returned.size === 0) continue;
      const needsValues = returned.values().some(isCopied => !isCopied);
      const columns = needsValues ? valueColumnsOf(connection, parent, key.columns) : [];
      const list = listOf(returned.keys().flatMap(id => (keys.has(id) ? [keys.get(id)!.key] : [])));
      const where = `WHERE ${isAmongKeys('p', key.columns, key)}`;
      const rows = hasKey(connection, key)
        ? readRows(connection, parent, key.columns, columns, where, list)
        : [];
      const found = rows.flatMap(({ key: text, values }) => {
        const old = keys.get(idOf(text));
        return old === undefined || old.isTaken ? [] : { id: idOf(text), old, values };
      });
      const known = needsValues ? found.filter(({ old }) => old.shape !== null) : [];
      const areSame = areSameRows(
        known.map(({ old, values }) => ({ shape: old.shape!, before: old.values, now: values })),
        columns,
      );
      for (const [i, { id }] of known.entries()) if (areSame[i]) keys.delete(id);
      for (const { id, old } of found)
        if (returned.get(id)) keys.delete(id);
        else if (keys.has(id)) keys.set(id, { ...old, isTaken: true });
      returned.clear();
    }
  }

  /** Call it after a statement that may have removed children. */
  childrenChanged(): void {
    for (const freed of this.#all) freed.isStale = true;
  }

  /** Forgets the keys without children. Call it before a statement that may add children to `tables`, which are then new. */
  prune(connection: Connection, tables: readonly string[]): void {
    for (const freed of this.#all.filter(({ isStale, keys }) => isStale && keys.size > 0)) {
      const foreignKeys = foreignKeysTo(connection, freed.key);
      const isWritten = ([{ child }]: Columns) => tables.includes(folded(child));
      if (foreignKeys.length > 0 && !foreignKeys.some(isWritten)) continue;
      const used = foreignKeys.flatMap(one => usedKeys(connection, freed, one));
      // Under a collation, a child may spell the key differently.
      const unknown = { values: '', concerns: 'all', shape: null, isTaken: false } as const;
      const { keys } = freed;
      freed.keys = new Map(
        used.map(key => [idOf(key), keys.get(idOf(key)) ?? { ...unknown, key }]),
      );
      freed.isStale = false;
    }
  }

  mapKeys(map: (key: ParentKey) => ParentKey): void {
    for (const freed of this.#all) freed.key = map(freed.key);
  }

  /** Call the result after an ALTER TABLE, which may have renamed a parent or its key. */
  followRename(connection: Connection, newName: (table: string) => string): () => void {
    const before = this.#all
      .filter(({ key }) => hasTable(connection, key.parent))
      .map(one => [one, foreignKeysTo(connection, one.key)[0]] as const);
    return () => {
      for (const [freed, foreignKey] of before) {
        if (foreignKey === undefined) continue;
        const child = newName(folded(foreignKey[0].child));
        const id = foreignKey[0].id;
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
      const { key } = freed;
      this.settle(connection, key.parent);
      if (freed.keys.size === 0 || !hasKey(connection, key)) continue;
      const anyRow = `SELECT 1 AS n FROM ${quoted(key.parent)} p WHERE ${isAmongKeys('p', key.columns, key)}`;
      for (const foreignKey of foreignKeysTo(connection, key))
        if (count(connection, anyRow, listOf(usedKeys(connection, freed, foreignKey))) > 0)
          return foreignKeyError(
            `: rows of ${foreignKey[0].child} refer to deleted rows of ${key.parent}, whose keys now belong to rows that may be others. While foreign keys are off, ON DELETE actions do not run. Delete or correct the child rows first. To keep them, change their parents with UPDATE. In a rebuild, first fill the empty new table with INSERT ... SELECT, in the same run as the DROP TABLE, and select the key column itself, without an expression or UNION`,
          );
    }
    return null;
  }

  #of(key: ParentKey): Freed[] {
    return this.#all.filter(one => isSameKey(one.key, key));
  }

  #ensure(key: ParentKey): Freed {
    if (this.#of(key).length === 0)
      this.#all.push({ key, keys: new Map(), returned: new Map(), standIns: null, isStale: true });
    return this.#of(key)[0]!;
  }
}

function hasKey(connection: Connection, { parent, columns }: ParentKey): boolean {
  const existing = columnsOf(connection, parent);
  return columns.every(one => existing.includes(one));
}

/** The freed keys to which rows refer through this foreign key. */
function usedKeys(connection: Connection, { key, keys }: Freed, foreignKey: Columns): string[] {
  const unconcerned = foreignKey[0].onDelete ? 'withoutAction' : 'withAction';
  const concerned = keys.values().filter(({ concerns }) => concerns !== unconcerned);
  return referencedKeys(connection, key, foreignKey, listOf(concerned.map(one => one.key)));
}
