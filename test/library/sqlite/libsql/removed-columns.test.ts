import { describe, expect, test } from 'vitest';
import { runMigrations } from '../../../../src/library/app/run-migrations.ts';
import { memoryCluster } from '../database.ts';

const REBUILD = (columns: string): string[] => [
  `CREATE TABLE copy AS SELECT ${columns} FROM users`,
  'DROP TABLE users',
  'ALTER TABLE copy RENAME TO users',
];

async function warningsOf(statements: readonly string[]): Promise<string[]> {
  const { cluster, db, log } = await memoryCluster(1);
  await db.exec('CREATE TABLE users (email, phone); CREATE VIRTUAL TABLE words USING fts5(text)');
  const migration = runMigrations(cluster, async () => {
    for (const sql of statements) await db.exec(sql);
  });
  if (statements.includes('FAIL')) await expect(migration).rejects.toThrow('FAIL');
  else await migration;
  return log.filter(line => line.includes('has removed'));
}

describe('a migration', () => {
  test.each([
    ['the column users.phone', REBUILD('email')],
    ['the column users.phone', REBUILD('email, NULL AS mobile')],
    ['the table users', ['DROP TABLE users', 'FAIL']],
  ])('that removes %s names it, and the time to restore', async (name, statements) => {
    const advice = /restore to a time before \d{4}-.*Z /.source;
    expect(await warningsOf(statements)).toEqual([
      expect.stringMatching(`removed or renamed ${name}\\. .*${advice}`),
    ]);
  });

  test('that rebuilds a table with all its columns gets no warning', async () => {
    expect(await warningsOf(REBUILD('*, NULL AS name'))).toEqual([]);
  });
});
