// Follows the statements of a transaction without foreign keys, to find the children of a deleted row that another row takes
// over. The tables at its end can't show that, because every child has a parent again. The check only reads.

import type { Connection } from '../engine/connection.ts';
import { sqlite } from '../native.ts';
import { savepointOf } from '../sql/control-statements.ts';
import { keywordsIn, quoted, verbOf } from '../sql/tokens.ts';
import { newNameIn } from './dropped-parents.ts';
import { FreedKeys } from './freed-keys.ts';
import { count, DEFINITIONS, hasTable, keysTo, REPLACES } from './key-actions.ts';
import { missingKeysOf } from './orphans.ts';
import {
  columnsOf,
  folded,
  foreignKeysTo,
  isAmongKeys,
  keyTextOf,
  listOf,
  type ParentKey,
  parentKeysOf,
  rowTextOf,
  valuesOf,
} from './parent-keys.ts';
import { digestOf, type Reported, RowWatch, type WatchedKey } from './row-watch.ts';
import { copiesOf, type Fills, selectedNames, uncopiedKeys } from './table-copies.ts';

const TRIGGER = `SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND name = ?`;

interface Loss {
  readonly key: ParentKey;
  readonly keys: readonly string[];
}

/** A parent table that was dropped or renamed, and whose rows are not all back. */
interface Awaited {
  /** The keys that were missing before. */
  readonly oldOrphans: ReadonlySet<string>;
  /** The tables from which the rows may come back, each with the parents that it lacks. */
  readonly copies: readonly { readonly table: string; readonly lacks?: Loss }[];
}

/** The part that a rollback to a savepoint restores. */
interface Findings {
  readonly freed: FreedKeys;
  readonly awaited: Map<string, Awaited>;
  /** The tables in which a REPLACE has deleted rows. SQLite does not report those, so any later row may have such a key. */
  readonly replaced: Set<string>;
  readonly fills: Fills;
}

/** The tables that a statement writes, also through triggers. */
interface Writes {
  readonly inserted: readonly string[];
  readonly updated: readonly string[];
  readonly deleted: readonly string[];
  /** The table that it creates, drops or alters. */
  readonly defined: string | null;
  readonly selected: ReadonlySet<string>;
  readonly mayReplace: boolean;
  readonly hasKeys?: boolean;
}

interface Parent {
  readonly keys: readonly (ParentKey & WatchedKey)[];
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

  /** @param fills Those of the migration's earlier transactions. */
  constructor(fills: Fills = new Map()) {
    const freed = new FreedKeys();
    this.#found = { freed, awaited: new Map(), replaced: new Set(), fills: new Map(fills) };
  }

  get fills(): Fills {
    return this.#found.fills;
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
    const { freed, awaited } = this.#found;
    const { inserted, updated, deleted } = writes;
    freed.prune(connection, [...inserted, ...updated]);
    const reports = new Map<WatchedKey, Reported>();
    const tables = new Set([...inserted, ...updated, ...deleted]);
    const notes = [...tables].flatMap(table =>
      this.#watchTable(connection, table, writes, reports),
    );
    let hasFailed = true;
    try {
      const result = reports.size === 0 ? run() : this.#watch.during(connection, reports, run);
      hasFailed = false;
      return result;
    } finally {
      // A full disk may have ended the transaction.
      if (connection.native.isTransaction) {
        for (const note of notes) note(hasFailed);
        if (updated.length + deleted.length > 0) freed.childrenChanged();
        for (const table of inserted) {
          if (!hasFailed) this.#noteFill(table, writes);
          if (isFromCopy(writes, awaited.get(table))) this.#checkReturn(connection, table);
        }
      }
    }
  }

