// Follows the statements of a transaction without foreign keys, to find the children of a deleted row that another row takes
// over. The tables at its end can't show that, because every child has a parent again. The check only reads.

import type { Connection } from '../engine/connection.ts';
import { savepointOf } from '../sql/control-statements.ts';
import { keywordsIn, quoted, verbOf } from '../sql/tokens.ts';
import { newNameIn } from './dropped-parents.ts';
import { FreedKeys } from './freed-keys.ts';
import { type Columns, count, DEFINITIONS, hasTable, keysTo } from './key-actions.ts';
import { missingKeysOf } from './orphans.ts';
import {
  folded,
  foreignKeysTo,
  idOf,
  isAmongKeys,
  isSameKey,
  isSameList,
  keyWithin,
  listOf,
  type ParentKey,
  parentKeysOf,
  referencedKeys,
  storedColumnsOf,
} from './parent-keys.ts';
import { type RowEvent, RowWatch } from './row-watch.ts';
import { layoutOf, type Row, readRows, type Shape, valueColumnsOf } from './same-rows.ts';
import { hasReplace, type Writes, writesOf } from './statement-writes.ts';
import {
  type Copy,
  isFilledBy,
  TableCopies,
  type Transfer,
  uncopiedKeys,
  wholeCopy,
} from './table-copies.ts';

/** The rows of a smaller table are always read before it is dropped. */
const STAND_IN_ROWS_MIN = 1000;

/** The part that a rollback to a savepoint restores. */
interface Findings {
  readonly freed: FreedKeys;
  /** The parent tables that were dropped or renamed and whose rows are not all back, each with the keys that were missing before. */
  readonly awaited: Map<string, ReadonlySet<string>>;
  /** The tables in which a REPLACE has deleted rows. SQLite does not report those, so any later row may have such a key. */
  readonly replaced: Set<string>;
  readonly copies: TableCopies;
}

interface Parent {
  readonly keys: readonly (ParentKey & { readonly shape: Shape })[];
  /** Whether a constraint of the table has REPLACE. */
  readonly mayReplace: boolean;
}

export class DeletedParents {
  #found: Findings;
  readonly #savepoints: { readonly name: string; readonly found: Findings }[] = [];
  readonly #watch = new RowWatch();
  /** Both are valid for the present schema. */
  readonly #writes = new Map<string, Writes>();
  readonly #parents = new Map<string, Parent>();

