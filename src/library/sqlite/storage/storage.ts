// The interface of the place where a database lives, a file or memory, and the SQL for the node's records in it.

import type { SqlValue } from '../database.ts';
import type { Connection } from '../engine/connection.ts';
import type { Query, Result } from '../engine/query.ts';
import { RECORDS_TABLE } from '../sql/allowed-sql.ts';
import type { ProcessSnapshot } from './process-snapshots.ts';
import type { ReadSnapshot } from './read-snapshots.ts';

/** The place of a database, in a file or in memory, with its connections. Both connections are replaced by importState(). */
export interface DatabaseStorage {
  /** The file, for messages. */
  readonly name: string;
  /** Reads then use the writer too. */
  readonly isInMemory: boolean;
  readonly diskBytes: number;
  readonly writer: Connection;
  /** While this is a promise, the writer must not be used. */
  readonly paused: Promise<void> | null;
  /** Directs SQLite's temporary files here. Call it before a connection is used. */
  activate(): void;
  /** Calls `run` with a connection that can't write. `sql` is the user's statement, if it runs one. */
  read<T>(run: (connection: Connection) => T, sql?: string, snapshot?: ReadSnapshot): T;
  /**
   * The committed state, for several reads. Null if there is no room for another snapshot. There is always room
   * beside the snapshot of a process, because those are few and hold the WAL already.
   */
  openSnapshot(isBesideProcess: boolean): ReadSnapshot | null;
  /** Runs a read off the event loop, if there is a file to read. */
  report(query: Query, ended: AbortSignal): Promise<Result>;
  /** As report(), for a client on a socket. Resolves to null if no process can start. */
  remoteRead?(
    query: Query,
    ended: AbortSignal,
    onRan: (ms: number) => void,
  ): Promise<Result | null>;
  /**
   * Begins a read transaction in a child process, for a client on a socket. Resolves to null if no process can start. A
   * transaction that `isWhole` waits for a free process. Others get null then, because their client may hold the processes.
   */
  openProcessSnapshot?(isWhole: boolean, ended: AbortSignal): Promise<ProcessSnapshot | null>;
  /** A path for a file that the next start deletes; null in memory. */
  temporaryFile(): string | null;
  /** Called at the end of each transaction, before its commit. */
  committing?(): void;
  /** Called after each transaction. Returns about how many bytes it has written. */
  committed(hasNewSchema: boolean): number;
  /** Gives back the disk space of a large draft, now or at the next commit. `isFull`: of a small draft too. */
  draftDropped?(isFull: boolean): void;
  flush(): Promise<void>;
  exportState(): AsyncIterable<Uint8Array>;
  importState(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void>;
  /** Makes the next start check the whole database. */
  markDamaged(reason: string): void;
  close(): Promise<void>;
}

export interface StorageEvents {
  /** Selects the rules of sqliteDatabase() for the connections. */
  readonly hasDrafts: boolean;
  /** Whether the file gives its free pages back. */
  readonly shrinks?: boolean | undefined;
  /** Called for each new connection that writes. */
  connected(writer: Connection): void;
  /** Commits the writer's transaction, if it has one. */
  commit(): void;
  /** A promise while commit() would make a long transaction run again. */
  exclusiveDraftEnded(): Promise<void> | null;
  /** Background work has failed. */
  failed(error: unknown): void;
}

/** The wait for a lock. Every connection, also that of `sqlite3`, takes one for a moment when it opens or closes. */
export const BUSY_MS = 250;

export type Script = readonly (readonly [sql: string, ...values: SqlValue[]])[];

export const CREATE_RECORDS = `CREATE TABLE IF NOT EXISTS ${RECORDS_TABLE} (name TEXT PRIMARY KEY, value BLOB NOT NULL)`;
export const PUT_RECORD = `INSERT INTO ${RECORDS_TABLE} VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value`;
export const DELETE_RECORD = `DELETE FROM ${RECORDS_TABLE} WHERE name = ?`;
export const ALL_RECORDS = `SELECT name, value FROM ${RECORDS_TABLE}`;

/** Makes a copy a single file with only the user's tables. */
export const WITHOUT_RECORDS: Script = [
  ['PRAGMA journal_mode = DELETE'],
  ['PRAGMA secure_delete = ON'],
  [`DROP TABLE IF EXISTS ${RECORDS_TABLE}`],
];

/** Replaces the records of the node that has exported a database. */
export function replaceRecords(records: ReadonlyMap<string, Uint8Array>): Script {
  const puts = [...records].map(([name, value]) => [PUT_RECORD, name, value] as const);
  return [['BEGIN'], [`DELETE FROM ${RECORDS_TABLE}`], ...puts, ['COMMIT']];
}
