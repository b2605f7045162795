// A durable state machine without commands of the user. Its writes are the SQL of transactions (drafts.ts).

import { rm } from 'node:fs/promises';
import { checkNames, invalid, wrongValue } from '../../../core/base/check-options.ts';
import type { DurableStateMachine } from '../../node/interfaces/durable-state-machine.ts';
import { IMPORT_SOURCE, type ImportSource } from '../../node/interfaces/import-source.ts';
import { REPLAYABLE, type Replayable } from '../../node/interfaces/replayable.ts';
import { TRANSACTION_ENGINE } from '../../node/interfaces/transaction-engine.ts';
import type { Database } from '../database.ts';
import { importedBytes } from '../import-export/import-database.ts';
import { pathOf } from '../import-export/path-of.ts';
import { sqlite } from '../native.ts';
import { BaseMachine } from './base-machine.ts';
import { SqlEngine } from './drafts.ts';
import { type Packed, pack, unpack } from './recording.ts';

export interface SqliteDatabaseOptions {
  /**
   * A SQLite file, or the output of `sqlite3 .dump`, with which a new cluster begins. Only the member with the lowest id reads
   * it. It is ignored if any member has data or there is a backup to restore, and with `refuseEmptyCluster`.
   */
  readonly importFrom?: string | URL | undefined;
}

export interface SqliteDatabase extends DurableStateMachine<never, unknown> {
  /** The database for read() and localRead(). It can't write. */
  readonly db: Database;
}

type BackupRefusal = (restored: Database) => string | null;

/**
 * Creates a replicated SQLite database, as the `machine` of one node. Use it through database(node), libsqlClient(node) or
 * `kontiki/kysely`.
 */
export function sqliteDatabase(options: SqliteDatabaseOptions = {}): SqliteDatabase {
  checkNames(options, ['importFrom']);
  const { importFrom } = options;
  if (importFrom === '') throw wrongValue('importFrom', importFrom, 'a path, or undefined');
  sqlite();
  return new Machine(importFrom === undefined ? undefined : pathOf('importFrom', importFrom));
}

/** @internal A sqliteDatabase() for `kontiki run`: one node makes nearly all transactions, and the file shrinks. */
export function oneWriterDatabase(): SqliteDatabase {
  return new Machine(undefined, true);
}

/** @internal A oneWriterDatabase() whose node stops instead of restoring a backup for which `refusalOf` returns a reason. */
export function guardedDatabase(refusalOf: BackupRefusal): SqliteDatabase {
  return new Machine(undefined, true, refusalOf);
}

/**
 * @internal The replay of logged SQLite transactions. `temporaryPath` gives the directory for a replay. Without one, the
 * replay runs in memory.
 */
export function sqliteReplay(temporaryPath: () => string | null = () => null): Replayable {
  return {
    engine: `SQLite ${process.versions['sqlite']}`,
    unpack: writes => unpack(writes as Packed),
    first: (writes, count) => pack(unpack(writes as Packed).slice(0, count)),
    temporary() {
      const directory = temporaryPath();
      const remove = async () => {
        if (directory !== null) await rm(directory, { recursive: true, force: true });
      };
      return { machine: sqliteDatabase(), directory, remove };
    },
  };
}

class Machine extends BaseMachine<never> {
  readonly [TRANSACTION_ENGINE]: SqlEngine;
  readonly [IMPORT_SOURCE]: ImportSource | undefined;
  readonly [REPLAYABLE]: Replayable;
  protected readonly name = 'sqliteDatabase()';
  protected readonly rules: { hasDrafts: true; shrinks: boolean; explain: () => null };

  constructor(importFrom: string | undefined, hasOneWriter = false, refusalOf?: BackupRefusal) {
    super();
    this[REPLAYABLE] = {
      ...sqliteReplay(() => this.database.storage.temporaryFile()),
      refusalOf: refusalOf && (restored => refusalOf((restored as SqliteDatabase).db)),
    };
    this.rules = { hasDrafts: true, shrinks: hasOneWriter, explain: () => null };
    this[TRANSACTION_ENGINE] = new SqlEngine(() => this.database, hasOneWriter);
    if (importFrom === undefined) return;
    this[IMPORT_SOURCE] = {
      name: importFrom,
      read: context => importedBytes(importFrom, this.database.storage.temporaryFile(), context),
    };
  }

  /** Called for each proposal. */
  versionOf(): number {
    throw noCommandsError();
  }

  apply(): unknown {
    throw noCommandsError();
  }
}

function noCommandsError(): Error {
  return invalid('sqliteDatabase() has no commands to propose. Use database(node).transaction().');
}
