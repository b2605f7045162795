// migratePrisma(): does the work of `prisma migrate deploy`, which can open only a file.

import { createHash, randomUUID } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { invalid } from '../../../../core/base/check-options.ts';
import { messageOf } from '../../../../core/base/errors.ts';
import { ownError } from '../../../../core/base/own-error.ts';
import { scriptIn } from '../../sql/encoding.ts';
import { withMigrationLock } from '../libsql/migration-lock.ts';
import { clientOf, database } from '../node-client.ts';
import { nodeOf, type SqlClient, type SqlSource } from '../sql-client.ts';

/** The columns are Prisma's, so an imported or exported database keeps its history. */
const TABLE = `CREATE TABLE IF NOT EXISTS _prisma_migrations (
  id TEXT PRIMARY KEY NOT NULL, checksum TEXT NOT NULL, finished_at DATETIME, migration_name TEXT NOT NULL, logs TEXT,
  rolled_back_at DATETIME, started_at DATETIME NOT NULL DEFAULT current_timestamp,
  applied_steps_count INTEGER UNSIGNED NOT NULL DEFAULT 0)`;
const HISTORY =
  'SELECT migration_name, checksum, finished_at FROM _prisma_migrations WHERE rolled_back_at IS NULL';
const RECORD = `INSERT INTO _prisma_migrations (id, checksum, migration_name, started_at, finished_at, applied_steps_count)
  VALUES (?, ?, ?, ?, ?, 1)`;

interface Migration {
  readonly name: string;
  readonly bytes: Buffer;
}

/**
 * Applies the new migrations of Prisma's folder, such as `prisma/migrations`, and resolves to their names. All nodes may call
 * it at once. Each migration is a transaction of up to `holdMs`, by default a minute.
 */
export async function migratePrisma(
  node: SqlSource,
  folder: string,
  options: { readonly holdMs?: number } = {},
): Promise<string[]> {
  const db = clientOf(database(node));
  const migrations = await migrationsIn(folder).catch(error => {
    throw invalid(
      `migratePrisma() needs Prisma's folder of migrations, with a migration.sql in each subfolder: ${messageOf(error)}`,
    );
  });
  const migrate = async (): Promise<string[]> => {
    const applied = await checksumsIn(db);
    for (const migration of migrations) {
      const checksum = applied.get(migration.name);
      if (checksum === undefined) await apply(db, migration);
      else if (!matches(migration.bytes, checksum))
        nodeOf(db.source!).inspector.warn(
          `the migration ${migration.name} was edited after it had been applied, and does not run again. Put the change into a new migration.`,
        );
    }
    return migrations.map(({ name }) => name).filter(name => !applied.has(name));
  };
  return withMigrationLock(node, migrate, options);
}

async function migrationsIn(folder: string): Promise<Migration[]> {
  const entries = await readdir(folder, { withFileTypes: true });
  const names = entries
    .filter(entry => !entry.isFile() && !/^\.|\.toml$/.test(entry.name))
    .map(({ name }) => name);
  const migrations: Migration[] = [];
  for (const name of names.sort())
    migrations.push({ name, bytes: await readFile(join(folder, name, 'migration.sql')) });
  return migrations;
}

async function checksumsIn(db: SqlClient): Promise<Map<string, string>> {
  await db.exec(TABLE);
  const history = await db.values<[name: string, checksum: string, finishedAt: unknown]>(HISTORY);
  const failed = history.find(([, , finishedAt]) => finishedAt === null);
  if (failed === undefined) return new Map(history.map(([name, checksum]) => [name, checksum]));
  throw invalid(
    `Prisma has left the migration ${failed[0]} unfinished, so no other has run. Complete it and set its finished_at in _prisma_migrations, or undo it and set its rolled_back_at.`,
  );
}

async function apply(db: SqlClient, { name, bytes }: Migration): Promise<void> {
  const script = scriptIn(bytes, `the migration ${name}`);
  const startedAt = Date.now();
  try {
    await db.transaction(async tx => {
      await tx.exec(script);
      await tx.run(RECORD, randomUUID(), checksumOf(bytes), name, startedAt, Date.now());
    });
  } catch (error) {
    throw Object.assign(ownError(error as Error), {
      message: `the migration ${name} has failed: ${messageOf(error)}`,
    });
  }
}

/** Compares a script with its checksum, with either kind of line ending, because Git may have converted them. */
function matches(bytes: Buffer, checksum: string): boolean {
  const texts = ['$&', '\n', '\r\n'].map(end => bytes.toString().replace(/\r?\n/g, end));
  return [bytes, ...texts].some(script => checksumOf(script) === checksum);
}

function checksumOf(script: Buffer | string): string {
  return createHash('sha256').update(script).digest('hex');
}
