// Follows the keys of a parent table into the tables that a migration fills from it. A row with a copied key is the same row,
// whatever its other values are. This knowledge only ever lets a migration pass, so its loss in a restart can't lift a refusal.

import type { Connection } from '../engine/connection.ts';
import { RECORDS_TABLE } from '../sql/allowed-sql.ts';
import { quoted } from '../sql/tokens.ts';
import { count } from './key-actions.ts';
import {
  columnsOf,
  folded,
  idOf,
  isSameKey,
  isSameList,
  keyTextOf,
  type ParentKey,
  parentKeysOf,
  valuesOf,
} from './parent-keys.ts';
import type { RowWatch } from './row-watch.ts';
import { sameRowCondition } from './same-rows.ts';
import type { Selection } from './selection.ts';
import type { Writes } from './statement-writes.ts';

const OTHER_TABLES = `SELECT name AS n FROM sqlite_schema
  WHERE type = 'table' AND rootpage > 0 AND name <> ? COLLATE NOCASE AND name <> '${RECORDS_TABLE}' ORDER BY name`;
/** A table with more rows that were not copied does not count as a copy. */
const OTHERS_MAX = 10_000;

export interface Copy {
  readonly table: string;
  /** The columns of `table` that have the parent's key. */
  readonly columns: readonly string[];
  readonly key: ParentKey;
  /** The keys that may belong to different rows in the copy and in the parent, by idOf(). */
  readonly others: Map<string, string>;
}

/** A key that a statement copies. `table` may be the parent itself. */
export interface Transfer extends Copy {
  readonly source: string;
  /** Whether each row gets a copied key for certain. */
  readonly isPure: boolean;
}

export class TableCopies {
  #all: Copy[] = [];

  copy(): TableCopies {
    const copy = new TableCopies();
    copy.#all = this.#all.map(one => ({ ...one, others: new Map(one.others) }));
    return copy;
  }

  of(key: ParentKey): Copy[] {
    return this.#all.filter(one => isSameKey(one.key, key));
  }

  transfersOf(connection: Connection, selection: Selection | null): Transfer[] {
    if (selection === null) return [];
    const { table, origins, mayGiveNull } = selection;
    const sources = [...new Set(origins.flatMap(origin => origin?.table ?? []))].flatMap(name => [
      ...parentKeysOf(connection, name).map(key => wholeCopy(name, key)),
      ...this.#all.filter(one => one.table === name),
    ]);
    return sources.flatMap(({ table: source, columns: copied, key, others }) => {
      const targetsOf = (column: string) =>
        selection.columns.filter(
          (_, i) => origins[i]?.table === source && origins[i].column === column,
        );
      // If the key goes into several columns, the one with its name will be the key again.
      const columns = copied.map((column, i) => {
        const targets = targetsOf(column);
        return targets.find(one => one === key.columns[i]) ?? targets[0] ?? '';
      });
      if (!hasColumns(connection, table, columns)) return [];
      const isPure = !mayGiveNull && others.size === 0;
      return { table, columns, key, others: new Map(others), source, isPure };
    });
  }

