// Replaces SQLite's functions for random numbers and for the present time with ones that use the command's context, so
// that all nodes compute the same. Except for the usual calls (plain-dates.ts), the date functions run in SQLite, on a second connection.

import type { CommandContext } from '../../node/interfaces/command-context.ts';
import type { SqlValue } from '../database.ts';
import { type NativeDatabase, type NativeStatement, sqlite } from '../native.ts';
import { plainDate } from './plain-dates.ts';

export interface FunctionContext extends Pick<CommandContext, 'now' | 'random'> {
  /** True for a read within a transaction, which no other node repeats. */
  readonly isLocal?: boolean;
}

/** The positions of the time values among the arguments. The arguments after them are modifiers. */
const DATE_FUNCTIONS: Readonly<Record<string, readonly number[]>> = {
  date: [0],
  time: [0],
  datetime: [0],
  julianday: [0],
  unixepoch: [0],
  strftime: [1],
  timediff: [0, 1],
};
const CURRENT = { current_date: 'date', current_time: 'time', current_timestamp: 'datetime' };
const BLOB_BYTES_MAX = 1024 * 1024;

let builtIns: NativeDatabase | undefined;
const statements = new Map<string, NativeStatement>();

/**
 * Replaces SQLite's functions for time and random numbers with ones that use the command's context.
 * @param contextOf Returns the running command's context, or null in a read, which gets the built-in function.
 */
export function replaceFunctions(
  db: NativeDatabase,
  contextOf: () => FunctionContext | null,
): void {
  const define = (
    name: string,
    run: (values: SqlValue[], context: FunctionContext) => SqlValue,
  ): void => {
    // SQLite then computes datetime('now') once for a statement. allowed-sql.ts keeps it out of indexes.
    const deterministic = !name.startsWith('random');
    db.function(name, { varargs: true, useBigIntArguments: true, deterministic }, (...values) => {
      const context = contextOf();
      return context === null ? callBuiltIn(name, values) : run(values, context);
    });
  };
  define('random', (_, { random }) => BigInt.asIntN(64, (word(random) << 32n) | word(random)));
  define('randomblob', ([length], { random }) => randomBlob(Number(length) || 1, random));
  for (const name of Object.keys(DATE_FUNCTIONS))
    define(
      name,
      (values, context) => plainDate(name, values) ?? callDateFunction(name, values, context),
    );
  for (const [name, same] of Object.entries(CURRENT))
    define(name, (_, context) => callDateFunction(same, [], context));
}

function word(random: () => number): bigint {
  return BigInt(Math.floor(random() * 2 ** 32));
}

function randomBlob(length: number, random: () => number): Uint8Array {
  if (length > BLOB_BYTES_MAX)
    throw new Error(`randomblob() returns at most ${BLOB_BYTES_MAX} bytes in a command.`);
  return Uint8Array.from({ length: Math.max(1, length) }, () => random() * 256);
}

function callDateFunction(name: string, given: SqlValue[], context: FunctionContext): SqlValue {
  const positions = DATE_FUNCTIONS[name]!;
  const values = given.length === positions[0] ? [...given, 'now'] : [...given];
  const keywords = values.map(keywordOf);
  const zone = keywords.slice(positions.at(-1)! + 1).find(k => k === 'localtime' || k === 'utc');
  if (zone !== undefined && !context.isLocal)
    throw new Error(`a write can't use the modifier '${zone}': time zones differ between nodes.`);
  for (const at of positions) {
    const isSubsecond = keywords[at] === 'subsec' || keywords[at] === 'subsecond';
    if (keywords[at] !== 'now' && !isSubsecond) continue;
    values[at] = new Date(context.now).toISOString();
    if (isSubsecond && positions.length === 1) values.push('subsec');
  }
  return callBuiltIn(name, values);
}

/** SQLite reads a blob as text too, and only up to the first zero. */
function keywordOf(value: SqlValue): string {
  const text = value instanceof Uint8Array ? String.fromCharCode(...value.subarray(0, 16)) : value;
  return typeof text === 'string' ? text.split('\0', 1)[0]!.toLowerCase() : '';
}

function callBuiltIn(name: string, values: SqlValue[]): SqlValue {
  const call = name in CURRENT ? name : `${name}(${values.map(() => '?').join()})`;
  let statement = statements.get(call);
  if (statement === undefined) {
    builtIns ??= new (sqlite().DatabaseSync)(':memory:');
    statement = builtIns.prepare(`SELECT ${call} AS value`);
    statement.setReadBigInts(true);
    statements.set(call, statement);
  }
  return statement.get(...values)!['value']!;
}
