// Makes the first state of a cluster from a SQLite file or a dump. The work is done on a temporary copy, off the event loop.

import { createReadStream, existsSync, statSync } from 'node:fs';
import { mkdtemp, open, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { messageOf } from '../../../core/base/errors.ts';
import { encodingOf } from '../../../core/base/text-encoding.ts';
import type { ImportContext } from '../../node/interfaces/import-source.ts';
import { resultCodeOf, sqlite } from '../native.ts';
import { RECORDS_TABLE } from '../sql/allowed-sql.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { kindOf } from '../sql/statements.ts';
import { quoted, trimStart } from '../sql/tokens.ts';
import { Background } from '../storage/background.ts';
import { CREATE_RECORDS, WITHOUT_RECORDS } from '../storage/storage.ts';
import { DumpStatements } from './dump-statements.ts';
import { checkSchema } from './imported-schema.ts';
import { type WalFile, walFileOf, watchWal } from './wal-watch.ts';

const MAGIC = 'SQLite format 3\0';
/** The byte of the header that is 2 in WAL mode. */
const MODE_AT = 18;
const SIDE_FILES = ['-wal', '-journal'];
/** READONLY and CANTOPEN: SQLite would have to write beside the file, in order to recover from a crash. */
const NEEDS_RECOVERY = [8, 14];
const PIECE_BYTES = 1024 * 1024;
const PAGES_PER_STEP = 4096;
const LOCK_WAIT_MS = 5000;
const PROGRESS_MS = 5000;

/** A virtual table keeps its rows in shadow tables, which are not counted. */
const TABLES = `SELECT json_group_array(name) AS names FROM pragma_table_list
  WHERE schema = 'main' AND type = 'table' AND name NOT GLOB 'sqlite_*' AND name != '${RECORDS_TABLE}'`;

interface Work extends ImportContext {
  readonly source: string;
  readonly copy: string;
  readonly background: Background;
  /** Also throws when the import is no longer needed. */
  progress(share: number): void;
}

/**
 * Yields the bytes of a database to import, from a temporary copy.
 * @param temporary The path for the copy; null for one in the system's folder.
 */
export async function* importedBytes(
  source: string,
  temporary: string | null,
  { signal, log }: ImportContext,
): AsyncGenerator<Uint8Array, void> {
  const folder = temporary === null ? await mkdtemp(join(tmpdir(), 'kontiki-import-')) : null;
  const copy = temporary ?? join(folder!, 'copy');
  const background = new Background();
  let loggedAt = performance.now();
  const progress = (share: number) => {
    signal.throwIfAborted();
    if (performance.now() - loggedAt < PROGRESS_MS) return;
    loggedAt = performance.now();
    log('info', `importing ${source}: ${Math.floor(100 * share)} % read`);
  };
  try {
    await writeFile(copy, '', { mode: 0o600 });
    const wal = await convert({ source, copy, background, signal, log, progress });
    log(
      'info',
      `importing ${source}: read ${await rowsText(copy, background)}, ${originText(wal)}`,
    );
    await background.close();
    yield* createReadStream(copy, { highWaterMark: PIECE_BYTES });
    if (wal !== null) void watchWal(wal, { signal, log });
  } finally {
    await background.close();
    for (const end of [...SIDE_FILES, '-shm']) await rm(copy + end, { force: true });
    await rm(folder ?? copy, { recursive: true, force: true });
  }
}

async function rowsText(copy: string, background: Background): Promise<string> {
  const { names } = (await background.run(copy, [[TABLES]]))!;
  const tables = JSON.parse(String(names)) as string[];
  let rows = 0;
  for (const table of tables) {
    // An index may need a collation that only the old program has.
    const count = `SELECT count(*) AS n FROM ${quoted(table)} NOT INDEXED`;
    rows += Number((await background.run(copy, [[count]]))!['n']);
  }
  return `${rows} rows in ${tables.length} tables`;
}

function originText(wal: WalFile | null): string {
  if (wal === null) return 'from a dump';
  return wal.version === null ? 'without a -wal file' : 'with its -wal file';
}

/** Resolves to the `-wal` file as it was before the copy; null for a dump. */
async function convert(work: Work): Promise<WalFile | null> {
  const { source, copy, background, log } = work;
  const { head, size } = await headOf(source);
  if (size === 0) throw new Error('the file is empty');
  const isDatabase = head.toString('latin1').startsWith(MAGIC);
  const wal = isDatabase ? await walFileOf(await realpath(source)) : null;
  if (isDatabase) await copyDatabase(work, head[MODE_AT] === 2);
  else await loadDump(work, encodingOf(head), size);
  log('info', `importing ${source}: checking the database`);
  await background.run(copy, [...WITHOUT_RECORDS, [CREATE_RECORDS]]);
  const warnings = checkSchema(copy);
  const [verdict] = Object.values((await background.run(copy, [['PRAGMA quick_check(1)']]))!);
  if (verdict !== 'ok')
    throw new Error(`the database is damaged: ${String(verdict).replaceAll('\n', ' ')}`);
  for (const text of warnings)
    log('warn', `importing ${source}: ${text}. All rows are imported. Replace or drop it.`);
  const orphan = await background
    .run(copy, [['PRAGMA foreign_key_check']])
    .then(
      row => row && `rows of ${row['table']} refer to missing rows of ${row['parent']}`,
      messageOf,
    );
  if (orphan)
    log(
      'warn',
      `importing ${source}: ${orphan}. All rows are imported, but foreign keys are enforced from now on.`,
    );
  return wal;
}

async function headOf(path: string): Promise<{ head: Buffer; size: number }> {
  const file = await open(path, 'r');
  try {
    const { buffer } = await file.read(Buffer.alloc(MODE_AT + 1));
    return { head: buffer, size: (await file.stat()).size };
  } finally {
    await file.close();
  }
}

async function copyDatabase(work: Work, isWal: boolean): Promise<void> {
  // SQLite keeps its side files beside the target of a link.
  const path = await realpath(work.source);
  const sideFiles = SIDE_FILES.filter(end => existsSync(path + end));
  // A reader would create the missing file, and leave it there.
  if (sideFiles.includes('-wal') && !existsSync(`${path}-shm`))
    return copyFiles(path, ['', ...sideFiles], work);
  const url = pathToFileURL(path);
  // Even a reader would create the files of the WAL. Without them, no program has the database open.
  if (isWal && sideFiles.length === 0) url.search = 'immutable=1';
  try {
    await copyPages(url, work);
  } catch (error) {
    if (sideFiles.length === 0 || !NEEDS_RECOVERY.includes(resultCodeOf(error) ?? 0)) throw error;
    await copyFiles(path, ['', ...sideFiles], work);
  }
}

/** The source must stay as it is, so SQLite recovers the copy when it opens that. */
async function copyFiles(path: string, ends: readonly string[], work: Work): Promise<void> {
  const changedAt = () => ends.map(end => statSync(path + end, { bigint: true }).mtimeNs).join();
  const before = changedAt();
  for (const end of ends) {
    const bytes = createReadStream(path + end, { highWaterMark: PIECE_BYTES });
    await writeFile(work.copy + end, bytes, { mode: 0o600 });
    work.signal.throwIfAborted();
  }
  if (changedAt() !== before) throw new Error('a program is writing to the file. Stop it first');
}

async function copyPages(url: URL, { copy, progress }: Work): Promise<void> {
  const db = new (sqlite().DatabaseSync)(url, { readOnly: true, timeout: LOCK_WAIT_MS });
  try {
    // The transaction keeps one state visible while another program writes.
    db.exec('BEGIN; PRAGMA page_count');
    await sqlite().backup(db, copy, {
      rate: PAGES_PER_STEP,
      progress: ({ totalPages, remainingPages }) => progress(1 - remainingPages / totalPages),
    });
  } finally {
    db.close();
  }
}

async function loadDump(work: Work, encoding: string, size: number): Promise<void> {
  const { source, copy, background, progress } = work;
  const decoder = new TextDecoder(encoding, { fatal: true });
  const dump = new DumpStatements();
  const run = async (statements: readonly string[]) => {
    const batch = dump.batchOf(statements);
    await background.load(copy, batch).catch(error => {
      const sql = batch[error.position];
      throw sql === undefined ? error : new Error(`${messageOf(error)}, in ${excerptOf(sql)}`);
    });
  };
  const decode = (piece?: Uint8Array) => {
    try {
      return decoder.decode(piece, { stream: piece !== undefined });
    } catch {
      throw new Error(
        'the file is neither a SQLite database nor SQL in UTF-8 or UTF-16. Unpack it, or import the database file',
      );
    }
  };
  let rest = '';
  let bytes = 0;
  let splitAt = 0;
  for await (const piece of createReadStream(source, { highWaterMark: PIECE_BYTES })) {
    bytes += piece.length;
    progress(bytes / size);
    rest += decode(piece);
    // A very long statement is not scanned again for each piece.
    if (rest.length < splitAt) continue;
    const split = dump.split(rest);
    rest = split.rest;
    splitAt = 2 * split.rest.length;
    await run(split.statements);
  }
  const last = dump.split(`${rest}${decode()}\n;`);
  const isCut = trimStart(last.rest) !== '';
  const endsDump = last.statements.some(sql => kindOf(sql) === 'boundary');
  if (isCut || (dump.isOpen && !endsDump)) throw cutShortError();
  await run(last.statements);
  if (dump.isOpen) throw cutShortError();
  if (!dump.hasStatements) throw new Error('the file has no SQL statement');
}

function cutShortError(): Error {
  return new Error('the dump is cut short: it ends within a statement, or before its COMMIT');
}
