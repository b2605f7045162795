// Writes the database in a backup as a plain SQLite file.

import { randomUUID } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { invalid, wrongValue } from '../../core/base/check-options.ts';
import { type BackupBytes, BackupReader } from '../node/backups/format.ts';
import { partsOf } from '../node/durable/durable-machine.ts';
import { DURABLE_STATE, readImage, takeNames } from '../node/machine/machine-image.ts';
import { Background } from './background.ts';
import { syncDirectory, writeSynced } from './file-storage.ts';
import { sqlite } from './native.ts';
import { WITHOUT_RECORDS } from './storage.ts';

/**
 * Writes the tables of a sqliteDatabase() or sqliteMachine() to a new file that any SQLite opens. It has no jobs, maps,
 * idempotency keys or fencing tokens, and so does not replace a backup.
 *
 * @param backup What node.backup() resolves to, or the path or bytes of a stored backup.
 */
export async function exportDatabase(
  backup: BackupBytes | string | URL,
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
  const background = new Background();
  try {
    await writeSynced(partial, databaseIn(backup));
    await background.run(partial, WITHOUT_RECORDS);
    checkIsNew();
    await rename(partial, target);
    syncDirectory(dirname(target));
  } finally {
    await background.close();
    await rm(partial, { force: true });
  }
}

async function* databaseIn(backup: BackupBytes | string | URL): AsyncGenerator<Uint8Array, void> {
  const isPath = typeof backup === 'string' || backup instanceof URL;
  if (!isPath && ![Symbol.asyncIterator, Symbol.iterator].some(method => method in Object(backup)))
    throw wrongValue(
      'backup',
      backup,
      'the result of `await node.backup()`, or the path of a backup',
    );
  const reader = new BackupReader(isPath ? createReadStream(backup) : backup);
  try {
    await reader.header();
    const frames = readImage(reader.image());
    const { names, frame } = await takeNames(frames);
    if (!names.has(DURABLE_STATE))
      throw invalid('the backup has no database: its state machine was in memory.');
    yield* partsOf(frame, frames);
  } finally {
    await reader.close();
  }
}

export function pathOf(name: string, value: string | URL): string {
  if (value instanceof URL) return fileURLToPath(value);
  if (typeof value === 'string' && value !== '') return value;
  throw wrongValue(name, value, 'the path of a file');
}
