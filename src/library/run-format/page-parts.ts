// The effect of one part of a batch of `kontiki run` on its tables. A drafted transaction and the binary command
// (page-command.ts) both run it. The log does not record these statements for the command, so their effect must never change.

import { type Page, POINTER_TABLE, type Pointer } from './page-tables.ts';

type SqlValue = null | number | bigint | string | Uint8Array;
type Row = Record<string, SqlValue>;

export interface Statements {
  /** Returns the number of changed rows. */
  run(sql: string, ...values: SqlValue[]): number;
  all<R = Row>(sql: string, ...values: SqlValue[]): R[];
}

export interface StoredPart {
  readonly batch: number;
  readonly pages: readonly Page[];
  /** The pages are added beside the rows that count. Only a batch of one part overwrites those. */
  readonly isStaged: boolean;
  /** In the last part, the pointer's new columns. */
  readonly end: Pick<Pointer, 'format' | 'pageSize' | 'pageCount' | 'untidy'> | null;
}

const PAGES = 'kontiki_run_pages';
const NEWEST = `FROM ${PAGES} WHERE number = ? ORDER BY batch DESC LIMIT 1`;
const READ_NEWEST = `SELECT bytes ${NEWEST}`;
const OVERWRITE = `UPDATE ${PAGES} SET bytes = ?, batch = ? WHERE rowid = (SELECT rowid ${NEWEST})`;
const ADD = `REPLACE INTO ${PAGES} VALUES (?, ?, ?)`;
const DELETE_OLDER = `DELETE FROM ${PAGES} WHERE number = ? AND batch < ?`;
const MOVE = `UPDATE ${POINTER_TABLE} SET format = ?, batch = ?, pageSize = ?, pageCount = ?, untidy = ?`;

export function writePart(sql: Statements, { batch, pages, isStaged, end }: StoredPart): void {
  const wasUntidy = end !== null && end.untidy !== 0 && end.untidy !== batch;
  for (const [number, bytes] of pages) {
    if (isStaged || sql.run(OVERWRITE, bytes, batch, number) === 0)
      sql.run(ADD, number, batch, bytes);
    // The tidy() of 0.12 finds the replaced rows by the batch that this one has just left.
    else if (wasUntidy) sql.run(DELETE_OLDER, number, batch);
  }
  if (end !== null) sql.run(MOVE, end.format, batch, end.pageSize, end.pageCount, end.untidy);
}

/** The bytes of the row that writePart() would overwrite. */
export function newestBytesOf(sql: Statements, number: number): Uint8Array | undefined {
  return sql.all<{ bytes: Uint8Array }>(READ_NEWEST, number)[0]?.bytes;
}
