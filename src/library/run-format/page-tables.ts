// The tables in which `kontiki run` keeps an application's data. They are a stored format (src/FORMATS.md). An
// export reads them too.
//
//     number            bytes
//     id * 2^28 + n     block n of the file with that id, from 1 on. A database's blocks are its pages
//     -1 - id           the entry of that file, folder or link (folder-entries.ts)

import { decodeEntry, type Entry } from './folder-entries.ts';

/** The column `format` of the pointer. A single file has the id 0 and no entry, because the pointer has its size. */
export const FORMATS = { file: 1, folder: 2 } as const;
/** From this cluster format on, a block of zeros in a folder has an empty row or none. A standby of 0.13 would keep its old bytes. */
export const HOLES_FORMAT = 14;
export const POINTER_TABLE = 'kontiki_run_pointer';
export const BLOCKS_MAX = 2 ** 28;

/**
 * The statements that create the pointer and the table of pages. A row counts only if its batch is at most that of the
 * pointer, and its block is within the file. Of the rows for one number, the one with the highest batch counts. A block
 * without a row, or with an empty one, has only zeros.
 */
export const PAGE_TABLES: readonly string[] = [
  `CREATE TABLE ${POINTER_TABLE} (format, cluster, epoch, batch, pageSize, pageCount, untidy)`,
  `INSERT INTO ${POINTER_TABLE} VALUES (${FORMATS.file}, 0, 0, 0, 0, 0, 0)`,
  'CREATE TABLE kontiki_run_pages (number INTEGER, batch INTEGER, bytes BLOB, PRIMARY KEY (number, batch))',
  'CREATE INDEX kontiki_run_batches ON kontiki_run_pages (batch, number)',
];

export interface FileSize {
  readonly pageSize: number;
  readonly pageCount: number;
}

/** The size in the pointer of a folder. */
export const FOLDER_SIZE: FileSize = { pageSize: 0, pageCount: 0 };

export interface Pointer extends FileSize {
  readonly format: number;
  /** The cluster and the election token of the last claim. Only that epoch may write. */
  readonly cluster: number;
  readonly epoch: number;
  /** The last whole batch; 0 while the cluster has no data. */
  readonly batch: number;
  /** The first batch that may have left rows which no longer count, or 0. */
  readonly untidy: number;
  /** The number of binary commands (page-command.ts). The column is added before the first. */
  readonly sequence?: number;
}

export type Page = readonly [number: number, bytes: Uint8Array];

export interface RowKey {
  readonly batch: number;
  readonly number: number;
}

export interface PageRow extends RowKey {
  readonly bytes: Uint8Array;
}

export interface EntryRow extends RowKey {
  readonly id: number;
  readonly entry: Entry | null;
}

/** The blocks of a file, of which the last may be shorter. */
export interface Blocks extends FileSize {
  readonly id: number;
}

export interface Queries {
  prepare(sql: string): { all(...parameters: number[]): unknown[] };
}

export const READ_POINTER = `SELECT * FROM ${POINTER_TABLE}`;
const READ_PAGES = `SELECT number, bytes FROM kontiki_run_pages
  WHERE number BETWEEN ? AND ? AND +batch <= ? ORDER BY number, batch`;
const READ_ROWS = `SELECT batch, number, bytes FROM kontiki_run_pages
  WHERE (batch, number) > (?, ?) AND batch <= ? AND +number BETWEEN ? AND ?
  ORDER BY batch, number LIMIT ?`;
const NEXT_NUMBER = `SELECT number FROM kontiki_run_pages
  WHERE number >= ? AND number < ? ORDER BY number LIMIT 1`;
const CHUNK_BYTES = 256 * 1024;
/** The most rows that one read returns. */
export const ROWS_MAX = { blocks: 64, entries: 1024 };
export const LAST_NUMBER = Number.MAX_SAFE_INTEGER;

/** Returns the pointer after checking its format. Throws if a newer release has written the tables. */
export function checkedPointer(pointer: Pointer): Pointer {
  if (pointer.format <= FORMATS.folder) return pointer;
  throw new Error(
    `the application's data is stored in format ${pointer.format}, but this release of Kontiki reads only formats up to ${FORMATS.folder}. Use the newer release.`,
  );
}

