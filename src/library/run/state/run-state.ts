// The launchers' replicated state in a sqliteDatabase(): local reads, and transactions that are retried until they commit.

import { pause } from '../../../core/base/clock.ts';
import { KontikiError, messageOf, TRANSIENT_CODES } from '../../../core/base/errors.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { writerOf } from '../../node/transactions/writer.ts';
import type { Statements } from '../../run-format/page-parts.ts';
import {
  type Blocks,
  checkedPointer,
  type EntryRow,
  FORMATS,
  nextBlockWithRow,
  PAGE_TABLES,
  type PageRow,
  POINTER_TABLE,
  type Pointer,
  READ_POINTER,
  type RowKey,
  readChunk,
  readEntries,
  readRows,
} from '../../run-format/page-tables.ts';
import type { Database, SqlValue } from '../../sqlite/database.ts';
import { queryOf } from '../../sqlite/engine/query.ts';
import type { SqlDraft } from '../../sqlite/machine/drafts.ts';
import type { SqliteDatabase } from '../../sqlite/machine/sqlite-database.ts';
import { backupRefusalOf, type DataKind, refusalOf } from '../decisions/data-kind.ts';
import { EMPTY_ROSTER, type Roster, type RosterChange } from '../decisions/roster.ts';
import { PAGES } from './tidying.ts';

export type RunNode = KontikiNode<SqliteDatabase>;

/** An error that no retry ends, so the launcher must stop. */
export class UnusableState extends Error {}

const RETRY_MS = 20;
const ROSTER_TABLE = 'CREATE TABLE kontiki_run_roster (json TEXT)';
const READ_ROSTER = 'SELECT json FROM kontiki_run_roster';
const COUNT_ROWS = `SELECT count(*) AS count FROM ${PAGES}`;
const TABLES = `SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB '_kontiki*'`;
const OF_LIBRARY =
  'the data directory or the backup belongs to a program that uses Kontiki as a library or a preload. Write its database to a file with `kontiki backup export`, put that file at the path of --file, and use a new data directory and backup location. After a preload, its numbers may need a correction (docs/reference/older-releases.md#correct-the-numbers).';

export class RunState {
  /** The number of local reads that have failed. After one, the state may have been repaired. */
  outages = 0;
  readonly #node: RunNode;
  #known = { json: '', roster: EMPTY_ROSTER };

  constructor(node: RunNode) {
    this.#node = node;
  }

  /** Like all local reads, it needs a completed open(), and throws while the node is out of service. */
  get pointer(): Pointer {
    return this.#read(db => db.prepare<Pointer>(READ_POINTER).get()!);
  }

  /** With the staged ones. It reads a whole index. */
  get rowCount(): number {
    return this.#read(db => db.prepare<{ count: number }>(COUNT_ROWS).get()!.count);
  }

  get clusterFormat(): number {
    return this.#node.clusterFormat;
  }

