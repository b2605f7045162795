// Converts the values and errors of Prisma's driver adapters. Their types are declared here, so that they need no other package.

import { KontikiError } from '../../../../core/base/errors.ts';
import type { ResultSet } from '../libsql/types.ts';
import type { Arguments, LibsqlStatement, Value } from '../session/arguments.ts';
import { LibsqlError } from '../session/errors.ts';

export type TimestampFormat = 'iso8601' | 'unixepoch-ms';

export interface PrismaQuery {
  readonly sql: string;
  readonly args: readonly unknown[];
  readonly argTypes: readonly { readonly scalarType: string }[];
}

export interface PrismaRows {
  columnNames: string[];
  columnTypes: ColumnType[];
  rows: unknown[][];
}

/** The numbers of Prisma's ColumnTypeEnum. */
const TYPES = {
  int32: 0,
  int64: 1,
  float: 2,
  double: 3,
  decimal: 4,
  boolean: 5,
  text: 7,
  date: 8,
  time: 9,
  dateTime: 10,
  json: 11,
  bytes: 13,
  number: 128,
} as const;
type ColumnType = (typeof TYPES)[keyof typeof TYPES];

const DECLARED: readonly (readonly [RegExp, ColumnType])[] = [
  [/^(INTEGER|(TINY|SMALL|MEDIUM)?INT|INT2|SERIAL)$/i, TYPES.int32],
  [/TEXT|CHAR|CLOB/i, TYPES.text],
  [/^(DATETIME|TIMESTAMP)$/i, TYPES.dateTime],
  [/^BOOLEAN$/i, TYPES.boolean],
  [/BIG ?INT|^INT8$/i, TYPES.int64],
  [/^(REAL|NUMERIC|DOUBLE.*)$/i, TYPES.double],
  [/^FLOAT$/i, TYPES.float],
  [/^DECIMAL$/i, TYPES.decimal],
  [/^JSONB$/i, TYPES.json],
  [/^BLOB$/i, TYPES.bytes],
  [/^DATE$/i, TYPES.date],
  [/^TIME$/i, TYPES.time],
];

export function statementOf(
  { sql, args, argTypes }: PrismaQuery,
  format: TimestampFormat,
): LibsqlStatement {
  const values = args.map((value, at) => {
    const type = argTypes[at]?.scalarType;
    const parsed = typeof value === 'string' ? parse(value, type) : value;
    // A number is bound as a float, and a division by it would leave a fraction in an Int.
    if ((type === 'int' || type === 'bigint') && Number.isSafeInteger(parsed))
      return BigInt(parsed as number);
    if (!(parsed instanceof Date)) return parsed;
    // Dates are compared as text, so this must be the form that Prisma's own adapters store.
    return format === 'iso8601' ? `${parsed.toISOString().slice(0, -1)}+00:00` : BigInt(+parsed);
  });
  return { sql, args: values as Arguments };
}

function parse(text: string, type: string | undefined): unknown {
  if (type === 'bigint') return BigInt(text);
  if (type === 'int' || type === 'float' || type === 'decimal') return Number(text);
  if (type === 'datetime') return new Date(text);
  return type === 'bytes' ? Buffer.from(text, 'base64') : text;
}

/** Converts a result for Prisma. Its integers must be BigInts, so that they can be told from floats. */
export function rowsOf({ columns, columnTypes: declared, rows }: ResultSet): PrismaRows {
  const columnTypes = declared.map(
    (name, at) =>
      DECLARED.find(([form]) => form.test(name))?.[1] ?? typeOfValues(rows.map(row => row[at]!)),
  );
  return {
    columnNames: columns,
    columnTypes,
    rows: rows.map(row => columnTypes.map((type, at) => cellOf(row[at]!, type))),
  };
}

/** An expression may give an integer for one row, and a fraction for the next. */
function typeOfValues(values: readonly Value[]): ColumnType {
  const other = values.find(value => value !== null && typeof value !== 'bigint');
  if (other === undefined) return TYPES.int64;
  if (typeof other === 'number') return TYPES.number;
  return typeof other === 'string' ? TYPES.text : TYPES.bytes;
}

function cellOf(value: Value, type: ColumnType): unknown {
  if (value === null || typeof value === 'string') return value;
  if (typeof value === 'object') return new Uint8Array(value);
  // A JSONB column stores the text of a number as a number.
  if (type === TYPES.json) return String(value);
  const number = Number(value);
  if (type === TYPES.dateTime) return new Date(number).toISOString();
  if (typeof value === 'bigint') return Number.isSafeInteger(number) ? number : String(value);
  return type === TYPES.int32 || type === TYPES.int64 ? Math.trunc(number) : number;
}

/** Prisma recognizes this error by its name, and gives it a code such as P2002. */
export function adapterError(message: string, cause: object): Error {
  return Object.assign(new Error(message, { cause }), { name: 'DriverAdapterError' });
}

export function throwForPrisma(error: unknown): never {
  // Prisma keeps only the code, the message and `meta`.
  if (error instanceof KontikiError)
    throw Object.assign(error, { meta: { outcome: error.outcome } });
  if (!(error instanceof LibsqlError) || error.rawCode === undefined) throw error;
  const original = { originalCode: String(error.rawCode), originalMessage: error.message };
  throw adapterError(error.message, { ...original, ...causeOf(error) });
}

function causeOf({ text, message, rawCode, extendedCode }: LibsqlError): object {
  const [, rule, list = ''] = /^(UNIQUE|NOT NULL) constraint failed: (.+)/.exec(text) ?? [];
  if (rule !== undefined)
    return {
      kind: rule === 'UNIQUE' ? 'UniqueConstraintViolation' : 'NullConstraintViolation',
      constraint: { fields: list.split(', ').map(name => name.slice(name.lastIndexOf('.') + 1)) },
      table: /^([^,]+)\./.exec(list)?.[1],
    };
  // SQLite reports ON DELETE RESTRICT with the code of a trigger's RAISE(), so only the text tells them apart.
  if (
    extendedCode === 'SQLITE_CONSTRAINT_FOREIGNKEY' ||
    (extendedCode === 'SQLITE_CONSTRAINT_TRIGGER' && text === 'FOREIGN KEY constraint failed')
  )
    return { kind: 'ForeignKeyConstraintViolation', constraint: { foreignKey: {} } };
  const table = /^no such table: (.+)/.exec(text)?.[1];
  if (table !== undefined) return { kind: 'TableDoesNotExist', table };
  const column = /(?:^no such column:|has no column named) (.+)/.exec(text)?.[1];
  if (column !== undefined) return { kind: 'ColumnNotFound', column };
  return { kind: 'sqlite', extendedCode: rawCode, message };
}
