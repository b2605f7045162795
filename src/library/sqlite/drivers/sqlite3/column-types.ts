// Before a query, Sequelize asks for the types of its columns, and ignores a failure of that request. It would then return JSON
// and dates as text, and a later update would store the damaged value. So the query fails with the same error.

import { AsyncLocalStorage } from 'node:async_hooks';
import { KontikiError } from '../../../../core/base/errors.ts';
import { isPromise } from '../../../node/formats/reply.ts';
import { pragmaOf } from '../../sql/control-statements.ts';

/** The calls of one async function that was given to serialize(). Sequelize has one for each query. */
interface Group {
  isRunning: boolean;
  /** The errors of PRAGMA table_info, by table. */
  readonly failures: Map<string | null, unknown>;
}

// The requests of Sequelize share a connection, so the connection can't keep the error for the next query.
const current = new AsyncLocalStorage<Group>();

export function asOneGroup(calls: () => unknown): void {
  const group: Group = { isRunning: true, failures: new Map() };
  let result: unknown;
  const end = () => {
    group.isRunning = false;
  };
  try {
    result = current.run(group, calls);
  } finally {
    // A rejection stays unhandled, as with `sqlite3`.
    if (isPromise(result)) void Promise.resolve(result).finally(end);
    else end();
  }
}

type Runner = <T>(call: () => Promise<T>) => Promise<T>;

const directly: Runner = call => call();

/** Returns a function that makes the statement's call, or fails if its group has not got the column types that it has asked for. */
export function needingColumnTypes(sql: string): Runner {
  const group = current.getStore();
  if (!group?.isRunning) return directly;
  const { failures } = group;
  const pragma = typeof sql === 'string' ? pragmaOf(sql) : null;
  if (pragma?.name !== 'table_info') {
    const [cause] = failures.values();
    return failures.size === 0 ? directly : () => Promise.reject(missingTypesError(cause));
  }
  failures.delete(pragma.value);
  return call =>
    call().catch(error => {
      failures.set(pragma.value, error);
      throw error;
    });
}

function missingTypesError(cause: unknown): unknown {
  if (!(cause instanceof KontikiError)) return cause;
  const text = `the statement has not run, because the types of its columns could not be read: ${cause.text}`;
  return new KontikiError(cause.code, 'not-applied', text, { cause });
}
