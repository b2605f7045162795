// The statements of a transaction as the log stores them, and the code with which every node repeats them.

import { createHash } from 'node:crypto';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { SqlParameters } from '../database.ts';
import type { Connection } from '../engine/connection.ts';
import { isBindingError } from '../engine/failures.ts';
import type { FunctionContext } from '../engine/functions.ts';
import { NO_RESULT, type Query, type Result, runQuery } from '../engine/query.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { loggedKindOf } from '../sql/statements.ts';
import type { OpenDatabase } from './open-database.ts';

export const FAILED = -1;

/**
 * One recorded statement, in a stored format. `count` is the number of changed rows, or FAILED: a statement that fails may
 * have changed rows.
 */
export type Step<Text> = readonly [sql: Text, parameters: SqlParameters, count: number];

/** One recorded transaction, in a stored format. `seed` is there if a statement has used random numbers. */
export interface Recording<Text = string> {
  readonly time: number;
  /** Selects the rules of its replay. It is missing in the entries of cluster format 8 (loaded-schema.ts). */
  readonly format?: 9;
  seed?: string;
  keysOff?: true;
  readonly steps: Step<Text>[];
}

/** Several recordings with one list of texts, in a stored format. A step refers to its text by position. */
export interface Packed {
  readonly texts: readonly string[];
  readonly transactions: readonly Recording<number>[];
}

export function pack(recordings: readonly Recording[]): Packed {
  const positions = new Map<string, number>();
  const positionOf = (sql: string): number =>
    positions.get(sql) ?? positions.set(sql, positions.size).size - 1;
  const transactions = recordings.map(recording => ({
    ...recording,
    steps: recording.steps.map(
      ([sql, parameters, count]): Step<number> => [positionOf(sql), parameters, count],
    ),
  }));
  return { texts: [...positions.keys()], transactions };
}

export function unpack({ texts, transactions }: Packed): Recording[] {
  return transactions.map(recording => ({
    ...recording,
    steps: recording.steps.map(([at, parameters, count]) => [texts[at]!, parameters, count]),
  }));
}

export function runStep(connection: Connection, query: Query): Result {
  if (query.kind === 'deferKeys') connection.deferredKeys!.deferAll();
  else if (query.kind === 'endDeferral') connection.deferredKeys!.endDeferral();
  else if (query.kind === 'legacyOn' || query.kind === 'legacyOff')
    connection.setLegacyAlter(query.kind === 'legacyOn');
  else if (query.kind === 'savepoint') connection.runSavepoint(query.sql);
  else return runQuery(connection, query);
  return NO_RESULT;
}

/** Repeats a whole transaction. After an error, the caller must discard the batch or the draft. */
export function repeat(database: OpenDatabase, recording: Recording): void {
  const hasSavepoint = needsSavepoint(recording);
  database.writes.beginUnit(hasSavepoint, recording.format === undefined);
  repeatSteps(database, recording);
  database.statement(contextAt(recording, 0), prepareCommit);
  database.writes.endUnit(hasSavepoint);
}

/**
 * Whether a recording may use savepoints, and so needs one around it. The release of a savepoint around the transaction ends
 * those that the user has left open.
 */
export function needsSavepoint({ steps }: Recording): boolean {
  return steps.some(([sql]) => /SAVEPOINT/i.test(sql));
}

/** Makes the checks of COMMIT, and throws what it would. COMMIT comes later and is shared, so it must never fail. */
export function prepareCommit(connection: Connection): void {
  connection.flushVirtualTables();
  connection.deferredKeys!.check();
}

/** Runs a recorded statement again. Returns the count that the step has now. */
export function repeatStep(
  database: OpenDatabase,
  context: FunctionContext,
  [sql, parameters, expected]: Step<string>,
  run: typeof runStep = runStep,
): { count: number; error?: unknown } {
  const query: Query = { sql, parameters, kind: loggedKindOf(sql), shape: 'none', expected };
  try {
    return { count: database.statement(context, writer => run(writer, query)).changes };
  } catch (error) {
    if (error instanceof KontikiError) throw error;
    return { count: FAILED, error };
  }
}

export function repeatSteps(
  database: OpenDatabase,
  recording: Recording,
  runAt = (_position: number): typeof runStep => runStep,
): void {
  for (const [position, step] of recording.steps.entries()) {
    const [sql, , expected] = step;
    const attempt = () =>
      repeatStep(database, contextAt(recording, position), step, runAt(position));
    let { count, error } = attempt();
    // Release 0.7 has recorded statements that `node:sqlite` refuses only at their first run.
    if (count !== expected && isBindingError(error)) ({ count, error } = attempt());
    if (count === expected) continue;
    const [here, there] = [count, expected].map(n =>
      n === FAILED ? 'fails' : `changes ${n} rows`,
    );
    const why = count === FAILED ? ` (${messageOf(error)})` : '';
    throw new Error(
      `${excerptOf(sql)} ${here} on SQLite ${process.versions['sqlite']}${why}, but ${there} where it first ran`,
    );
  }
}

/**
 * The time and random numbers for the statement at this position. The numbers of a statement depend only on its position, so
 * reads, which are not recorded, can't shift them.
 */
export function contextAt(
  recording: Recording,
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
