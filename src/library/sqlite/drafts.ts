// The transactions of sqliteDatabase() on SQLite. The holder of the write lock runs statements in a draft and records those
// that write, and every node repeats them, the holder too. The database drops the draft whenever the node needs its connection,
// and the next statement builds it again from the record.

import { createHash, randomBytes } from 'node:crypto';
import { invalid } from '../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../core/base/errors.ts';
import { jsonTextOf, TooLargeError } from '../../core/base/json-codec.ts';
import type { Stamp } from '../node/machine/envelope.ts';
import type { Draft, TransactionEngine, Writes } from '../node/transactions/engine.ts';
import { excerptOf } from './allowed-sql.ts';
import type { Connection } from './connection.ts';
import type { SqlParameters } from './database.ts';
import { checkOrphans, knownOrphansIn, type Orphans, orphansIn } from './foreign-keys.ts';
import type { FunctionContext } from './functions.ts';
import { NO_RESULT, type Query, type Result, runQuery } from './query.ts';
import { kindOf } from './statements.ts';
import type { Transactions } from './transactions.ts';
import { RowIdError } from './user-statement.ts';

/** The statements and parameters that one transaction writes with, as JSON. */
const TRANSACTION_BYTES_MAX = 8 * 1024 * 1024;
const STEP_BYTES = 24;
const FAILED = -1;

/** A stored format. `count` is the number of changed rows, or FAILED: a statement that fails may have changed rows too. */
type Step<Text> = readonly [sql: Text, parameters: SqlParameters, count: number];

/** A stored format. `seed` is there if a statement has used random numbers. */
interface Recording<Text> {
  readonly time: number;
  seed?: string;
  keysOff?: true;
  readonly steps: Step<Text>[];
}

/** A stored format. A step refers to its text by position. */
interface Packed {
  readonly texts: readonly string[];
  readonly transactions: readonly Recording<number>[];
}

interface SqlWrites extends Writes {
  readonly recording: Recording<string>;
}

export class SqlEngine implements TransactionEngine<SqlDraft> {
  readonly #database: () => Transactions;

  constructor(database: () => Transactions) {
    this.#database = database;
  }

  get paused(): Promise<void> | null {
    return this.#database().draftsPaused;
  }

  begin(stamp: Stamp, earlier: () => readonly Writes[]): SqlDraft {
    return new SqlDraft(this.#database(), stamp, earlier as () => readonly SqlWrites[]);
  }

  discard(): void {
    this.#database().abandonDraft();
  }

  pack(all: readonly Writes[]): Packed {
    const positions = new Map<string, number>();
    const positionOf = (sql: string): number =>
      positions.get(sql) ?? positions.set(sql, positions.size).size - 1;
    const transactions = (all as readonly SqlWrites[]).map(({ recording }) => ({
      ...recording,
      steps: recording.steps.map(([sql, ...rest]): Step<number> => [positionOf(sql), ...rest]),
    }));
    return { texts: [...positions.keys()], transactions };
  }

  repeat(packed: unknown): void {
    const { texts, transactions } = packed as Packed;
    const database = this.#database();
    for (const recording of transactions) {
      if (recording.keysOff) database.turnKeysOff();
      database.command(contextAt(recording, 0), () => {
        repeatSteps(database, recording, at => texts[at]!);
        database.checkDeferredKeys();
      });
    }
  }
}

export class SqlDraft implements Draft {
  readonly #database: Transactions;
  readonly #earlier: () => readonly SqlWrites[];
  readonly #recording: Recording<string>;
  readonly #newSeed: () => string;
  readonly #texts = new Set<string>();
  #bytes = STEP_BYTES;
  #reads = 0;
  #lastSql: string | null = null;
  /** The draft of the database that has this transaction's savepoint. */
  #builtIn: object | null = null;
  #orphans: Orphans[] | null = null;
  /** After this error the database has what the record lacks, so the transaction can only be rolled back. */
  #failure: Error | null = null;

  constructor(database: Transactions, { time, seed }: Stamp, earlier: () => readonly SqlWrites[]) {
    this.#database = database;
    this.#earlier = earlier;
    this.#recording = { time, steps: [] };
    // A test in memory must be repeatable.
    this.#newSeed = () => (database.isInMemory ? `${seed}` : randomBytes(16).toString('base64'));
  }

