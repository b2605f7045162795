// Deletes the rows that no longer count, in steps: those that a staged batch has replaced, and blocks beyond a file's end.

import { blockCountOf, decodeEntry } from '../../run-format/folder-entries.ts';
import type { Statements } from '../../run-format/page-parts.ts';
import {
  BLOCKS_MAX,
  blockNumberOf,
  entryNumberOf,
  FORMATS,
  LAST_NUMBER,
  POINTER_TABLE,
  type Pointer,
  type RowKey,
} from '../../run-format/page-tables.ts';

export const PAGES = 'kontiki_run_pages';
/** The bytes of blocks that one transaction deletes. */
const DELETE_BYTES = 4 * 1024 * 1024;
const USUAL_BLOCK_BYTES = 16_384;

export const deleting = (condition: string): string =>
  `DELETE FROM ${PAGES} WHERE rowid IN (SELECT rowid FROM ${PAGES} WHERE ${condition} LIMIT ?)`;
const NEXT_ROWS = `SELECT batch, number, iif(number < 0, bytes, NULL) AS entry FROM ${PAGES}
  WHERE (batch, number) > (?, ?) AND batch <= ? ORDER BY batch, number LIMIT ?`;
const DELETE_REPLACED = `DELETE FROM ${PAGES} WHERE rowid IN
  (SELECT old.rowid FROM ${PAGES} AS new CROSS JOIN ${PAGES} AS old
    ON old.number = new.number AND +old.batch < new.batch
    WHERE (new.batch, new.number) > (?, ?) AND (new.batch, new.number) <= (?, ?))`;
const HAS_RANGE = `SELECT 1 FROM ${PAGES} WHERE number > ? AND number < ? LIMIT 1`;
const DELETE_RANGE = deleting('number > ? AND number < ?');

export function deleteRowsOf({ pageSize }: Pointer): number {
  return DELETE_BYTES / (pageSize || USUAL_BLOCK_BYTES);
}

/**
 * Deletes some of the rows that no longer count. Goes through the rows from the first untidy batch on. Returns the key from
 * which to go on, or null once the pointer is tidy. No batch may be staged meanwhile.
 */
export function tidyStep(sql: Statements, pointer: Pointer, after: RowKey | null): RowKey | null {
  if (pointer.untidy === 0) return null;
  const from = after ?? { batch: pointer.untidy, number: -LAST_NUMBER };
  const limit = deleteRowsOf(pointer);
  let budget = limit;
  const endsAt = (id: number, blocks: number): boolean => {
    const range = [blockNumberOf(id, blocks), blockNumberOf(id, BLOCKS_MAX)];
    if (sql.all(HAS_RANGE, ...range).length > 0) budget -= sql.run(DELETE_RANGE, ...range, budget);
    return budget > 0;
  };
  type Found = RowKey & { readonly entry: Uint8Array | null };
  const rows = sql.all<Found>(NEXT_ROWS, from.batch, from.number, pointer.batch, limit);
  let to = from;
  for (const { batch, number, entry } of rows) {
    if (entry !== null && !endsAt(entryNumberOf(number), blockCountOf(decodeEntry(entry)))) break;
    to = { batch, number };
  }
  if (to !== from) sql.run(DELETE_REPLACED, from.batch, from.number, to.batch, to.number);
  if (rows.length === limit || budget === 0) return to;
  if (pointer.format === FORMATS.file && !endsAt(0, pointer.pageCount)) return to;
  sql.run(`UPDATE ${POINTER_TABLE} SET untidy = 0`);
  return null;
}
