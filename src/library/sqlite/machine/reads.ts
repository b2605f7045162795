// Chooses the connection for a read, so that it sees all applied batches and no draft.

import { invalid } from '../../../core/base/check-options.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { Slice } from '../../node/formats/table-commands.ts';
import type { Connection } from '../engine/connection.ts';
import { isLocalError, lacksRoom, noRoomError, SQLITE_READONLY } from '../engine/failures.ts';
import { PlainQueries } from '../engine/plain-queries.ts';
import type { Query, Result } from '../engine/query.ts';
import { scanRows } from '../engine/scan.ts';
import { resultCodeOf } from '../native.ts';
import type { ReadSnapshot } from '../storage/read-snapshots.ts';
import type { DatabaseStorage } from '../storage/storage.ts';
import type { WriteConnection } from './write-connection.ts';

export class Reads {
  readonly #storage: DatabaseStorage;
  readonly #writes: WriteConnection;
  readonly #hasDrafts: boolean;
  #plainQueries: PlainQueries | null = null;

  constructor(storage: DatabaseStorage, writes: WriteConnection, hasDrafts: boolean) {
    this.#storage = storage;
    this.#writes = writes;
    this.#hasDrafts = hasDrafts;
  }

  run<T>(sql: string, run: (connection: Connection) => T, snapshot?: ReadSnapshot): T {
    const writes = this.#writes;
    const writer = writes.connection();
    if (snapshot?.connection.native.isOpen === false) throw replacedError();
    // Only the writer sees the rows of its open transaction, which Raft has committed.
    const isOnWriter =
      !snapshot && writes.state === 'applied' && writes.own(() => this.#isPlain(writer, sql));
    if (!isOnWriter && !snapshot) writes.commitForReader();
    try {
      return isOnWriter ? run(writer) : this.#storage.read(run, sql, snapshot);
    } catch (error) {
      if (resultCodeOf(error) === SQLITE_READONLY)
        throw invalid(
          `a read can't write to the database. ${this.#hasDrafts ? 'Use database(node)' : 'Propose a command'} instead.`,
        );
      if (isOnWriter && !writer.native.isTransaction) throw writes.fail(error);
      if (lacksRoom(error)) throw noRoomError(error, this.#storage.name);
      throw isLocalError(error) ? writes.fail(error) : error;
    }
  }

  openSnapshot(isBesideProcess = false): ReadSnapshot | null {
    this.#writes.commitForReader();
    return this.#storage.openSnapshot(isBesideProcess);
  }

  /** The report's own connection knows no rules, so check the statement first. */
  report(query: Query, ended: AbortSignal): Promise<Result> {
    this.#writes.commitForReader();
    return this.#storage.report(query, ended);
  }

  /** Damage stops the node, as it does in any read. */
  scan(cursor: unknown, share?: number): Slice {
    const writes = this.#writes;
    const scan = ({ native }: Connection) => scanRows(native, cursor, share);
    try {
      if (!writes.isReaderCurrent) writes.dropDraft();
      return writes.draft === null ? scan(writes.connection()) : this.#storage.read(scan);
    } catch (error) {
      throw isLocalError(error) ? writes.fail(error) : error;
    }
  }

  #isPlain(writer: Connection, sql: string): boolean {
    if (this.#plainQueries?.writer !== writer) this.#plainQueries = new PlainQueries(writer);
    return this.#plainQueries.includes(sql);
  }
}

/** The code is the one that a transaction with the write lock gets for the same event. */
function replacedError(): KontikiError {
  const text =
    "the read transaction has ended, because another node's copy has replaced this node's database. Try again.";
  return new KontikiError('LOCK_LOST', 'not-applied', text);
}
