// The rows of the limits table whose values are private constants of a module. `{NAME}` in a row stands for the
// constant as a count, `{NAME bytes}` as a size, and `{NAME seconds}` as a time. All are read from the source,
// so the table can't fall behind.

import { readFileSync } from 'node:fs';

/** The file below src/, then the cells: what, limit, beyond it. */
type Row = readonly [file: string, what: string, limit: string, beyond: string];

const INVALID = '`INVALID_OPTION`';
const ROLLED_BACK = '`TIMEOUT`; it is rolled back';
const NO_START = 'the server does not start';
const TOO_MANY = '"too many requests"';
const USAGE = 'a usage error';

// biome-ignore format: one row a line
const SQLITE: readonly Row[] = [
  ['library/node/transactions/request', 'SQLite: the time of a transaction', '{HOLD_MS seconds}, or its [`holdMs`](sqlite-database.md#options-of-a-transaction) of up to {HOLD_MS_MAX seconds}', ROLLED_BACK],
  ['library/node/transactions/request', 'SQLite: the time of a transaction with [`extendHold`](libsql.md#transactions-and-the-write-lock), as in an unedited application', '{LONG_HOLD_MS seconds}, with at most {HOLD_MS seconds} between two statements', ROLLED_BACK],
  ['library/node/transactions/request', 'SQLite: the time of a migration', '{LONG_HOLD_MS seconds}, or the `holdMs` of [its lock](libsql.md#the-migration-lock)', ROLLED_BACK],
  ['library/sqlite/machine/drafts', "SQLite: a transaction's statements that write, with their parameters, as JSON", '{TRANSACTION_BYTES_MAX bytes}. A BLOB counts a third more than its size. The number of changed rows has no limit', '`TOO_LARGE`; it is rolled back'],
  ['library/node/transactions/request', 'SQLite: the result of a transaction with an idempotency key', '{RESULT_BYTES_MAX bytes}', '`INVALID_RESULT`; it is rolled back'],
  ['library/node/transactions/transaction-queue', 'SQLite: transactions that wait in one node', '{WAITING_MAX}', '`OVERLOADED`'],
  ['library/node/transactions/result-queue', 'SQLite: results that wait for their callers in one node', '{WAITING_MAX}', '`OVERLOADED`'],
];

// biome-ignore format: one row a line
const LIBRARY: readonly Row[] = [
  ['library/node/calls/session-client', 'commands that queue in one session', '{WAITING_MAX}', '`OVERLOADED`'],
  ['library/instances/guests/messages', 'bytes of the calls that wait in a guest', '{GUEST_MESSAGE_BYTES_MAX bytes}', '`OVERLOADED`'],
  ['library/instances/guests/messages', 'a result that is sent to a guest', '{GUEST_MESSAGE_BYTES_MAX bytes}', '`RESULT_LOST`'],
  ['core/base/json-codec', 'nesting of a command, result or state in the default codec', '{DEPTH_MAX} levels', "it can't be encoded; for a command, `INVALID_COMMAND`"],
  ['library/node/calls/change-feed', 'unread changes of a stream (`bufferMax`)', '{BUFFER_MAX}', '`READER_TOO_SLOW`'],
  ['library/node/calls/change-history', 'changes that a node keeps for `changes({ after })`', '{HISTORY_MAX}, or {HISTORY_BYTES_MAX bytes}', '`READER_TOO_SLOW`'],
  ['library/node/formats/envelope', 'an idempotency key', '{KEY_LENGTH_MAX} characters', INVALID],
  ['library/node/tables/key-table', 'idempotency keys of the last 24 hours', '{KEYS_MAX}, or {KEYS_BYTES_MAX bytes} with their results', 'the oldest are forgotten'],
  ['shared/coordination/locks/lock', 'the name of a lock or an election', '{NAME_LENGTH_MAX} characters', INVALID],
  ['shared/coordination/schedules/definition', 'the name of a schedule', '{NAME_LENGTH_MAX} characters', INVALID],
  ['library/instances/base/options', 'the options `cluster` and `zone`', '{NAME_LENGTH_MAX} characters', INVALID],
  ['shared/coordination/schedules/run-queue', "missed runs that a schedule keeps with `missed: 'run-all'`", '{WAITING_MAX}', 'the oldest are dropped'],
  ['shared/coordination/schedules/run-queue', 'attempts in the history of a schedule', '{HISTORY_MAX}', 'the oldest are dropped'],
  ['shared/coordination/schedules/stored/limits', 'stored schedules', '{STORED_MAX}, with {DATA_BYTES_MAX bytes} of data each and {TOTAL_BYTES_MAX bytes} in total', '`TOO_LARGE`'],
  ['library/node/open/check-node-options', 'the option `name`', '{NAME_LENGTH_MAX} characters', INVALID],
  ['shared/coordination/schedules/failure', 'the recorded error of a scheduled run', '{TEXT_LENGTH_MAX} characters', 'cut off'],
  ['library/node/formats/envelope', '`tracestate` of a command', '{TRACESTATE_LENGTH_MAX} characters', 'left out'],
  ['core/wire/introduction', "a member's address", '512 bytes; in the server, a host name of 255', '`INVALID_OPTION`; the server refuses the URL'],
  ['core/wire/introduction', 'members, with those that are being added', '4,096, and 240 KiB for their addresses', INVALID],
  ['library/node/dev/dev-cluster', 'nodes of `devCluster()`', '{NODES_MAX}', INVALID],
];

