// withMigrationLock(). Stock migrators read their table before they begin a transaction, so two nodes would run the same migration.

import { checkNames, invalid, wrongValue } from '../../../../core/base/check-options.ts';
import { checkTransactionOptions, LONG_HOLD_MS } from '../../../node/transactions/request.ts';
import type { Query, Result } from '../../engine/query.ts';
import { Client, executeIn, TransactionClient } from '../client.ts';
import { enclosing } from '../enclosing.ts';
import { LockedMigrator, type Migrator, UnlockedMigrator } from '../migrator.ts';
import { Level } from '../nesting.ts';
import { clientOf, database } from '../node-client.ts';
import type { SqlSource } from '../sql-client.ts';
import { libsqlClient } from './client.ts';
import { MigratedRelease } from './migrated-release.ts';
import type { LibsqlClient } from './types.ts';

const FINISHED = Symbol('finished');
const RELEASE_LENGTH_MAX = 255;

export interface MigrationOptions {
  /** The time for each transaction while the lock is held. Default: a minute. */
  readonly holdMs?: number;
  /**
   * The name of the application's release, such as its commit. If the last migration has finished and had this name, the
   * callback runs without the lock, and a statement of it that would change the schema is refused.
   */
  readonly release?: string | undefined;
}

/**
 * Runs a migrator while no other node writes, once this node has joined its cluster. The callback may use its argument, or
 * any other client of this node, and they share one `foreign_keys` until it ends. Each transaction is committed by itself,
 * and stays if a later one fails.
 */
export async function withMigrationLock<T>(
  node: SqlSource,
  callback: (client: LibsqlClient) => T | PromiseLike<T>,
  options: MigrationOptions = {},
): Promise<T> {
  checkNames(options, ['holdMs', 'release']);
  if (typeof callback !== 'function') throw invalid('withMigrationLock() needs a callback.');
  const { holdMs = LONG_HOLD_MS, release } = options;
  checkTransactionOptions({ holdMs });
  checkRelease(release);
  const client = clientOf(database(node));
  const source = client.source!;
  await client.started();
  // A nested call belongs to the migration around it, whose release counts.
  const outer = client.migrator;
  if (outer instanceof UnlockedMigrator)
    return callback(libsqlClient(client.with({ migrator: outer })));
  const migrated = outer === null ? new MigratedRelease(source, release) : null;
  const call = (migrator: Migrator, own: Client): Promise<T> =>
    migrator.call(() => enclosing.run(undefined, callback, libsqlClient(own)));
  let outcome: { readonly result: T } | undefined;
  let migrator: LockedMigrator | undefined;
  const run = async (holder: TransactionClient): Promise<never> => {
    // The reads of other clients must see the transactions before this one.
    await holder.scope.useAlone(() => {});
    // Another node of this release may have migrated while this one waited for the lock.
    if (await migrated?.isCurrent()) throw FINISHED;
    await migrated?.begin();
    migrator = new LockedMigrator(source, holder.scope);
    outcome = { result: await call(migrator, new HoldingClient(holder, migrator)) };
    // Without the lock, the callback may have swallowed the failures of its statements.
    if (holder.scope.isOpen) await migrated?.finish();
    // The callback has committed or rolled back all its transactions, so this rollback undoes nothing.
    throw FINISHED;
  };
  if (!(await migrated?.isCurrent()))
    await client.transaction(run, { holdMs }).catch(error => {
      if (error === FINISHED) return;
      migrator?.abort(error);
      throw error;
    });
  if (outcome !== undefined) return outcome.result;
  const unlocked = new UnlockedMigrator(source, release!);
  return call(unlocked, client.with({ migrator: unlocked }));
}

function checkRelease(release: unknown): void {
  const isName = typeof release === 'string' && release.trim() !== '';
  if (release !== undefined && !(isName && release.length <= RELEASE_LENGTH_MAX))
    throw wrongValue('release', release, `a string of 1 to ${RELEASE_LENGTH_MAX} characters`);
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
