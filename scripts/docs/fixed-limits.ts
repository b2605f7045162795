// The rows of the limits table whose values are private constants of a module. `{NAME}` in a row stands for the
// constant as a count, `{NAME bytes}` as a size, and `{NAME seconds}` as a time. All are read from the source,
// so the table can't fall behind. It has the limits that an application may have to plan for, and not those that only stop
// absurd input or bound an internal queue.

import { readFileSync } from 'node:fs';

/** The file below src/, then the cells: what, limit, beyond it. */
type Row = readonly [file: string, what: string, limit: string, beyond: string];

const INVALID = '`INVALID_OPTION`';
const ROLLED_BACK = '`TIMEOUT`; it is rolled back';

// biome-ignore format: one row a line
const SQLITE: readonly Row[] = [
  ['library/node/transactions/request', 'SQLite: the time of a transaction', '{HOLD_MS seconds}, or its [`holdMs`](sqlite-database.md#options-of-a-transaction) of up to {HOLD_MS_MAX seconds}', ROLLED_BACK],
  ['library/node/transactions/request', 'SQLite: the time of a transaction with [`extendHold`](libsql.md#transactions-and-the-write-lock)', '{LONG_HOLD_MS seconds}, with at most {HOLD_MS seconds} between two statements', ROLLED_BACK],
  ['library/node/transactions/request', 'SQLite: the time of a migration', '{LONG_HOLD_MS seconds}, or the `holdMs` of [its lock](libsql.md#the-migration-lock)', ROLLED_BACK],
  ['library/sqlite/machine/drafts', "SQLite: a transaction's statements that write, with their parameters, as JSON", '{TRANSACTION_BYTES_MAX bytes}. A BLOB counts a third more than its size. The number of changed rows has no limit', '`TOO_LARGE`; it is rolled back'],
  ['library/node/transactions/request', 'SQLite: the result of a transaction with an idempotency key', '{RESULT_BYTES_MAX bytes}', '`INVALID_RESULT`; it is rolled back'],
];

// biome-ignore format: one row a line
const LIBRARY: readonly Row[] = [
  ['library/instances/guests/messages', 'a result that is sent to a client', '{GUEST_MESSAGE_BYTES_MAX bytes}', '`RESULT_LOST`'],
  ['core/base/json-codec', 'nesting of a command, result or state in the default codec', '{DEPTH_MAX} levels', "it can't be encoded; for a command, `INVALID_COMMAND`"],
  ['library/node/calls/change-history', 'changes that a node keeps for `changes({ after })`', '{HISTORY_MAX}, or {HISTORY_BYTES_MAX bytes}', '`READER_TOO_SLOW`'],
  ['library/node/formats/envelope', 'an idempotency key', '{KEY_LENGTH_MAX} characters', INVALID],
  ['library/node/tables/key-table', 'idempotency keys of the last 24 hours', '{KEYS_MAX}, or {KEYS_BYTES_MAX bytes} with their results', 'the oldest lose their results'],
  ['library/node/tables/spent-keys', 'idempotency keys without their results', '{SPENT_MAX}', 'the oldest are forgotten'],
  ['shared/coordination/locks/lock', 'the name of a lock or an election', '{NAME_LENGTH_MAX} characters', INVALID],
  ['shared/coordination/schedules/definition', 'the name of a schedule', '{NAME_LENGTH_MAX} characters', INVALID],
  ['shared/coordination/schedules/stored/limits', 'stored schedules', '{STORED_MAX}, with {DATA_BYTES_MAX bytes} of data each and {TOTAL_BYTES_MAX bytes} in total', '`TOO_LARGE`'],
];

// biome-ignore format: one row a line
const SERVER: readonly Row[] = [
  ['etcd/server/services/answer-steps', 'server: the answer to a read', '{READ_BYTES_MAX bytes}, or an eighth of the heap if that is less', '`RESOURCE_EXHAUSTED`'],
  ['etcd/kv/mvcc/response-budget', 'server: key-value pairs in the answer to a transaction, a deletion or a sorted read, and in all answers of one batch of writes', 'a third of the heap, at {ITEM_HEAP_BYTES} bytes for each. The keys and values of a batch may be as large as the heap', '`RESOURCE_EXHAUSTED`; a write is applied'],
  ['etcd/server/services/watch-stream', 'server: watches', 'as many as fit in a quarter of the heap', 'a new watch is canceled'],
  ['etcd/server/config/config', 'server: data in the store (`--quota-backend-bytes`)', '2 GiB', 'the alarm `NOSPACE`'],
  ['etcd/server/access/password-job', 'server: a password', '{PASSWORD_BYTES_MAX} bytes', 'refused'],
];

export const sqliteLimits = () => SQLITE.map(cellsOf);
export const libraryLimits = () => LIBRARY.map(cellsOf);
export const serverLimits = () => SERVER.map(cellsOf);

export function bytes(size: number): string {
  return size < 1024 ** 2 ? `${size / 1024} KiB` : `${size / 1024 ** 2} MiB`;
}

export function count(value: number): string {
  return value.toLocaleString('en-US');
}

const UNITS = { count, bytes, seconds: (ms: number) => `${count(ms / 1000)} seconds` };

function cellsOf([file, what, limit, beyond]: Row): string[] {
  const filled = limit.replace(
    /\{(\w+)(?: (bytes|seconds))?\}/g,
    (_, name: string, unit: keyof typeof UNITS = 'count') =>
      UNITS[unit](constantIn(`src/${file}.ts`, name)),
  );
  return [what, filled, beyond];
}

/** The product of numbers that the definition begins with. */
function constantIn(path: string, name: string): number {
  const definition = new RegExp(`\\b${name}(?: =|:) (?:Math\\.min\\()?([\\d_]+(?: \\* [\\d_]+)*)`);
  const product = definition.exec(readFileSync(path, 'utf8'))?.[1];
  if (product === undefined) throw new Error(`${path} has no numeric constant ${name}`);
  return product.split(' * ').reduce((all, factor) => all * Number(factor.replaceAll('_', '')), 1);
}