  get roster(): Roster {
    const { json } = this.#read(db => db.prepare<{ json: string }>(READ_ROSTER).get()!);
    if (json !== this.#known.json) this.#known = { json, roster: JSON.parse(json) };
    return this.#known.roster;
  }

  /** Returns a part of a file as of `batch`. With the batch after the pointer's, it has the parts that are staged. */
  chunk(batch: number, file: Blocks, first: number): Uint8Array {
    return this.#read(db => readChunk(db, batch, file, first));
  }

  nextBlockWithRow(id: number, first: number): number {
    return this.#read(db => nextBlockWithRow(db, id, first));
  }

  rowsAfter(batch: number, key: RowKey): PageRow[] {
    return this.#read(db => readRows(db, batch, key));
  }

  entriesAfter(batch: number, key: RowKey): EntryRow[] {
    return this.#read(db => readEntries(db, batch, key));
  }

  /** Creates the tables if the cluster is new, and changes the roster. @param hasDir If it is given, this throws unless the data is of that kind. */
  async open(change: RosterChange, signal: AbortSignal, hasDir?: boolean): Promise<void> {
    // A draft that throws is never committed, so nothing else would show that a lagging member has read an old pointer.
    await this.#retried(() => this.#node.read(() => null, { signal }), signal);
    await this.transaction(sql => {
      const tables = sql.all<{ name: string }>(TABLES).map(({ name }) => name);
      if (tables.length === 0) {
        for (const text of [...PAGE_TABLES, ROSTER_TABLE]) sql.run(text);
        sql.run('INSERT INTO kontiki_run_roster VALUES (?)', JSON.stringify(EMPTY_ROSTER));
      } else if (!tables.includes(POINTER_TABLE)) throw new UnusableState(OF_LIBRARY);
      const pointer = sql.all<Pointer>(READ_POINTER)[0]!;
      try {
        checkedPointer(pointer);
      } catch (error) {
        throw new UnusableState((error as Error).message);
      }
      const refusal = hasDir === undefined ? null : otherKindOf(pointer, hasDir);
      if (refusal !== null) throw refusal;
      changeRoster(sql, change);
    }, signal);
  }

  change(change: RosterChange, signal: AbortSignal): Promise<void> {
    return this.transaction(sql => changeRoster(sql, change), signal);
  }

  /**
   * `statements` may commit more than once, because an attempt with an unknown outcome is repeated. Binary commands take no write
   * lock. So only PageWriter may write the pages here, and what others read of them may be outdated at the commit.
   */
  transaction<T>(statements: (sql: Statements) => T, signal: AbortSignal): Promise<T> {
    const writer = writerOf<SqlDraft>(this.#node)!;
    // Unlike transaction(), this needs no round trip for the write lock.
    const attempt = (): Promise<T> =>
      writer.runStatements(scope => scope.use(draft => statements(statementsOn(draft))), signal);
    return this.#retried(attempt, signal);
  }

  /** One attempt with a binary command. Resolves to its PageReply. */
  propose(command: Uint8Array, signal: AbortSignal): Promise<number> {
    return writerOf(this.#node)!.runDirect(command, signal);
  }

  /** Throws the error unless a later attempt can succeed. */
  async beforeRetry(error: unknown): Promise<void> {
    const isTransient =
      error instanceof KontikiError &&
      !this.#node.isClosing &&
      (error.outcome === 'unknown' ||
        TRANSIENT_CODES.has(error.code) ||
        ['LOCK_LOST', 'LOCK_HELD', 'ABORTED'].includes(error.code));
    if (!isTransient) throw error;
    await pause(this.#node.inspector.clock, RETRY_MS);
  }

  async #retried<T>(attempt: () => Promise<T>, signal: AbortSignal): Promise<T> {
    for (;;) {
      signal.throwIfAborted();
      try {
        return await attempt();
      } catch (error) {
        await this.beforeRetry(error);
      }
    }
  }

  #read<T>(query: (db: Database) => T): T {
    try {
      return this.#node.localRead(({ db }) => query(db));
    } catch (error) {
      this.outages += 1;
      throw error;
    }
  }
}

/** Rule `data-kind`: the error for a launcher that has --dir while the cluster has a single file, or the reverse. */
export function otherKindOf(pointer: Pointer, hasDir: boolean): UnusableState | null {
  const refusal = refusalOf(kindOf(pointer), hasDir);
  return refusal === null ? null : new UnusableState(refusal);
}

/**
 * Rule `data-kind`: the reason why RunState.open() would refuse the database of a backup, or null. A restored cluster replaces its
 * predecessor in the backup location, so the refusal must come before the restore.
 */
export function restoreRefusalOf(db: Database, hasDir: boolean): string | null {
  const tables = db.prepare<{ name: string }>(TABLES).all();
  if (tables.length === 0) return null;
  if (!tables.some(({ name }) => name === POINTER_TABLE)) return OF_LIBRARY;
  const pointer = db.prepare<Pointer>(READ_POINTER).get()!;
  try {
    checkedPointer(pointer);
  } catch (error) {
    return messageOf(error);
  }
  return backupRefusalOf(kindOf(pointer), hasDir);
}

export function kindOf({ batch, format }: Pointer): DataKind {
  if (batch === 0) return 'none';
  return format === FORMATS.folder ? 'folder' : 'file';
}

export function changeRoster(sql: Statements, change: RosterChange): void {
  const { json } = sql.all<{ json: string }>(READ_ROSTER)[0]!;
  const changed = JSON.stringify(change(JSON.parse(json)));
  if (changed !== json) sql.run('UPDATE kontiki_run_roster SET json = ?', changed);
}

function statementsOn(draft: SqlDraft): Statements {
  return {
    run: (sql, ...values) => draft.execute(queryOf(sql, values, 'none')).changes,
    all: <R>(sql: string, ...values: SqlValue[]) =>
      draft.execute(queryOf(sql, values, 'objects')).rows as R[],
  };
}
