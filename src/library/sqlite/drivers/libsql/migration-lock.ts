// Stock migrators read their table before they begin a transaction, so two nodes would run the same migration.

import { checkNames, invalid } from '../../../../core/base/check-options.ts';
import { LONG_HOLD_MS } from '../../../node/transactions/request.ts';
import type { Query, Result } from '../../engine/query.ts';
import { Client, clientOf, database, type SqlSource, TransactionClient } from '../client.ts';
import { Level } from '../nesting.ts';
import { libsqlClient } from './client.ts';
import type { LibsqlClient } from './types.ts';

const FINISHED = Symbol('finished');

/**
 * Runs a migrator while no other node writes, once this node has joined its cluster. Each transaction of the callback's
 * client is committed by itself, and stays if a later one fails. `holdMs` limits the time of each, and defaults to a minute.
 */
export async function withMigrationLock<T>(
  node: SqlSource,
  callback: (client: LibsqlClient) => T | PromiseLike<T>,
  options: { readonly holdMs?: number } = {},
): Promise<T> {
  checkNames(options, ['holdMs']);
  if (typeof callback !== 'function') throw invalid('withMigrationLock() needs a callback.');
  const { holdMs = LONG_HOLD_MS } = options;
  const client = clientOf(database(node));
  await client.started();
  let result!: T;
  const run = async (holder: TransactionClient): Promise<never> => {
    result = await callback(libsqlClient(new HoldingClient(holder)));
    // A return would commit a transaction that the callback has left open.
    throw FINISHED;
  };
  await client.transaction(run, { holdMs }).catch(error => {
    if (error !== FINISHED) throw error;
  });
  return result;
}

/** Runs one transaction at a time, without giving up the write lock. */
class HoldingClient extends Client {
  readonly #holder: TransactionClient;
  #last: Promise<unknown> = Promise.resolve();

  constructor(holder: TransactionClient) {
    super();
    this.#holder = holder;
  }

  execute(query: Query): Promise<Result> {
    if (query.kind === 'read') return this.#holder.execute(query);
    return this.transaction(transaction => transaction.execute(query));
  }

  transaction<T>(callback: (transaction: TransactionClient) => T | PromiseLike<T>): Promise<T> {
    const { scope } = this.#holder;
    const ended = this.#last.then(async () => {
      try {
        const result = await new TransactionClient(scope, new Level()).call(callback);
        await scope.commit();
        return result;
      } catch (error) {
        if (scope.isOpen) await scope.rollBack();
        throw error;
      }
    });
    this.#last = ended.catch(() => {});
    return ended;
  }
}