export function formatOf({ pageSize }: FileSize): number {
  return pageSize === FOLDER_SIZE.pageSize ? FORMATS.folder : FORMATS.file;
}

export function blockNumberOf(id: number, block: number): number {
  return id * BLOCKS_MAX + block;
}

/** The number of the row that stores the entry `id`. The function is its own inverse, so it also gives the id for a number. */
export function entryNumberOf(id: number): number {
  return -1 - id;
}

/** The number of pages that are read or sent at once. */
export function chunkPagesOf(pageSize: number): number {
  return CHUNK_BYTES / pageSize;
}

/** Returns whole blocks of the file as of `batch`, from the block `first` on, and at most one chunk. */
export function readChunk(db: Queries, batch: number, file: Blocks, first: number): Uint8Array {
  const { id, pageSize, pageCount } = file;
  const last = Math.min(pageCount, first + chunkPagesOf(pageSize) - 1);
  if (last < first) return new Uint8Array(0);
  const chunk = new Uint8Array((last - first + 1) * pageSize);
  const from = blockNumberOf(id, first);
  const rows = db.prepare(READ_PAGES).all(from, blockNumberOf(id, last), batch);
  for (const { number, bytes } of rows as PageRow[]) {
    if (bytes.length > pageSize) continue;
    const at = (number - from) * pageSize;
    chunk.fill(0, at + bytes.length, at + pageSize).set(bytes, at);
  }
  return chunk;
}

/** The first block of the file from `first` on that has any row, also one that does not count. Infinity if there is none. */
export function nextBlockWithRow(db: Queries, id: number, first: number): number {
  const range = [blockNumberOf(id, first), blockNumberOf(id, BLOCKS_MAX)];
  const [row] = db.prepare(NEXT_NUMBER).all(...range) as Pick<PageRow, 'number'>[];
  return row === undefined ? Number.POSITIVE_INFINITY : row.number % BLOCKS_MAX;
}

/** Returns some of the blocks that follow `key`, up to those of `batch`. */
export function readRows(db: Queries, batch: number, key: RowKey): PageRow[] {
  const limits = [batch, 1, LAST_NUMBER, ROWS_MAX.blocks];
  return db.prepare(READ_ROWS).all(key.batch, key.number, ...limits) as PageRow[];
}

/** Like readRows(), for the entries. A later one replaces an earlier one with its id. */
export function readEntries(db: Queries, batch: number, key: RowKey): EntryRow[] {
  const limits = [batch, -LAST_NUMBER, -1, ROWS_MAX.entries];
  const rows = db.prepare(READ_ROWS).all(key.batch, key.number, ...limits) as PageRow[];
  return rows.map(({ batch, number, bytes }) => ({
    batch,
    number,
    id: entryNumberOf(number),
    entry: decodeEntry(bytes),
  }));
}

/** Yields the whole file. */
export function* chunksOf(
  { pageSize, pageCount }: FileSize,
  read: (first: number) => Uint8Array,
): Generator<Uint8Array, void> {
  for (let first = 1; first <= pageCount; first += chunkPagesOf(pageSize)) yield read(first);
}

/** The stored blocks of a folder's files. */
export interface StoredBlocks {
  /** This is readChunk(). */
  blocks(file: Blocks, first: number): Uint8Array;
  /** This is nextBlockWithRow(). */
  nextStagedBlock(id: number, first: number): number;
}

/** Yields chunks that include all rows of the file, each with its offset. The rest of the file is zeros. */
export function* chunksWithRows(
  stored: StoredBlocks,
  file: Blocks,
): Generator<[at: number, bytes: Uint8Array], void> {
  for (let first = 1; first <= file.pageCount; first += chunkPagesOf(file.pageSize)) {
    first = stored.nextStagedBlock(file.id, first);
    if (first <= file.pageCount) yield [(first - 1) * file.pageSize, stored.blocks(file, first)];
  }
}
