// The tables in which `kontiki run` keeps the pages of an application's file. They are a stored format
// (docs/internals/formats.md). An export reads them too.

/** The column `format` of the pointer. */
export const PAGE_FORMAT = 1;
export const POINTER_TABLE = 'kontiki_run_pointer';

/**
 * A row counts only if its batch is at most that of the pointer, and its number at most the page count. Of the rows for
 * one page, the one with the highest batch counts. A page without a row has only zeros.
 */
export const PAGE_TABLES: readonly string[] = [
  `CREATE TABLE ${POINTER_TABLE} (format, cluster, epoch, batch, pageSize, pageCount, untidy)`,
  `INSERT INTO ${POINTER_TABLE} VALUES (${PAGE_FORMAT}, 0, 0, 0, 0, 0, 0)`,
  'CREATE TABLE kontiki_run_pages (number INTEGER, batch INTEGER, bytes BLOB, PRIMARY KEY (number, batch))',
  'CREATE INDEX kontiki_run_batches ON kontiki_run_pages (batch, number)',
];

export interface FileSize {
  readonly pageSize: number;
  readonly pageCount: number;
}

export interface Pointer extends FileSize {
  readonly format: number;
  /** The cluster and the election token of the last claim. Only that epoch may write. */
  readonly cluster: number;
  readonly epoch: number;
  /** The last whole batch; 0 while the cluster has no file. */
  readonly batch: number;
  /** The batch that may have left rows which no longer count, or 0. */
  readonly untidy: number;
}

export type Page = readonly [number: number, bytes: Uint8Array];

export interface RowKey {
  readonly batch: number;
  readonly number: number;
}

export interface PageRow extends RowKey {
  readonly bytes: Uint8Array;
}

interface Queries {
  prepare(sql: string): { all(...parameters: number[]): unknown[] };
}

export const READ_POINTER = `SELECT * FROM ${POINTER_TABLE}`;
const READ_PAGES = `SELECT number, bytes FROM kontiki_run_pages
  WHERE number BETWEEN ? AND ? AND +batch <= ? ORDER BY number, batch`;
const READ_ROWS = `SELECT batch, number, bytes FROM kontiki_run_pages
  WHERE (batch, number) > (?, ?) AND batch <= ? AND +number <= ? AND length(bytes) = ?
  ORDER BY batch, number LIMIT ?`;
const CHUNK_BYTES = 256 * 1024;

/** Throws if a newer release has written the tables. */
export function checkedPointer(pointer: Pointer): Pointer {
  if (pointer.format <= PAGE_FORMAT) return pointer;
  throw new Error(
    `the application's file is stored in format ${pointer.format}, but this release of Kontiki reads only format ${PAGE_FORMAT}. Use the newer release.`,
  );
}

/** The number of pages that are read or sent at once. */
export function chunkPagesOf(pageSize: number): number {
  return CHUNK_BYTES / pageSize;
}

/** Returns the bytes of the file from the page `first` on, at most one chunk. */
export function readChunk(db: Queries, pointer: Pointer, first: number): Uint8Array {
  const { batch, pageSize, pageCount } = pointer;
  const last = Math.min(pageCount, first + chunkPagesOf(pageSize) - 1);
  if (last < first) return new Uint8Array(0);
  const chunk = new Uint8Array((last - first + 1) * pageSize);
  const rows = db.prepare(READ_PAGES).all(first, last, batch);
  for (const { number, bytes } of rows as { number: number; bytes: Uint8Array }[])
    if (bytes.length === pageSize) chunk.set(bytes, (number - first) * pageSize);
  return chunk;
}

/** Returns the rows of whole batches that follow `key`, at most one chunk of them. */
export function readRows(db: Queries, pointer: Pointer, key: RowKey): PageRow[] {
  const { batch, pageSize, pageCount } = pointer;
  const limits = [batch, pageCount, pageSize, chunkPagesOf(pageSize)];
  return db.prepare(READ_ROWS).all(key.batch, key.number, ...limits) as PageRow[];
}

/** Yields the whole file. */
export function* chunksOf(
  { pageSize, pageCount }: FileSize,
  read: (first: number) => Uint8Array,
): Generator<Uint8Array, void> {
  for (let first = 1; first <= pageCount; first += chunkPagesOf(pageSize)) yield read(first);
}