  /** @param copies Those of the migration's earlier transactions. */
  constructor(copies: TableCopies | null = null) {
    this.#found = {
      freed: new FreedKeys(),
      awaited: new Map(),
      replaced: new Set(),
      copies: copies?.copy() ?? new TableCopies(),
    };
  }

  get copies(): TableCopies {
    return this.#found.copies;
  }

  /**
   * Runs one statement that writes, or one of a savepoint.
   *
   * @param hasKeys Whether the statement is meant to run with foreign keys. reference-run.ts checks its actions then.
   */
  run<T>(connection: Connection, sql: string, run: () => T, hasKeys = false): T {
    const verb = verbOf(sql);
    if (['INSERT', 'REPLACE', 'UPDATE', 'DELETE', 'WITH'].includes(verb))
      return this.#change(connection, { ...this.#writesOf(connection, sql), hasKeys }, run);
    if (verb === 'PRAGMA') return run();
    this.#watch.removeAll(connection);
    const savepoint = savepointOf(sql);
    try {
      if (savepoint === null) return this.#define(connection, sql, run);
      const result = run();
      this.#followSavepoint(savepoint.verb, folded(savepoint.name));
      return result;
    } finally {
      this.#writes.clear();
      this.#parents.clear();
    }
  }

  /** Whether children wait for the rows of a table that was dropped or renamed. */
  awaitsRows(connection: Connection): boolean {
    for (const parent of this.#found.awaited.keys()) this.#checkReturn(connection, parent);
    return this.#found.awaited.size > 0;
  }

  /** Call it after the last statement. Returns the error with which the transaction must fail. */
  finish(connection: Connection): Error | null {
    this.#watch.removeAll(connection);
    return this.#found.freed.takenOverError(connection);
  }

  #change<T>(connection: Connection, writes: Writes, run: () => T): T {
    const { freed, copies } = this.#found;
    const { inserted, updated, deleted } = writes;
    const tables = [...new Set([...inserted, ...updated, ...deleted])];
    const transfers = copies.transfersOf(connection, writes.selection);
    const onlyRestores = (key: ParentKey, standIns: readonly Copy[]) => {
      const transfer = transferTo(key, transfers);
      const isFromStandIn = standIns.some(({ table }) => table === transfer?.source);
      return isFromStandIn && transfer!.isPure && ![...updated, ...deleted].includes(key.parent);
    };
    freed.listStandIns(
      connection,
      (key, standIns) =>
        standIns.some(({ table }) => tables.includes(table)) ||
        (tables.includes(key.parent) && !onlyRestores(key, standIns)),
    );
    freed.prune(connection, [...inserted, ...updated]);
    const notes = [
      ...tables.flatMap(table => this.#watchParent(connection, table, writes, transfers)),
      copies.follow(connection, this.#watch, writes, transfers),
    ];
    let hasFailed = true;
    try {
      const result = this.#watch.during(connection, run);
      hasFailed = false;
      return result;
    } finally {
      // A full disk may have ended the transaction.
      if (connection.native.isTransaction) {
        for (const note of notes) note(hasFailed);
        if (updated.length + deleted.length > 0) freed.childrenChanged();
        for (const { table } of transfers) this.#checkReturn(connection, table);
      }
    }
  }

  /** Returns the functions that take note of the table's freed and taken keys after the statement. */
  #watchParent(
    connection: Connection,
    table: string,
    writes: Writes,
    transfers: readonly Transfer[],
  ): ((hasFailed: boolean) => void)[] {
    const { freed, replaced } = this.#found;
    const parent = this.#parentOf(connection, table);
    if (parent.keys.length === 0) return [];
    const deletes = writes.deleted.includes(table);
    const updates = writes.updated.includes(table);
    const givesKeys = updates || writes.inserted.includes(table);
    const mayReplace = givesKeys && !writes.hasKeys && (writes.mayReplace || parent.mayReplace);
    if (deletes || updates || mayReplace) freed.settle(connection, table);
    const rows = () => count(connection, `SELECT count(*) AS n FROM ${quoted(table)}`);
    // Counting reads the whole table, so it is left out where it would change nothing.
    const counts = mayReplace && !replaced.has(table) && hasChildren(connection, table);
    const rowsBefore = counts ? rows() : 0;
    return parent.keys.map(key => {
      const { columns, shape } = key;
      const watch = (event: RowEvent, isNeeded: boolean, values?: readonly string[]) =>
        isNeeded ? this.#watch.add(connection, event, table, columns, values) : [];
      const mayTakeOver =
        givesKeys && (deletes || mayReplace || replaced.has(table) || freed.has(key));
      const transfer = transferTo(key, transfers);
      const deleted = watch('deleted', deletes, shape.columns);
      const displaced = watch('displaced', mayReplace, shape.columns);
      const inserted = watch('inserted', mayTakeOver);
      const rekeyed = watch('rekeyed', mayTakeOver);
      const unkeyed = watch('unkeyed', mayTakeOver && transfer?.isPure === false);
      return hasFailed => {
        // A statement that fails is undone, except under OR FAIL.
        const gone = hasFailed ? absentRows(connection, key, deleted) : deleted;
        freed.add(key, gone, writes.hasKeys ? 'withoutAction' : 'all', shape);
        const taken = [...inserted, ...rekeyed];
        const lacksRows = () => rows() < rowsBefore + inserted.length - deleted.length;
        if (counts && !hasFailed && lacksRows()) replaced.add(table);
        if (replaced.has(table) && !hasFailed) {
          // Under a foreign key without an action, SQLite itself lets REPLACE keep the children.
          const concerns = mayReplace ? 'withAction' : 'all';
          freed.add(key, replacedRows(displaced, inserted), concerns, shape);
          freed.add(key, taken, concerns, null);
        }
        const copied = unkeyed.length === 0 ? transfer : undefined;
        freed.noteReturn(key, inserted, id => copied?.others.has(id) === false);
        freed.noteReturn(key, rekeyed, () => false);
      };
    });
  }

  #define<T>(connection: Connection, sql: string, run: () => T): T {
    const { freed, copies } = this.#found;
    const { defined: table, selection } = this.#writesOf(connection, sql);
    const verb = verbOf(sql);
    if (table === null || (verb === 'CREATE' && hasTable(connection, table))) return run();
    const newName = newNameIn(sql) ?? table;
    const isFilled = verb === 'CREATE' && /\bAS\s+(SELECT|WITH|VALUES)\b/i.test(keywordsIn(sql));
    freed.settle(connection, table);
    freed.listStandIns(connection, (key, standIns) => {
      const standIn = standIns.find(one => one.table === table);
      if (key.parent === table) return verb !== 'CREATE' || isFilled;
      if (key.parent !== newName) return standIn !== undefined;
      return !isSameList(standIn?.columns ?? [], keyWithin(connection, table, key).columns);
    });
    if (verb === 'DROP') return this.#drop(connection, table, run);
    if (verb === 'ALTER' && newName !== table) return this.#rename(connection, table, newName, run);
    const follow = freed.followRename(connection, one => one);
    const result = run();
    if (verb === 'ALTER') follow();
    else {
      this.#followKeys(connection, table);
      copies.forget(table);
      const columns = storedColumnsOf(connection, table);
      copies.add(copies.transfersOf(connection, selection && { ...selection, columns }));
      if (isFilled) this.#takeOver(connection, table);
    }
    copies.checkColumns(connection, table);
    return result;
  }

  #drop<T>(connection: Connection, table: string, run: () => T): T {
    const before = this.#found;
    // The rows must be read before the statement, which may fail.
    this.#found = copyOf(before);
    try {
      const { freed, awaited, copies } = this.#found;
      if (hasChildren(connection, table)) {
        if (!awaited.has(table)) awaited.set(table, missingKeysOf(connection, table));
        for (const key of parentKeysOf(connection, table))
          this.#freeTable(connection, key, table, () => standInsOf(connection, copies, key));
      }
      freed.childrenChanged();
      copies.forget(table);
      return run();
    } catch (error) {
      this.#found = before;
      throw error;
    }
  }

  #rename<T>(connection: Connection, table: string, newName: string, run: () => T): T {
    const { freed, awaited, replaced, copies } = this.#found;
    const keys = hasChildren(connection, table) ? parentKeysOf(connection, table) : [];
    const oldOrphans = keys.length > 0 ? missingKeysOf(connection, table) : null;
    const follow = freed.followRename(connection, one => (one === table ? newName : one));
    const result = run();
    follow();
    this.#followKeys(connection, newName);
    copies.rename(table, newName);
    copies.checkColumns(connection, newName);
    // With legacy_alter_table, the children keep the old name.
    if (oldOrphans !== null && hasChildren(connection, table)) {
      if (!awaited.has(table)) awaited.set(table, oldOrphans);
      copies.add(keys.map(key => wholeCopy(newName, key)));
      for (const key of keys)
        this.#freeTable(connection, key, newName, () => [wholeCopy(newName, key)]);
    } else if (replaced.delete(table)) replaced.add(newName);
    freed.dropStandIns(newName);
    this.#takeOver(connection, newName);
    this.#checkReturn(connection, newName);
    return result;
  }

  /** Frees all keys of a parent, whose rows are in `table`. */
  #freeTable(
    connection: Connection,
    key: ParentKey,
    table: string,
    findStandIns: () => Copy[],
  ): void {
    const { freed } = this.#found;
    const layout = layoutOf(connection, table, key.columns);
    const isLarge = `SELECT 1 AS n FROM ${quoted(table)} LIMIT 1 OFFSET ${STAND_IN_ROWS_MIN - 1}`;
    const copies = count(connection, isLarge) > 0 ? findStandIns() : [];
    if (copies.length > 0) freed.addStandIns(key, { copies, layout });
    else freed.addTable(connection, key, wholeCopy(table, key), layout);
  }

  /** A table that gets the name of a dropped parent gets its children too. */
  #takeOver(connection: Connection, parent: string): void {
    const { freed, replaced, copies } = this.#found;
    const successors = copies.promote(parent);
    for (const key of parentKeysOf(connection, parent)) {
      const copy = successors.find(one => isSameKey(one.key, key));
      const isCopied = (id: string) => copy?.others.has(id) === false;
      const rows = replaced.has(parent) ? readRows(connection, parent, key.columns, [], '') : [];
      const others = rows.filter(row => !isCopied(idOf(row.key)));
      freed.add(key, others, 'all', null);
      freed.noteReturn(key, null, isCopied);
    }
    freed.settle(connection, parent);
  }

  /** The new table of a parent may have other names for its key. */
  #followKeys(connection: Connection, parent: string): void {
    const map = (key: ParentKey) =>
      key.parent === parent ? keyWithin(connection, parent, key) : key;
    this.#found.freed.mapKeys(map);
    this.#found.copies.mapKeys(map);
  }

  #checkReturn(connection: Connection, parent: string): void {
    const { freed, awaited } = this.#found;
    const old = awaited.get(parent);
    if (old === undefined || !missingKeysOf(connection, parent).isSubsetOf(old)) return;
    awaited.delete(parent);
    freed.dropStandIns(parent);
  }

  #followSavepoint(verb: string, name: string): void {
    const open = this.#savepoints;
    if (verb === 'SAVEPOINT') return void open.push({ name, found: copyOf(this.#found) });
    const at = open.findLastIndex(one => one.name === name);
    if (verb === 'ROLLBACK') this.#found = copyOf(open[at]!.found);
    open.length = verb === 'ROLLBACK' ? at + 1 : at;
  }

  #writesOf(connection: Connection, sql: string): Writes {
    const known = this.#writes.get(sql);
    if (known !== undefined) return known;
    const writes = writesOf(connection, sql);
    this.#writes.set(sql, writes);
    return writes;
  }

  #parentOf(connection: Connection, table: string): Parent {
    const known = this.#parents.get(table);
    if (known !== undefined) return known;
    const keys = parentKeysOf(connection, table).map(key => ({
      ...key,
      shape: { columns: valueColumnsOf(connection, table, key.columns), identifiers: [] },
    }));
    const texts = connection.own(DEFINITIONS).all(table);
    const parent = { keys, mayReplace: texts.some(({ sql }) => hasReplace(String(sql))) };
    this.#parents.set(table, parent);
    return parent;
  }
}

