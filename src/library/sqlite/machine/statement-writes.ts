// Asks SQLite's authorizer which tables a statement writes, also through triggers.

import type { Connection } from '../engine/connection.ts';
import { sqlite } from '../native.ts';
import { keywordsIn } from '../sql/tokens.ts';
import { REPLACES } from './key-actions.ts';
import { folded } from './parent-keys.ts';
import { type Selection, selectionOf } from './selection.ts';

const TRIGGER = `SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND name = ?`;

export interface Writes {
  readonly inserted: readonly string[];
  readonly updated: readonly string[];
  readonly deleted: readonly string[];
  /** The table that it creates, drops or alters. */
  readonly defined: string | null;
  readonly selection: Selection | null;
  readonly mayReplace: boolean;
  /** Whether it is meant to run with foreign keys. */
  readonly hasKeys?: boolean;
  /** Whether it may update one of these columns. */
  updates(table: string, columns: readonly string[]): boolean;
}

export function writesOf(connection: Connection, sql: string): Writes {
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
  const updates = actions.filter(([code]) => code === constants['SQLITE_UPDATE']);
  return {
    inserted: tablesOf('INSERT'),
    updated: tablesOf('UPDATE'),
    deleted: tablesOf('DELETE'),
    defined,
    selection: selectionOf(connection, sql, actions),
    updates: (table, columns) =>
      updates.some(
        ([, name, column]) =>
          folded(name!) === table && [...columns, 'rowid'].includes(folded(column!)),
      ),
    mayReplace: [sql, ...bodies].some(hasReplace),
  };
}

export function hasReplace(sql: string): boolean {
  return /REPLACE/i.test(sql) && REPLACES.test(keywordsIn(sql));
}
