// The connections of read transactions. Each sees the database as it was at its BEGIN, while commits go on in the WAL.

import type { Connection } from '../engine/connection.ts';

const OPEN_MAX = 16;
/** A new connection has to parse the schema. */
const IDLE_MAX = 2;

/**
 * The query for the versions of the schema. Two snapshots with the same result give the same answers to PRAGMAs and allow
 * the same statements.
 */
export const SCHEMA_VERSIONS = `SELECT schema_version || ' ' || user_version AS versions FROM pragma_schema_version, pragma_user_version`;

export interface ReadSnapshot {
  /** The result of SCHEMA_VERSIONS. */
  readonly schema: unknown;
  /** It is closed when the database is replaced or closed. */
  readonly connection: Connection;
  /** Call it once. */
  release(): void;
}

export class ReadSnapshots {
  readonly #connect: () => Connection;
  readonly #onAllReleased: () => void;
  readonly #open = new Set<Connection>();
  #idle: Connection[] = [];

  constructor(connect: () => Connection, onAllReleased: () => void) {
    this.#connect = connect;
    this.#onAllReleased = onAllReleased;
  }

  /** Null if too many are open, or the process can't open another connection. */
  open(ignoresLimit = false): ReadSnapshot | null {
    if (this.#open.size >= OPEN_MAX && !ignoresLimit) return null;
    const idle = this.#idle;
    const begun = this.#begin();
    if (begun === null) return null;
    const { connection } = begun;
    this.#open.add(connection);
    const release = (): void => {
      if (!this.#open.delete(connection)) return;
      if (idle === this.#idle && idle.length < IDLE_MAX && connection.native.isTransaction) {
        connection.runOwn('ROLLBACK');
        idle.push(connection);
      } else connection.close();
      if (this.#open.size === 0) this.#onAllReleased();
    };
    return { ...begun, release };
  }

  /** No present connection is used for a later transaction, because it would keep its statistics. */
  schemaChanged(): void {
    for (const connection of this.#idle) connection.close();
    this.#idle = [];
  }

  close(): void {
    for (const connection of [...this.#open, ...this.#idle.splice(0)]) connection.close();
    this.#open.clear();
  }

  #begin(): Omit<ReadSnapshot, 'release'> | null {
    let connection = this.#idle.pop();
    try {
      connection ??= this.#connect();
      connection.runOwn('BEGIN');
      // SQLite takes the snapshot at the first read.
      connection.runOwn('SELECT 1 FROM sqlite_schema');
      return { connection, schema: connection.own(SCHEMA_VERSIONS).get()!['versions'] };
    } catch {
      // The transaction then runs on the writer, which reports any damage.
      connection?.close();
      return null;
    }
  }
}
