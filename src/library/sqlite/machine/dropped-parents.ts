// With foreign keys on, DROP TABLE runs the ON DELETE actions. So a rebuild that has not turned them off loses child rows.

import { invalid } from '../../../core/base/check-options.ts';
import type { Connection } from '../engine/connection.ts';
import { outlineOf, quoted, tokensOf, trimStart, unquoted } from '../sql/tokens.ts';
import { type Columns, count, firstValue, hasTable, keysTo } from './key-actions.ts';
import { folded } from './parent-keys.ts';

/** Bounds the memory. A rebuild that brings back none of these parents gets only the warning. */
const PARENTS_MAX = 100_000;

interface Cascade {
  readonly columns: Columns;
  readonly childRows: number;
  /** The child rows that the drop deletes or changes. Those without a parent stay. */
  readonly affectedRows: number;
  /** A JSON object with the number of child rows for each parent. */
  readonly parents: string;
  isChildDropped?: true;
}

/** The drops of one transaction. */
export class DroppedParents {
  readonly #cascades: Cascade[] = [];

  /** @param refusesCascade The rule of libsqlClient(), whose scripts are no transaction. */
  beforeDrop(connection: Connection, table: string, refusesCascade: boolean): void {
    const cascades = keysTo(connection, table)
      .filter(([{ child, onDelete }]) => onDelete && child !== table)
      .flatMap(columns => cascadeOf(connection, columns) ?? []);
    if (refusesCascade && cascades.length > 0)
      throw new Error(
        `${textOf(cascades[0]!)}, so it is refused. Rebuild a table with migrate(), or with PRAGMA foreign_keys = OFF before any BEGIN, over HTTP in the same executeMultiple(). To lose the rows, run DELETE FROM ${table} first.`,
      );
    for (const earlier of this.#cascades)
      if (earlier.columns[0].child === table) earlier.isChildDropped = true;
    this.#cascades.push(...cascades);
  }

  /**
   * Throws for a rebuild that has lost child rows, and returns a warning for any other loss. Without a RENAME the drop may be
   * meant, or the rest of a rebuild comes in a later transaction.
   */
  check(connection: Connection, statements: Iterable<string>): string | null {
    const cascades = this.#cascades.filter(
      ({ columns: [{ child }], isChildDropped }) => !isChildDropped || hasTable(connection, child),
    );
    if (cascades.length === 0) return null;
    const renamed = new Set([...statements].map(newNameIn));
    const lost = cascades.find(
      one =>
        !one.isChildDropped &&
        renamed.has(folded(one.columns[0].parent)) &&
        hasLostChildren(connection, one),
    );
    if (lost === undefined)
      return `${cascades.map(lossOf).join('; ')}. A rebuild keeps them with PRAGMA foreign_keys = OFF in the same transaction.`;
    throw invalid(
      `the transaction has changed nothing, because ${textOf(lost)}. To rebuild a table, run PRAGMA foreign_keys = OFF in the same transaction or migration.`,
    );
  }
}

function textOf({ columns: [{ parent, child }] }: Cascade): string {
  return `DROP TABLE ${parent} deletes or changes the rows of ${child} that refer to it`;
}

function lossOf({ columns: [{ parent, child, deletes }], affectedRows }: Cascade): string {
  const rows = affectedRows === 1 ? '1 child row' : `${affectedRows} child rows`;
  return `DROP TABLE ${parent} has ${deletes ? 'deleted' : 'changed'} ${rows} of ${child}`;
}

function cascadeOf(connection: Connection, columns: Columns): Cascade | null {
  const list = `SELECT json_group_object(key, n) AS n FROM (${childrenByParent(columns)} LIMIT ${PARENTS_MAX})`;
  const parents = String(firstValue(connection, list, []) ?? '{}');
  if (parents === '{}') return null;
  const affectedRows = count(connection, `SELECT sum(n) AS n FROM (${childrenByParent(columns)})`);
  return { columns, parents, affectedRows, childRows: countChildren(connection, columns) };
}

/** Whether a parent exists again with fewer children, and the transaction has not made up for them with others. */
function hasLostChildren(
  connection: Connection,
  { columns: [old], childRows, parents }: Cascade,
): boolean {
  // The child or its column may have been renamed since.
  const keys = keysTo(connection, old.parent);
  const likeness = ([key]: Columns) =>
    2 * Number(key.child === old.child) + Number(key.childColumn === old.childColumn);
  const [columns] = keys.sort((a, b) => likeness(b) - likeness(a));
  if (columns === undefined || countChildren(connection, columns) >= childRows) return false;
  const lacksChildren = `SELECT 1 AS n FROM (${childrenByParent(columns)} UNION ALL SELECT key, -value FROM json_each(?))
    WHERE key IN (SELECT ${parentKeyOf(columns)} FROM ${quoted(old.parent)} p) GROUP BY key HAVING sum(n) < 0`;
  // If the new table lacks the key's column, the query fails, and any of its rows may be an old parent.
  const lacking = firstValue(connection, `SELECT count(*) AS n FROM (${lacksChildren})`, [parents]);
  return Number(lacking ?? count(connection, `SELECT 1 AS n FROM ${quoted(old.parent)}`)) > 0;
}

function childrenByParent(columns: Columns): string {
  const [{ child, parent }] = columns;
  const matches = columns.map(
    one => `p.${quoted(one.parentColumn)} = c.${quoted(one.childColumn)}`,
  );
  return `SELECT ${parentKeyOf(columns)} AS key, count(*) AS n
    FROM ${quoted(child)} c JOIN ${quoted(parent)} p ON ${matches.join(' AND ')} GROUP BY 1`;
}

/** The same for a number and its text, because a rebuild may change the type. */
function parentKeyOf(columns: Columns): string {
  return columns.map(({ parentColumn }) => `hex(p.${quoted(parentColumn)})`).join(" || ' ' || ");
}

function countChildren(connection: Connection, [{ child, childColumn }]: Columns): number {
  return count(connection, `SELECT count(${quoted(childColumn)}) AS n FROM ${quoted(child)}`);
}

/** The new name of a table, in lower case; null unless the statement renames one. */
export function newNameIn(sql: string): string | null {
  const tokens = tokensOf(trimStart(sql), 8).filter(({ key }) => key !== ';');
  return /^ALTER .* RENAME TO \S+$/.test(outlineOf(tokens))
    ? folded(unquoted(tokens.at(-1)!))
    : null;
}