// biome-ignore format: one row a line
const SERVER_AND_TOOLS: readonly Row[] = [
  ['etcd/kv/commands/validate', 'server: operations of a transaction, with all nested ones', '{OPS_IN_ALL_MAX}, or `--max-txn-ops` if that is more', 'refused'],
  ['etcd/api/proto-reader', 'server: nesting of a protobuf message', '{DEPTH_MAX} levels', 'refused'],
  ['etcd/grpc/options', 'server: headers of a gRPC call', '{headerListBytesMax bytes}', 'HTTP 431'],
  ['etcd/server/network/listen', "server: headers of an HTTP/1.1 request (Node's `--max-http-header-size`)", '16 KiB', 'HTTP 431'],
  ['etcd/server/network/listen', 'server: pipelined HTTP/1.1 requests without an answer', '{HTTP_PIPELINED_MAX}', 'the connection is closed'],
  ['etcd/server/gateway/json-objects', 'server: a request to the JSON gateway', 'the largest gRPC message in base64, {VALUES_MAX} values, {DEPTH_MAX} levels', 'refused'],
  ['etcd/server/services/answer-steps', 'server: the answer to a read', '{READ_BYTES_MAX bytes}, or an eighth of the heap if that is less', '`RESOURCE_EXHAUSTED`'],
  ['etcd/kv/mvcc/response-budget', 'server: key-value pairs in the answer to a transaction, a deletion or a sorted read, and in all answers of one batch of writes', 'a third of the heap, at {ITEM_HEAP_BYTES} bytes for each. The keys and values of a batch may be as large as the heap', '`RESOURCE_EXHAUSTED`; a write is applied'],
  ['etcd/server/services/watch-stream', 'server: watches', 'as many as fit in a quarter of the heap', 'a new watch is canceled'],
  ['etcd/server/config/config', 'server: data in the store (`--quota-backend-bytes`)', '2 GiB', 'the alarm `NOSPACE`'],
  ['etcd/kv/mvcc/lease-table', 'server: the TTL of a lease', '{TTL_MAX} s', 'refused'],
  ['etcd/server/formats/caller-header', 'server: the name of a user or a role', '{NAME_BYTES_MAX} bytes', 'refused'],
  ['etcd/server/access/password-job', 'server: a password', '{PASSWORD_BYTES_MAX} bytes', 'refused'],
  ['etcd/server/access/passwords', 'server: passwords that wait to be hashed or checked', '{WAITING_MAX}', TOO_MANY],
  ['etcd/server/access/tokens', 'server: an authentication token', '{TOKEN_CHARS_MAX} characters', 'it is invalid'],
  ['etcd/server/access/alarm-table', 'server: active alarms', '{ALARMS_MAX}', TOO_MANY],
  ['etcd/server/network/unix-socket', 'server: the path of a Unix socket', '107 bytes on Linux, 103 elsewhere', NO_START],
  ['cli/serve/config-yaml', 'server: `--config-file`', '{FILE_BYTES_MAX bytes}, {TOKENS_MAX} YAML tokens, {DEPTH_MAX} levels of brackets', NO_START],
  ['etcd/server/config/config', 'server: the value of `--max-request-bytes`', 'less than {REQUEST_BYTES_MAX bytes}', NO_START],
  ['etcd/server/config/config', 'server: the value of `--election-timeout`', '{ELECTION_TIMEOUT_MAX_MS} ms', NO_START],
  ['etcd/grpc/client/channel', 'client: calls that wait for a connection (`channel.pendingCallsMax`)', '{PENDING_CALLS_MAX}', 'refused'],
  ['cli/terminal/stdin', 'command line: standard input', '{INPUT_BYTES_MAX bytes}', USAGE],
  ['cli/terminal/session', 'command line: `--endpoints`', '{ENDPOINTS_MAX}', USAGE],
  ['cli/terminal/values', 'command line: a duration', '{DURATION_MAX_HOURS} hours; 10 years for `--auto-compaction-retention`', USAGE],
  ['etcd/server/backup/bolt-reader', 'backup file: a page, and the depth of its tree', '{LONG_PAGE_BYTES_MAX bytes}, {DEPTH_MAX} levels', 'refused as damaged'],
  ['verify/check/readers/edn', 'checkers: nesting of EDN', '{DEPTH_MAX} levels', 'an `EdnError`'],
];

export const sqliteLimits = () => SQLITE.map(cellsOf);
export const libraryLimits = () => LIBRARY.map(cellsOf);
export const serverAndToolLimits = () => SERVER_AND_TOOLS.map(cellsOf);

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
