// The tables of a database and the records of its header. Their names have no checksum, and LMDB creates a table that
// it does not find, so a damaged name would look like an empty table.

import { BackendError, TABLE_COUNT } from '../backend/backend.ts';
import { damaged } from './checksum.ts';
import { newerDatabase } from './failures.ts';
import type { PlainTable, Root } from './host.ts';
import { isPosition, POSITION_KEY, VOID_KEY } from './layer-writer.ts';

const FORMAT_VERSION = 2;
export const FORMAT_KEY = new TextEncoder().encode('format');
const HEADER_KEYS = [FORMAT_KEY, POSITION_KEY, VOID_KEY].map(textOf);
/** It is created before all others. */
const HEADER_TABLE = 'header';
export const JOURNAL_TABLE = 'undo';
export const DATA_TABLES = Array.from({ length: TABLE_COUNT }, (_, table) => `table-${table}`);
/** LMDB ends a table's name with a zero byte. */
const stored = (name: string) => `${name}\0`;
/** The first release leaves its `journal` in a new file if it is killed before it has written the format. */
const STORED_TABLES = [HEADER_TABLE, JOURNAL_TABLE, 'journal', ...DATA_TABLES].map(stored);

/** Thrown for a database in the first release's format, which has to be converted. */
export class OlderFormat extends BackendError {
  readonly path: string;

  constructor(path: string) {
    super(`the database in ${path} has an older format`);
    this.path = path;
  }
}

/** Opens or creates the header table. Throws for a file that is damaged or of another format. */
export function openHeader(root: Root, path: string): PlainTable {
  const tables = Array.from(root.tableNames(), textOf);
  if (tables.length > 0 && !tables.includes(stored(HEADER_TABLE))) throw invalidHeader();
  const header = root.openPlainTable(HEADER_TABLE);
  const keys = Array.from(header.getKeys(), textOf);
  const areTablesKnown = areAmong(tables, STORED_TABLES);
  if (keys.length === 0 && areTablesKnown) {
    // Before any asynchronous write has begun, a synchronous one is safe.
    root.transactionSync(() => header.put(FORMAT_KEY, Uint8Array.of(FORMAT_VERSION)));
    return header;
  }
  const [version = 0, ...release] = header.get(FORMAT_KEY) ?? [];
  if (version > FORMAT_VERSION)
    throw newerDatabase(path, { found: version, known: FORMAT_VERSION }, release);
  if (version === 1) throw new OlderFormat(path);
  const position = header.get(POSITION_KEY);
  const isValid =
    version === FORMAT_VERSION &&
    areTablesKnown &&
    areAmong(keys, HEADER_KEYS) &&
    (position === undefined || isPosition(position));
  if (!isValid) throw invalidHeader();
  return header;
}

function areAmong(names: readonly string[], known: readonly string[]): boolean {
  return known.filter(name => names.includes(name)).length === names.length;
}

function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

function invalidHeader(): BackendError {
  return damaged('its header or the name of a table is invalid');
}
