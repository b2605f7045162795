// runMigrations(): the migration lock, with foreign keys off.

import { invalid } from '../../core/base/check-options.ts';
import {
  checkMigrationOptions,
  type MigrationOptions,
} from '../sqlite/drivers/libsql/migration-lock.ts';
import type { SqlSource } from '../sqlite/drivers/sql-client.ts';
import { migrateWhenFree } from './migrate-when-free.ts';

/**
 * Runs an ORM's migrator within withMigrationLock(), whose options it takes. Foreign keys are off meanwhile, so that the
 * migrator can rebuild a table without deleting its child rows. It waits for as long as another replica migrates.
 */
export async function runMigrations<T>(
  node: SqlSource,
  migrator: () => T | PromiseLike<T>,
  options?: MigrationOptions,
): Promise<T> {
  if (typeof migrator !== 'function')
    throw invalid('runMigrations(node, migrator) needs a function that runs the migrations.');
  checkMigrationOptions(options ?? {});
  return migrateWhenFree(
    node,
    async client => {
      await client.execute('PRAGMA foreign_keys = OFF');
      return migrator();
    },
    options,
  );
}
