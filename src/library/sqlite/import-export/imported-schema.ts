// Checks the schema of an imported database, which another SQLite has accepted under other rules.

import { messageOf } from '../../../core/base/errors.ts';
import { Connection } from '../engine/connection.ts';
import { sqlite } from '../native.ts';
import { deniedClauseIn, deniedDefinition, RECORDS_TABLE } from '../sql/allowed-sql.ts';
import { quoted, withoutComments } from '../sql/tokens.ts';

/** In a default or a trigger, it would fail the table's writes. */
const ZONE_MODIFIER =
  /\b(date|time|datetime|julianday|unixepoch|strftime)\s*\(([^()]|\([^()]*\))*,\s*'(localtime|utc)'/i;
const ZONES_DIFFER =
  "the modifiers 'localtime' and 'utc' in a write: time zones differ between nodes";
const DEFINITIONS = `SELECT type, name, tbl_name AS target, sql FROM sqlite_schema
  WHERE sql IS NOT NULL AND name NOT GLOB 'sqlite_*' AND name <> '${RECORDS_TABLE}'`;
const IS_ORDINARY = `SELECT 1 FROM pragma_table_list(?) WHERE type = 'table'`;
/** Each trigger is tried without the others, so a view may lack the one that makes it writable. */
const IS_A_VIEW = /because it is a view/;

type Definition = Record<'type' | 'name' | 'target' | 'sql', string>;

/** Throws for an object that would make nodes differ. Returns a warning for each whose statements will fail. */
export function checkSchema(copy: string): string[] {
  const db = new Connection(new (sqlite().DatabaseSync)(copy), true);
  try {
    const definitions = db.own(DEFINITIONS).all() as Definition[];
    for (const definition of definitions) checkAllowed(definition);
    // Closing the connection rolls this transaction back.
    db.native.exec('BEGIN');
    return warningsOf(db, definitions);
  } finally {
    db.close();
  }
}

/** A statement could use these without naming them. */
function checkAllowed({ type, name, sql }: Definition): void {
  const zone = type !== 'view' && ZONE_MODIFIER.test(withoutComments(sql)) ? ZONES_DIFFER : null;
  const denial = deniedClauseIn(sql, true) ?? deniedDefinition(sql) ?? zone;
  if (denial !== null)
    throw new Error(
      `change the ${type} ${name} in a copy of the file, because a replicated database can't use ${denial}`,
    );
}

/** SQLite's errors do not name a trigger, so the tables are tried without any, and then with one at a time. */
function warningsOf(db: Connection, definitions: readonly Definition[]): string[] {
  const drop = (name: string) => db.native.exec(`DROP TRIGGER IF EXISTS ${quoted(name)}`);
  for (const { type, name } of definitions) if (type === 'trigger') drop(name);
  return definitions.flatMap(({ type, name, target, sql }) => {
    if (type === 'index') return [];
    const isTrigger = type === 'trigger';
    let errors = errorsOf(db, target, isTrigger || db.own(IS_ORDINARY).get(name) !== undefined);
    if (isTrigger) {
      const without = errors;
      errors = [...errorOf(() => db.native.prepare(sql).run()), ...errorsOf(db, target, true)];
      errors = errors.filter(text => !without.includes(text) && !IS_A_VIEW.test(text));
      drop(name);
    }
    if (errors.length === 0) return [];
    return `statements that use the ${type} ${name} will fail (${errors[0]})`;
  });
}

/** Compiles each kind of statement on a table or a view. */
function errorsOf(db: Connection, name: string, isWritten: boolean): string[] {
  const table = quoted(name);
  const compile = (sql: string) => errorOf(() => db.checkScript(sql));
  const ofRead = compile(`SELECT * FROM ${table}`);
  if (ofRead.length > 0 || !isWritten) return ofRead;
  const columns = db.own('SELECT name FROM pragma_table_info(?)').all(name);
  const changes = columns.map(column => `${quoted(String(column['name']))} = ?`);
  return [
    `INSERT INTO ${table} DEFAULT VALUES`,
    `UPDATE ${table} SET ${changes}`,
    `DELETE FROM ${table}`,
  ].flatMap(compile);
}

function errorOf(run: () => unknown): string[] {
  try {
    run();
    return [];
  } catch (error) {
    return [messageOf(error)];
  }
}