  execute(query: Query): Result {
    const { sql, kind } = query;
    if (this.#failure !== null) throw this.#failure;
    this.#lastSql = sql;
    if (kind === 'keysOff') this.#turnKeysOff();
    if (kind === 'keysOff' || kind === 'setting') return NO_RESULT;
    if (kind === 'boundary') {
      // The usual script for a rebuild has its own transaction.
      if (this.#recording.keysOff) return NO_RESULT;
      throw boundaryError();
    }
    this.#build();
    if (kind !== 'read') return this.#write(query);
    return this.#run(query, -++this.#reads, connection => runQuery(connection, query));
  }

  finish(): SqlWrites | null {
    const recording = this.#recording;
    if (this.#failure !== null) throw this.#failure;
    if (recording.steps.length === 0) {
      this.rollBack();
      return null;
    }
    this.#build();
    if (recording.keysOff) checkOrphans(this.#inspect(orphansIn), this.#orphans!);
    else this.#database.checkDeferredKeys();
    this.#database.endSavepoint(true);
    this.#builtIn = null;
    return { recording, bytes: this.#bytes, runsAlone: recording.keysOff === true };
  }

  rollBack(): void {
    const database = this.#database;
    if (this.#builtIn === null || this.#builtIn !== database.draft) return;
    this.#builtIn = null;
    if (this.#recording.keysOff) return database.abandonDraft();
    try {
      database.endSavepoint(false);
    } catch {
      // The node has been told of the failure.
    }
  }

  describe(): string {
    return this.#lastSql === null ? '' : `its last statement was ${excerptOf(this.#lastSql)}`;
  }

  #write(query: Query): Result {
    const { sql, parameters, kind } = query;
    const { steps } = this.#recording;
    // An error of the text changes nothing, and another version of SQLite may not have it.
    if (kind === 'change' || kind === 'write') this.#inspect(connection => connection.compile(sql));
    this.#count(query);
    try {
      const result = this.#run(query, steps.length, writerOf(this.#database, query));
      steps.push([sql, parameters, result.changes]);
      return result;
    } catch (error) {
      if (error instanceof RowIdError) this.#failure = error;
      steps.push([sql, parameters, FAILED]);
      throw error;
    }
  }

  #count({ sql, parameters }: Query): void {
    const isNew = !this.#texts.has(sql);
    this.#texts.add(sql);
    try {
      const json = jsonTextOf(isNew ? [sql, parameters] : parameters, TRANSACTION_BYTES_MAX);
      this.#bytes += Buffer.byteLength(json) + STEP_BYTES;
      if (this.#bytes <= TRANSACTION_BYTES_MAX) return;
    } catch (error) {
      if (!(error instanceof TooLargeError)) throw error;
    }
    const text = `the statements and parameters of the transaction exceed the limit of ${TRANSACTION_BYTES_MAX} bytes, so it has changed nothing. Split it into several transactions.`;
    this.#failure = new KontikiError('TOO_LARGE', 'not-applied', text);
    throw this.#failure;
  }

  #run<T>({ sql }: Query, position: number, run: (connection: Connection) => T): T {
    const context = contextAt(this.#recording, position, this.#newSeed);
    return this.#database.timed(sql, () => this.#database.statement(context, run));
  }

  #inspect<T>(run: (connection: Connection) => T): T {
    return this.#database.statement(contextAt(this.#recording, 0), run);
  }

  /** SQLite can't do that within a transaction, so the statements so far run again. */
  #turnKeysOff(): void {
    if (this.#recording.keysOff) return;
    this.#recording.keysOff = true;
    this.#database.abandonDraft();
  }

  #build(): void {
    const database = this.#database;
    if (this.#builtIn !== null && this.#builtIn === database.draft) return;
    try {
      if (database.draft === null) {
        database.openDraft(this.#recording.keysOff === true);
        for (const { recording } of this.#earlier()) {
          database.beginSavepoint();
          repeatSteps(database, recording, sql => sql);
          database.endSavepoint(true);
        }
      }
      if (this.#recording.keysOff) this.#orphans ??= this.#inspect(knownOrphansIn);
      database.beginSavepoint();
      this.#builtIn = database.draft;
      repeatSteps(database, this.#recording, sql => sql);
    } catch (cause) {
      database.abandonDraft();
      this.#failure = cause instanceof KontikiError ? cause : unrepeatableError(cause);
      throw this.#failure;
    }
  }
}

function writerOf(database: Transactions, query: Query): (connection: Connection) => Result {
  return connection => {
    if (query.kind === 'deferKeys') database.deferKeys();
    else if (query.kind === 'savepoint') {
      connection.native.exec(query.sql);
      connection.reloadStatistics();
    } else return runQuery(connection, query);
    return NO_RESULT;
  };
}

function repeatSteps<Text>(
  database: Transactions,
  recording: Recording<Text>,
  textOf: (text: Text) => string,
): void {
  for (const [position, [text, parameters, expected]] of recording.steps.entries()) {
    const sql = textOf(text);
    const query: Query = { sql, parameters, kind: kindOf(sql), shape: 'none' };
    let [count, outcome] = [FAILED, ''];
    try {
      count = database.statement(contextAt(recording, position), writerOf(database, query)).changes;
    } catch (error) {
      if (error instanceof KontikiError) throw error;
      outcome = messageOf(error);
    }
    if (count === expected) continue;
    const [here, there] = [count, expected].map(n =>
      n === FAILED ? 'fails' : `changes ${n} rows`,
    );
    throw new Error(
      `${excerptOf(sql)} ${here} on SQLite ${process.versions['sqlite']}${outcome && ` (${outcome})`}, but ${there} where it first ran`,
    );
  }
}

/** The numbers of a statement depend on its position only, so that reads, which are not recorded, can't shift them. */
function contextAt(
  recording: Recording<unknown>,
  position: number,
  newSeed = (): string => '',
): FunctionContext {
  let block: Buffer;
  let used = 0;
  return {
    now: recording.time,
    isLocal: position < 0,
    random() {
      if (used % 8 === 0) {
        recording.seed ??= newSeed();
        block = createHash('sha256').update(`${recording.seed} ${position} ${used}`).digest();
      }
      return block.readUInt32LE(4 * (used++ % 8)) / 2 ** 32;
    },
  };
}

export function boundaryError(): KontikiError {
  return invalid(
    'BEGIN, COMMIT and savepoints would not reach one connection. Use transaction(callback), and savepoints within it.',
  );
}

function unrepeatableError(cause: unknown): KontikiError {
  const text = `the transaction has changed nothing, because it can't be repeated: ${messageOf(cause)}.`;
  return new KontikiError('INVALID_COMMAND', 'not-applied', text, { cause });
}
