// Stock migrators read their table before they begin a transaction, so two nodes would run the same migration.

import { checkNames, invalid } from '../../../../core/base/check-options.ts';
import { LONG_HOLD_MS } from '../../../node/transactions/request.ts';
import type { Query, Result } from '../../engine/query.ts';
import { Client, executeIn, TransactionClient } from '../client.ts';
import { enclosing } from '../enclosing.ts';
import { Migrator } from '../migrator.ts';
import { Level } from '../nesting.ts';
import { clientOf, database } from '../node-client.ts';
import type { SqlSource } from '../sql-client.ts';
import { libsqlClient } from './client.ts';
import type { LibsqlClient } from './types.ts';

const FINISHED = Symbol('finished');

/**
 * Runs a migrator while no other node writes, once this node has joined its cluster. The callback may use its argument, or
 * any other client of this node, and they share one `foreign_keys` until it ends. Each transaction is committed by itself,
 * and stays if a later one fails. `holdMs` limits the time of each, and defaults to a minute.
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
  let migrator: Migrator | undefined;
  const run = async (holder: TransactionClient): Promise<never> => {
    // The reads of other clients must see the transactions before this one.
    await holder.scope.useAlone(() => {});
    migrator = new Migrator(client.source!, holder.scope);
    const own = libsqlClient(new HoldingClient(holder, migrator));
    result = await migrator.call(() => enclosing.run(undefined, callback, own));
    // All is committed or rolled back by now.
    throw FINISHED;
  };
  await client.transaction(run, { holdMs }).catch(error => {
    if (error === FINISHED) return;
    migrator?.abort(error);
    throw error;
  });
  return result;
}

/** The callback's argument, which needs no async context. */
class HoldingClient extends Client {
  readonly #holder: TransactionClient;
  readonly #migrator: Migrator;

  constructor(holder: TransactionClient, migrator: Migrator) {
    super();
    this.#holder = holder;
    this.#migrator = migrator;
  }

  override get migrator(): Migrator {
    return this.#migrator;
  }

  override get holdsMigrationLock(): boolean {
    return true;
  }

  execute(query: Query): Promise<Result> {
    if (query.kind === 'read') return this.#holder.execute(query);
    return this.#migrator.runStatements(scope => executeIn(scope, query));
  }

  transaction<T>(callback: (transaction: TransactionClient) => T | PromiseLike<T>): Promise<T> {
    return this.#migrator.run(scope => new TransactionClient(scope, new Level()).call(callback));
  }
}