function copyOf({ freed, awaited, replaced, copies }: Findings): Findings {
  return {
    freed: freed.copy(),
    awaited: new Map(awaited),
    replaced: new Set(replaced),
    copies: copies.copy(),
  };
}

function transferTo(key: ParentKey, transfers: readonly Transfer[]): Transfer | undefined {
  return transfers.find(one => isFilledBy(wholeCopy(key.parent, key), one));
}

function hasChildren(connection: Connection, parent: string): boolean {
  return keysTo(connection, parent).some(([{ child, childColumn }]) =>
    count(connection, `SELECT 1 AS n FROM ${quoted(child)} WHERE ${quoted(childColumn)} NOT NULL`),
  );
}

/** The copies that have all of the parent's rows with children. */
function standInsOf(connection: Connection, copies: TableCopies, key: ParentKey): Copy[] {
  const isComplete = (copy: Copy) => !isReferenced(connection, key, uncopiedKeys(connection, copy));
  const followed = copies.of(key).filter(isComplete);
  if (followed.length > 0) return followed;
  copies.addByValues(connection, key);
  return copies.of(key).filter(isComplete);
}

function isReferenced(connection: Connection, key: ParentKey, keys: readonly string[]): boolean {
  const isUsed = (one: Columns) => referencedKeys(connection, key, one, listOf(keys)).length > 0;
  return keys.length > 0 && foreignKeysTo(connection, key).some(isUsed);
}

function absentRows(connection: Connection, key: ParentKey, rows: readonly Row[]): Row[] {
  if (rows.length === 0) return [];
  const where = `WHERE ${isAmongKeys('p', key.columns, key)}`;
  const list = listOf(rows.map(row => row.key));
  const present = readRows(connection, key.parent, key.columns, [], where, list);
  const keys = new Set(present.map(row => row.key));
  return rows.filter(row => !keys.has(row.key));
}

/** Leaves out a key that the statement has inserted twice, because the displaced row may then be a new one. */
function replacedRows(displaced: readonly Row[], inserted: readonly Row[]): Row[] {
  const byKey = Map.groupBy(inserted, row => row.key);
  return displaced.filter(row => byKey.get(row.key)?.length === 1);
}
