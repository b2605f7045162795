// The tables of `kontiki run` in a plain database in memory, ready for binary commands.

import { DatabaseSync } from 'node:sqlite';
import { ADD_SEQUENCE } from '../../src/library/run-format/page-command.ts';
import type { Statements } from '../../src/library/run-format/page-parts.ts';
import { PAGE_TABLES, READ_POINTER } from '../../src/library/run-format/page-tables.ts';

const ROWS = `SELECT CAST(number AS TEXT), batch, iif(typeof(bytes) = 'blob', hex(bytes), NULL)
  FROM kontiki_run_pages ORDER BY rowid`;

export function pageTables() {
  const db = new DatabaseSync(':memory:');
  for (const text of [...PAGE_TABLES, ADD_SEQUENCE]) db.exec(text);
  const sql: Statements = {
    run: (text, ...values) => Number(db.prepare(text).run(...(values as never[])).changes),
    all: (text, ...values) => db.prepare(text).all(...(values as never[])) as never[],
  };
  return {
    ...sql,
    rows: () => db.prepare(ROWS).all().map(Object.values),
    pointer: () => ({ ...db.prepare(READ_POINTER).get() }),
    [Symbol.dispose]: () => db.close(),
  };
}
