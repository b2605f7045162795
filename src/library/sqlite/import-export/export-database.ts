// Writes the database in a backup as a plain SQLite file.

import { randomUUID } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { invalid, wrongValue } from '../../../core/base/check-options.ts';
import { renameDurably, writeSynced } from '../../../core/base/durable-files.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { type BackupBytes, BackupReader } from '../../node/backups/format.ts';
import { partsOf } from '../../node/durable/durable-machine.ts';
import { DURABLE_STATE, readImage, takeNames } from '../../node/formats/machine-image.ts';
import type { Entry } from '../../run-format/folder-entries.ts';
import {
  type Blocks,
  checkedPointer,
  chunksOf,
  FORMATS,
  nextBlockWithRow,
  POINTER_TABLE,
  type Pointer,
  READ_POINTER,
  readChunk,
  readEntries,
} from '../../run-format/page-tables.ts';
import { isLocalError } from '../engine/failures.ts';
import { sqlite } from '../native.ts';
import { quoted } from '../sql/tokens.ts';
import { Background } from '../storage/background.ts';
import { WITHOUT_RECORDS } from '../storage/storage.ts';
import { type BackupPoint, imageAt } from './backup-point.ts';
import { writeFolder } from './export-folder.ts';
import { pathOf } from './path-of.ts';

const FULL_TEXT_TABLES = `SELECT json_group_array(name) AS names FROM sqlite_schema
  WHERE type = 'table' AND rootpage = 0 AND sql LIKE '%USING%fts%'`;
const HAS_PAGES = `SELECT 1 FROM sqlite_schema WHERE name = '${POINTER_TABLE}'`;

/**
 * Writes the tables of a sqliteDatabase() or sqliteMachine() to a new file that any SQLite opens. It has no jobs, maps,
 * idempotency keys or fencing tokens, and so does not replace a backup. For a backup of `kontiki run`, it writes the
 * application's own file or folder.
 *
 * @param backup What node.backup() resolves to, or the path or bytes of a stored backup, or a point of a
 * continuous backup as `{ store, at }`.
 */
export async function exportDatabase(
  backup: BackupBytes | string | URL | BackupPoint,
  file: string | URL,
): Promise<void> {
  sqlite();
  const target = pathOf('file', file);
  const checkIsNew = () => {
    // SQLite would apply an old WAL or journal to the new file.
    const found = ['', '-wal', '-journal'].find(end => existsSync(target + end));
    if (found !== undefined)
      throw invalid(`${target}${found} exists already. Remove it, or choose another name.`);
  };
  checkIsNew();
  const partial = `${target}.${randomUUID()}.partial`;
  const compact = `${partial}-compact`;
  const background = new Background();
  try {
    const image = isPoint(backup) ? imageAt(backup, `${partial}-replay`) : imageIn(backup);
    await writeSynced(systemHost, partial, { content: databaseIn(image) });
    await background.run(partial, WITHOUT_RECORDS);
    if (await background.run(partial, [[HAS_PAGES]])) await writeData(partial, compact);
    else await writeCompact(background, partial, compact);
    checkIsNew();
    renameDurably(systemHost, compact, target);
  } finally {
    await background.close();
    for (const path of [partial, compact]) await rm(path, { force: true, recursive: true });
  }
}

/** Writes the application's data as of its last whole batch. */
async function writeData(source: string, target: string): Promise<void> {
  const db = new (sqlite().DatabaseSync)(source, { readOnly: true });
  try {
    const pointer = checkedPointer(db.prepare(READ_POINTER).get() as unknown as Pointer);
    if (pointer.batch === 0) throw invalid('the application had no data at that point yet.');
    const read = (file: Blocks, first: number) => readChunk(db, pointer.batch, file, first);
    if (pointer.format === FORMATS.file) {
      const chunks = chunksOf(pointer, first => read({ ...pointer, id: 0 }, first));
      return await writeSynced(systemHost, target, { content: chunks });
    }
    const entries = new Map<number, Entry | null>();
    let rows = readEntries(db, pointer.batch, { batch: 0, number: 0 });
    for (; rows.length > 0; rows = readEntries(db, pointer.batch, rows.at(-1)!))
      for (const { id, entry } of rows) entries.set(id, entry);
    const nextStagedBlock = (id: number, first: number) => nextBlockWithRow(db, id, first);
    await writeFolder(target, entries, { blocks: read, nextStagedBlock });
  } finally {
    db.close();
  }
}

/** Leaves out deleted rows, which stay in free pages and in full-text indexes. Unlike VACUUM, it keeps all row ids. */
async function writeCompact(background: Background, source: string, target: string): Promise<void> {
  const { names } = (await background.run(source, [[FULL_TEXT_TABLES]]))!;
  for (const table of (JSON.parse(String(names)) as string[]).map(quoted)) {
    const optimize = `INSERT INTO ${table} (${table}) VALUES ('optimize')`;
    // A table that this SQLite can't use must not prevent the export of the others.
    await background.run(source, [[optimize]]).catch(error => {
      if (isLocalError(error)) throw error;
    });
  }
  const file = await open(target, 'wx', 0o600);
  try {
    await background.run(source, [['VACUUM INTO ?', target]]);
    await file.datasync();
  } finally {
    await file.close();
  }
}

function isPoint(backup: unknown): backup is BackupPoint {
  return !isIterable(backup) && 'store' in Object(backup);
}

function isIterable(value: unknown): boolean {
  return [Symbol.asyncIterator, Symbol.iterator].some(method => method in Object(value));
}

async function* imageIn(backup: BackupBytes | string | URL): AsyncGenerator<Uint8Array, void> {
  const isPath = typeof backup === 'string' || backup instanceof URL;
  if (!isPath && !isIterable(backup))
    throw wrongValue(
      'backup',
      backup,
      'the result of `await node.backup()`, or the path of a backup',
    );
  const reader = new BackupReader(isPath ? createReadStream(backup) : backup);
  await reader.header();
  yield* reader.image();
}

async function* databaseIn(image: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const frames = readImage(image);
  try {
    const { names, frame } = await takeNames(frames);
    if (!names.has(DURABLE_STATE))
      throw invalid('the backup has no database: its state machine was in memory.');
    yield* partsOf(frame, frames);
  } finally {
    await frames.return(undefined);
  }
}
