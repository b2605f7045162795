// Parses a pipeline of Hrana 2 or 3, libSQL's protocol, from JSON. A malformed one is refused before any part of it runs.

import type { SqlValue } from '../../database.ts';

const CONDITION_DEPTH_MAX = 20;
const STATEMENTS_MAX = 50_000;

/** An error that refuses the whole HTTP request, and not only one of its statements. */
export class HttpError extends Error {
  readonly status: number;
  readonly code: string;

  constructor(status: number, code: string, message: string) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** SQL, or the id of a stored text. */
export type Text = string | number;

export interface Statement {
  readonly text: Text;
  readonly values: SqlValue[];
  readonly named: ReadonlyMap<string, SqlValue>;
  readonly wantsRows: boolean;
}

export type StepOutcome = 'ok' | 'error' | 'skipped';

export interface Step {
  readonly statement: Statement;
  readonly condition: (earlier: readonly StepOutcome[], isAutocommit: boolean) => boolean;
}

export type StreamRequest =
  | { readonly type: 'close' | 'get_autocommit' }
  | { readonly type: 'execute'; readonly statement: Statement }
  | { readonly type: 'batch'; readonly steps: readonly Step[] }
  | { readonly type: 'sequence' | 'describe'; readonly text: Text }
  | { readonly type: 'store_sql'; readonly id: number; readonly sql: string }
  | { readonly type: 'close_sql'; readonly id: number };

/** Parses the body of a pipeline or cursor request. A cursor is a pipeline of one batch. */
export function pipelineOf(
  body: string,
  isCursor: boolean,
): { baton: string | null; requests: unknown } {
  let json: unknown;
  try {
    json = JSON.parse(body);
  } catch {
    throw malformed('the body', 'JSON');
  }
  const { baton = null, requests, batch } = object(json, 'the body');
  return {
    baton: baton === null ? null : string(baton, 'baton'),
    requests: isCursor ? [{ type: 'batch', batch }] : requests,
  };
}

export function requestsOf(json: unknown): StreamRequest[] {
  const requests = array(json, 'requests').map(requestOf);
  const count = requests.reduce((sum, one) => sum + ('steps' in one ? one.steps.length : 1), 0);
  if (count <= STATEMENTS_MAX) return requests;
  throw new HttpError(
    413,
    'TOO_LARGE',
    `a request can have ${STATEMENTS_MAX} statements. Split it.`,
  );
}

function requestOf(json: unknown): StreamRequest {
  const { type, stmt, batch, sql, sql_id } = object(json, 'a request');
  switch (type) {
    case 'close':
    case 'get_autocommit':
      return { type };
    case 'execute':
      return { type, statement: statementOf(stmt) };
    case 'batch':
      return { type, steps: array(object(batch, 'batch')['steps'], 'steps').map(stepOf) };
    case 'describe':
    case 'sequence':
      return { type, text: textOf(sql, sql_id) };
    case 'store_sql':
      return { type, id: integer(sql_id, 'sql_id'), sql: string(sql, 'sql') };
    case 'close_sql':
      return { type, id: integer(sql_id, 'sql_id') };
    default:
      throw malformed('the type of a request', 'one of Hrana 3');
  }
}

function stepOf(json: unknown, position: number): Step {
  const { stmt, condition = null } = object(json, 'a step');
  return {
    statement: statementOf(stmt),
    condition: condition === null ? () => true : conditionOf(condition, position, 1),
  };
}

function conditionOf(json: unknown, position: number, depth: number): Step['condition'] {
  if (depth > CONDITION_DEPTH_MAX)
    throw malformed('a condition', `at most ${CONDITION_DEPTH_MAX} levels deep`);
  const { type, step, cond, conds } = object(json, 'a condition');
  if (type === 'is_autocommit') return (_, isAutocommit) => isAutocommit;
  if (type === 'ok' || type === 'error') {
    const at = integer(step, 'step');
    if (at < 0 || at >= position) throw malformed('the step of a condition', 'an earlier one');
    return earlier => earlier[at] === type;
  }
  if (type !== 'not' && type !== 'and' && type !== 'or')
    throw malformed('the type of a condition', 'one of Hrana 3');
  const parts = (type === 'not' ? [cond] : array(conds, 'conds')).map(part =>
    conditionOf(part, position, depth + 1),
  );
  if (type === 'not') return (...state) => !parts[0]!(...state);
  return (...state) => parts[type === 'and' ? 'every' : 'some'](holds => holds(...state));
}

function statementOf(json: unknown): Statement {
  const { sql, sql_id, args, named_args, want_rows } = object(json, 'stmt');
  const named = array(named_args ?? [], 'named_args').map(one => object(one, 'a named argument'));
  return {
    text: textOf(sql, sql_id),
    values: array(args ?? [], 'args').map(sqlValueOf),
    named: new Map(named.map(({ name, value }) => [string(name, 'name'), sqlValueOf(value)])),
    wantsRows: want_rows !== false,
  };
}

function textOf(sql: unknown = null, id: unknown = null): Text {
  if ((sql === null) === (id === null)) throw malformed('exactly one of sql and sql_id', 'given');
  return sql === null ? integer(id, 'sql_id') : string(sql, 'sql');
}

function sqlValueOf(json: unknown): SqlValue {
  const { type, value, base64 } = object(json, 'a value');
  if (type === 'null') return null;
  if (type === 'text') return string(value, 'a text');
  if (type === 'float' && Number.isFinite(value)) return value as number;
  if (type === 'blob' && /^[\w+/-]*={0,2}$/.test(string(base64, 'base64')))
    return Buffer.from(base64 as string, 'base64');
  if (type === 'integer' && /^-?\d{1,19}$/.test(string(value, 'an integer'))) {
    const number = BigInt(value as string);
    if (BigInt.asIntN(64, number) === number) return number;
  }
  throw malformed(
    'a value',
    'null, a text, a finite float, a blob in base64 or an integer of 64 bits',
  );
}

function object(json: unknown, name: string): Record<string, unknown> {
  if (typeof json !== 'object' || json === null) throw malformed(name, 'an object');
  return json as Record<string, unknown>;
}

function array(json: unknown, name: string): unknown[] {
  if (!Array.isArray(json)) throw malformed(name, 'an array');
  return json;
}

function string(json: unknown, name: string): string {
  if (typeof json !== 'string') throw malformed(name, 'a string');
  return json;
}

function integer(json: unknown, name: string): number {
  if (!Number.isSafeInteger(json)) throw malformed(name, 'an integer');
  return json as number;
}

function malformed(name: string, expected: string): HttpError {
  return new HttpError(400, 'BAD_REQUEST', `${name} must be ${expected}. Nothing has run.`);
}