  /** Returns the functions that take note of the table's freed keys after the statement. */
  #watchTable(
    connection: Connection,
    table: string,
    writes: Writes,
    reports: Map<WatchedKey, Reported>,
  ): ((hasFailed: boolean) => void)[] {
    const { freed, awaited, replaced } = this.#found;
    const parent = this.#parentOf(connection, table);
    if (parent.keys.length === 0) return [];
    const givesKeys = writes.inserted.includes(table) || writes.updated.includes(table);
    const mayReplace = givesKeys && !writes.hasKeys && (writes.mayReplace || parent.mayReplace);
    const restores = isFromCopy(writes, awaited.get(table));
    const takesOldKeys = awaited.has(table) && !restores;
    const watchesNew = givesKeys && (mayReplace || takesOldKeys || replaced.has(table));
    if (!watchesNew && !writes.deleted.includes(table)) return [];
    const rows = () => count(connection, `SELECT count(*) AS n FROM ${quoted(table)}`);
    // Counting reads the whole table, so it is left out where it would change nothing.
    const counts =
      mayReplace && (restores || !replaced.has(table)) && hasChildren(connection, table);
    const rowsBefore = counts ? rows() : 0;
    return parent.keys.map(key => {
      const seen: Reported = { deleted: [], inserted: [], rekeyed: [], digests: [] };
      reports.set(key, seen);
      if (writes.deleted.includes(table)) this.#watch.add(connection, key, 'deleted');
      if (watchesNew)
        for (const event of ['inserted', 'rekeyed'] as const)
          this.#watch.add(connection, key, event);
      return hasFailed => {
        const { deleted, digests, inserted, rekeyed } = seen;
        const concerns = writes.hasKeys ? 'withoutAction' : 'all';
        // A statement that fails is undone, except under OR FAIL.
        if (hasFailed)
          return freed.add(key, absentKeys(connection, key, deleted), concerns, digests);
        freed.add(key, deleted, concerns, digests);
        const taken = [...inserted, ...rekeyed];
        const hasReplaced = counts && rows() < rowsBefore + inserted.length - deleted.length;
        if (hasReplaced) replaced.add(table);
        // Under a foreign key without an action, SQLite itself lets REPLACE keep the children.
        if (hasReplaced || (replaced.has(table) && !restores))
          freed.add(key, taken, mayReplace ? 'withAction' : 'all');
        if (takesOldKeys && taken.length > 0)
          freed.add(
            key,
            uncopiedKeys(connection, key, copiesOf(connection, key, null), taken),
            'all',
          );
      };
    });
  }

  #define<T>(connection: Connection, sql: string, run: () => T): T {
    const writes = this.#writesOf(connection, sql);
    const table = writes.defined;
    const verb = verbOf(sql);
    if (table === null) return run();
    if (verb === 'DROP') return this.#drop(connection, table, run);
    if (verb === 'ALTER') return this.#alter(connection, table, sql, run);
    const isNew = !hasTable(connection, table);
    const result = run();
    if (isNew && writes.selected.size > 0) this.#noteFill(table, writes);
    return result;
  }

  #drop<T>(connection: Connection, table: string, run: () => T): T {
    const { freed, awaited, fills } = this.#found;
    const keys = hasChildren(connection, table) ? this.#parentOf(connection, table).keys : [];
    const oldOrphans = keys.length > 0 ? missingKeysOf(connection, table) : new Set<string>();
    const losses = keys.map(key => {
      const found = copiesOf(connection, key, fills);
      const copies = found.map(copy => ({
        table: copy.table,
        lacks: { key, keys: uncopiedKeys(connection, key, [copy]) },
      }));
      const lost =
        copies.length === 1 ? copies[0]!.lacks.keys : uncopiedKeys(connection, key, found);
      return { key, copies, lost, digests: digestsOf(connection, key, lost) };
    });
    const result = run();
    for (const { key, lost, digests } of losses) freed.add(key, lost, 'all', digests);
    freed.childrenChanged();
    fills.delete(table);
    const copies = losses.flatMap(one => one.copies);
    if (keys.length > 0 && !awaited.has(table)) awaited.set(table, { oldOrphans, copies });
    return result;
  }

  #alter<T>(connection: Connection, table: string, sql: string, run: () => T): T {
    const { freed, awaited, replaced, fills } = this.#found;
    if (!/\bRENAME\b/i.test(keywordsIn(sql))) return run();
    const newName = newNameIn(sql) ?? table;
    const isParent = newName !== table && hasChildren(connection, table);
    const oldOrphans = isParent ? missingKeysOf(connection, table) : null;
    const follow = freed.followRename(connection, one => (one === table ? newName : one));
    const result = run();
    follow();
    if (newName === table) return result;
    if (replaced.delete(table)) replaced.add(newName);
    this.#takeOver(connection, newName, table);
    if (fills.has(table)) fills.set(newName, fills.get(table)!);
    fills.delete(table);
    // With legacy_alter_table, the children keep the old name.
    if (oldOrphans !== null && !awaited.has(table) && hasChildren(connection, table))
      awaited.set(table, { oldOrphans, copies: [{ table: newName }] });
    this.#checkReturn(connection, newName);
    return result;
  }

  /** A table that gets the name of a dropped parent gets its children too, whichever other table has the copies. */
  #takeOver(connection: Connection, parent: string, oldName: string): void {
    const { freed, awaited, fills } = this.#found;
    const copies = awaited.get(parent)?.copies;
    if (copies === undefined) return;
    const own = copies.filter(({ table }) => table === oldName);
    for (const { lacks } of own) if (lacks) freed.add(lacks.key, lacks.keys, 'all');
    if (own.length > 0 || copies.some(({ table }) => fills.get(oldName)?.has(table))) return;
    for (const key of parentKeysOf(connection, parent))
      freed.add(key, uncopiedKeys(connection, key, copiesOf(connection, key, null)), 'all');
  }

  #checkReturn(connection: Connection, parent: string): void {
    const { awaited } = this.#found;
    const old = awaited.get(parent)?.oldOrphans;
    if (old !== undefined && missingKeysOf(connection, parent).isSubsetOf(old))
      awaited.delete(parent);
  }

  #noteFill(table: string, { selected }: Writes): void {
    const { fills } = this.#found;
    fills.set(table, fills.get(table)?.intersection(selected) ?? selected);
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
    const { constants } = sqlite();
    const actions = connection.actionsOf(sql) ?? [];
    const tablesOf = (action: string, place: 1 | 2 = 1) => {
      const own = actions.filter(([code]) => code === constants[`SQLITE_${action}`]);
      return [...new Set(own.map(one => folded(one[place]!)))];
    };
    const [defined = null] = [
      ...tablesOf('ALTER_TABLE', 2),
      ...tablesOf('DROP_TABLE'),
      ...tablesOf('CREATE_TABLE'),
    ];
    const triggers = [...new Set(actions.flatMap(action => action[4] ?? []))];
    const bodies = triggers.map(name => String(connection.own(TRIGGER).get(name)?.['sql']));
    const writes: Writes = {
      inserted: tablesOf('INSERT'),
      updated: tablesOf('UPDATE'),
      deleted: tablesOf('DELETE'),
      defined,
      selected: selectedNames(sql),
      mayReplace: [sql, ...bodies].some(hasReplace),
    };
    this.#writes.set(sql, writes);
    return writes;
  }

  #parentOf(connection: Connection, table: string): Parent {
    const known = this.#parents.get(table);
    if (known !== undefined) return known;
    const keys = parentKeysOf(connection, table).map(key => ({
      ...key,
      needsDigest: foreignKeysTo(connection, key).some(([{ onDelete }]) => !onDelete),
    }));
    const texts = connection.own(DEFINITIONS).all(table);
    const parent = { keys, mayReplace: texts.some(({ sql }) => hasReplace(String(sql))) };
    this.#parents.set(table, parent);
    return parent;
  }
}