  /** Call it before a statement that changes rows, and its result afterwards. */
  follow(
    connection: Connection,
    watch: RowWatch,
    writes: Writes,
    transfers: readonly Transfer[],
  ): () => void {
    const wasEmpty = transfers.length > 0 && isEmpty(connection, transfers[0]!.table);
    this.#all = this.#all.filter(
      ({ table, columns }) =>
        !writes.updates(table, columns) && !(wasEmpty && table === transfers[0]!.table),
    );
    for (const { table, columns, key } of transfers) {
      const isKnown = this.#all.some(one => isFilledBy(one, { table, columns, key }));
      if (isKnown || table === key.parent) continue;
      const present = `SELECT ${keyTextOf('c', columns)} AS n FROM ${quoted(table)} c LIMIT ${OTHERS_MAX + 1}`;
      const others = new Map(valuesOf(connection, present).map(one => [idOf(one), one]));
      if (count(connection, `SELECT count(*) AS n FROM (${present})`) <= OTHERS_MAX)
        this.#all.push({ table, columns, key, others });
    }
    const notes = this.#all.flatMap(copy =>
      [copy, wholeCopy(copy.key.parent, copy.key)].map(side => {
        const { table, columns } = side;
        const transfer = transfers.find(one => isFilledBy(side, one));
        const inserts = transfer === undefined && writes.inserted.includes(table);
        const reports = [
          inserts ? watch.add(connection, 'inserted', table, columns) : [],
          writes.updates(table, columns) ? watch.add(connection, 'rekeyed', table, columns) : [],
        ];
        const unkeyed =
          transfer?.isPure === false ? watch.add(connection, 'unkeyed', table, columns) : [];
        return () => {
          const others = reports.flat().map(({ key }) => key);
          if (unkeyed.length > 0) this.#remove(one => one === copy);
          else this.#addOthers(copy, [...others, ...(transfer?.others.values() ?? [])]);
        };
      }),
    );
    return () => {
      for (const note of notes) note();
    };
  }

  /** Adds the tables whose values show that they are copies, as after a restart or the conversion of a key. */
  addByValues(connection: Connection, key: ParentKey): void {
    const conditionFor = sameRowCondition(connection, key);
    const sameKey = key.columns.map(quoted).map(one => `p.${one} = +c.${one}`);
    for (const table of valuesOf(connection, OTHER_TABLES, key.parent).map(folded)) {
      const isSame = conditionFor(columnsOf(connection, table));
      if (isSame === null || !hasColumns(connection, table, key.columns)) continue;
      const others = valuesOf(
        connection,
        `SELECT ${keyTextOf('c', key.columns)} AS n FROM ${quoted(table)} c
          LEFT JOIN ${quoted(key.parent)} p ON ${sameKey.join(' AND ')} AND (${isSame})
          WHERE p.${quoted(key.columns[0]!)} IS NULL LIMIT ${OTHERS_MAX + 1}`,
      );
      const copy = wholeCopy(table, key);
      if (others.length > OTHERS_MAX || this.#all.some(one => isFilledBy(one, copy))) continue;
      this.#all.push(copy);
      this.#addOthers(copy, others);
    }
  }

  /** Call it after CREATE TABLE, or after the rename of a parent whose children keep the old name. */
  add(copies: readonly Copy[]): void {
    this.#all.push(...copies);
  }

  forget(table: string): void {
    this.#remove(one => one.table === table);
  }

  rename(table: string, newName: string): void {
    this.forget(newName);
    this.#all = this.#all.map(one => (one.table === table ? { ...one, table: newName } : one));
  }

  /** Call it when a filled table has got this name. Returns the copies that have become their parent. */
  promote(parent: string): Copy[] {
    const all = this.#all.filter(({ key }) => key.parent === parent);
    const own = all.filter(one => one.table === parent && isSameList(one.columns, one.key.columns));
    for (const copy of all) {
      const successor = own.find(one => isSameKey(one.key, copy.key));
      if (successor === undefined || copy.table === parent) this.#remove(one => one === copy);
      else this.#addOthers(copy, successor.others.values());
    }
    return own;
  }

  mapKeys(map: (key: ParentKey) => ParentKey): void {
    this.#all = this.#all.map(one => ({ ...one, key: map(one.key) }));
  }

  /** Call it after CREATE TABLE or ALTER TABLE. */
  checkColumns(connection: Connection, table: string): void {
    this.#remove(
      one =>
        (one.table === table && !hasColumns(connection, table, one.columns)) ||
        (one.key.parent === table && !hasColumns(connection, table, one.key.columns)),
    );
  }

  #addOthers(copy: Copy, keys: Iterable<string>): void {
    for (const key of keys) copy.others.set(idOf(key), key);
    if (copy.others.size > OTHERS_MAX) this.#remove(one => one === copy);
  }

  #remove(isRemoved: (copy: Copy) => boolean): void {
    this.#all = this.#all.filter(one => !isRemoved(one));
  }
}

/** Describes a table that has all of the parent's rows, with the same columns. */
export function wholeCopy(table: string, key: ParentKey): Copy {
  return { table, columns: key.columns, key, others: new Map() };
}

export function isFilledBy(copy: Copy, transfer: Omit<Copy, 'others'>): boolean {
  const isSameTarget = copy.table === transfer.table && isSameList(copy.columns, transfer.columns);
  return isSameTarget && isSameKey(copy.key, transfer.key);
}

/** The keys of the parent for which the copy has no copied row, and its other keys. */
export function uncopiedKeys(connection: Connection, copy: Copy): string[] {
  const { table, columns, key, others } = copy;
  const matches = columns.map((one, i) => `c.${quoted(one)} = +p.${quoted(key.columns[i]!)}`);
  const sql = `SELECT ${keyTextOf('p', key.columns)} AS n FROM ${quoted(key.parent)} p
    LEFT JOIN ${quoted(table)} c ON ${matches.join(' AND ')} WHERE c.${quoted(columns[0]!)} IS NULL`;
  return [...valuesOf(connection, sql), ...others.values()];
}

function hasColumns(connection: Connection, table: string, columns: readonly string[]): boolean {
  return new Set(columns).isSubsetOf(new Set(columnsOf(connection, table)));
}

function isEmpty(connection: Connection, table: string): boolean {
  return count(connection, `SELECT 1 AS n FROM ${quoted(table)}`) === 0;
}
