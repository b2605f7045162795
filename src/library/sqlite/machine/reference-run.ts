// Runs a transaction on a copy of the database, where it can commit and so switch foreign keys as its author has meant.
// The transaction itself runs wholly without keys (key-actions.ts), and is right if it ends with the same rows.

import { hash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { messageOf } from '../../../core/base/errors.ts';
import { Connection } from '../engine/connection.ts';
import { DeferredKeys } from '../engine/deferred-keys.ts';
import { isLocalError, noRoomError } from '../engine/failures.ts';
import type { FunctionContext } from '../engine/functions.ts';
import { type NativeDatabase, sqlite } from '../native.ts';
import { savepointOf } from '../sql/control-statements.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { loggedKindOf } from '../sql/statements.ts';
import { quoted } from '../sql/tokens.ts';
import { keySwitchError } from './key-actions.ts';
import type { OpenDatabase } from './open-database.ts';
import { contextAt, FAILED, type Recording, runStep } from './recording.ts';
import { RESET_COUNTERS, setUpWriter } from './writer-set-up.ts';

/** The rows of a full-text index depend on the commits, so only its virtual table is compared. */
const TABLES = `SELECT name FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'virtual') AND name NOT GLOB 'sqlite_*'`;
const COLUMNS = 'SELECT name FROM pragma_table_info(?)';

/** A checksum of the rows of each table that the transaction may have changed. */
export type Checksums = ReadonlyMap<string, bigint>;

/**
 * Repeats a recording on a copy of the database, and returns the checksums of its tables. Throws if a statement fails with
 * keys. Call it without a draft. It blocks while it copies the whole database.
 * @param withKeys The positions of the steps that are meant to run with foreign keys.
 */
export function referenceRun(
  database: OpenDatabase,
  recording: Recording,
  withKeys: ReadonlySet<number>,
): Checksums {
  database.writes.commit();
  const { native } = database.writes.connection();
  const file = database.storage.temporaryFile();
  let copy: NativeDatabase | undefined;
  try {
    if (file !== null) native.prepare('VACUUM INTO ?').get(file);
    copy = new (sqlite().DatabaseSync)(file ?? ':memory:');
    if (file === null) copy.deserialize(native.serialize());
    copy.exec('PRAGMA synchronous = OFF');
    return runOn(new Connection(copy, true), recording, withKeys);
  } catch (error) {
    // The node's own database has not changed.
    throw isLocalError(error) ? noRoomError(error, database.storage.name) : error;
  } finally {
    copy?.close();
    if (file !== null) rmSync(file, { force: true });
  }
}

export function checkSameRows(connection: Connection, expected: Checksums): void {
  for (const [table, checksum] of expected)
    if (checksumOf(connection, table) !== checksum)
      throw keySwitchError(
        `a statement before it or after ON needs them to delete or update rows of ${table}`,
      );
}

function runOn(copy: Connection, recording: Recording, withKeys: ReadonlySet<number>): Checksums {
  const tables = () =>
    copy
      .own(TABLES)
      .all()
      .map(({ name }) => String(name));
  let context: FunctionContext = contextAt(recording, 0);
  setUpWriter(copy, 'the copy', () => context);
  copy.deferredKeys = new DeferredKeys(copy.native);
  const unchanged = new Set<string | null>(tables());
  copy.native.exec(`${RESET_COUNTERS}; BEGIN`);
  for (const position of lastingPositions(recording)) {
    const [sql, parameters, count] = recording.steps[position]!;
    const kind = loggedKindOf(sql);
    context = contextAt(recording, position);
    try {
      switchKeys(copy, withKeys.has(position));
      for (const name of namesChangedBy(copy, sql)) unchanged.delete(name);
      runStep(copy, { sql, parameters, kind, shape: 'none' });
    } catch (error) {
      if (isLocalError(error)) throw error;
      if (count !== FAILED)
        throw keySwitchError(`with them ${excerptOf(sql)} fails (${messageOf(error)})`);
    }
  }
  const changed = tables().filter(table => !unchanged.has(table));
  return new Map(changed.map(table => [table, checksumOf(copy, table)]));
}

function switchKeys(copy: Connection, areOn: boolean): void {
  if (areOn !== copy.hasKeysOff) return;
  copy.native.exec('COMMIT');
  copy.setKeysOff(!areOn);
  copy.native.exec('BEGIN');
}

/** Includes the tables that triggers and foreign keys write. */
function namesChangedBy(copy: Connection, sql: string): (string | null)[] {
  const { SQLITE_READ, SQLITE_ALTER_TABLE } = sqlite().constants;
  const actions = (copy.actionsOf(sql) ?? []).filter(([code]) => code !== SQLITE_READ);
  return actions.map(([code, first, second]) => (code === SQLITE_ALTER_TABLE ? second : first));
}

/** A savepoint would not outlast a commit, so savepoints are left out, with the steps that they roll back. */
function lastingPositions({ steps }: Recording): number[] {
  const positions: number[] = [];
  const open: { readonly name: string; readonly length: number }[] = [];
  for (const [position, [sql, , count]] of steps.entries()) {
    const savepoint = savepointOf(sql);
    if (savepoint === null) positions.push(position);
    if (savepoint === null || count === FAILED) continue;
    const name = savepoint.name.toLowerCase();
    const at = open.findLastIndex(one => one.name === name);
    if (savepoint.verb === 'SAVEPOINT') open.push({ name, length: positions.length });
    else if (savepoint.verb === 'RELEASE') open.length = at;
    else {
      positions.length = open[at]!.length;
      open.length = at + 1;
    }
  }
  return positions;
}

/** Ignores the order of the rows. A table that can't be read, such as a full-text index without content, has 0. */
function checksumOf(connection: Connection, table: string): bigint {
  let sum = 0n;
  try {
    const cells = connection
      .own(COLUMNS)
      .all(table)
      .map(({ name }) => `quote(${quoted(String(name))})`);
    const rows = connection.native.prepare(`SELECT ${cells} FROM main.${quoted(table)}`);
    rows.setReturnArrays(true);
    for (const row of rows.iterate())
      sum += hash('sha256', String(row), 'buffer').readBigUInt64LE();
  } catch (error) {
    if (isLocalError(error)) throw error;
  }
  return sum;
}