function copyOf({ freed, awaited, replaced, fills }: Findings): Findings {
  return {
    freed: freed.copy(),
    awaited: new Map(awaited),
    replaced: new Set(replaced),
    fills: new Map(fills),
  };
}

function hasReplace(sql: string): boolean {
  return /REPLACE/i.test(sql) && REPLACES.test(keywordsIn(sql));
}

function isFromCopy({ selected }: Writes, awaited: Awaited | undefined): boolean {
  return awaited?.copies.some(copy => selected.has(copy.table)) ?? false;
}

function hasChildren(connection: Connection, parent: string): boolean {
  return keysTo(connection, parent).some(([{ child, childColumn }]) =>
    count(connection, `SELECT 1 AS n FROM ${quoted(child)} WHERE ${quoted(childColumn)} NOT NULL`),
  );
}

/** Selects `value` from the parent's rows with these keys. */
function select(
  connection: Connection,
  key: ParentKey,
  value: string,
  keys: readonly string[],
): string[] {
  if (keys.length === 0) return [];
  const sql = `SELECT ${value} AS n FROM ${quoted(key.parent)} p WHERE ${isAmongKeys('p', key.columns, key)}`;
  return valuesOf(connection, sql, listOf(keys));
}

function absentKeys(connection: Connection, key: ParentKey, keys: readonly string[]): string[] {
  const present = new Set(select(connection, key, keyTextOf('p', key.columns), keys));
  return keys.filter(one => !present.has(one));
}

function digestsOf(
  connection: Connection,
  key: ParentKey & WatchedKey,
  keys: readonly string[],
): string[] {
  const row = rowTextOf('p', columnsOf(connection, key.parent));
  return key.needsDigest ? select(connection, key, row, keys).map(digestOf) : [];
}
