// sqliteDatabase() with a log of release 0.7, for the statements whose results 0.8 has corrected.

import { describe, expect, test } from 'vitest';
import type { SqlClient, SqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { hasHistory } from '../../support/released.ts';
import { CURRENT, clusterOf, type Release } from './two-releases.ts';

const JOBS = 'CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue, state, priority)';
const INDEXES =
  'CREATE INDEX by_queue ON jobs (queue); CREATE INDEX by_state ON jobs (state, priority)';
const SCHEMA = `${JOBS}; ${INDEXES}; CREATE TABLE picks (job); CREATE VIRTUAL TABLE search USING fts5(body);
  CREATE TABLE roles (id INTEGER PRIMARY KEY); CREATE TABLE grants (role REFERENCES roles ON DELETE CASCADE);
  CREATE TABLE teams (id INTEGER PRIMARY KEY); CREATE TABLE members (team REFERENCES teams);
  INSERT INTO roles VALUES (1); INSERT INTO grants VALUES (1); INSERT INTO teams VALUES (1); INSERT INTO members VALUES (1);
  WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 120) INSERT INTO jobs SELECT i, i % 40, 'new', 200 - i FROM n`;
/** Picks job 87 in format 8, and job 7 with the statistics that the old table has left. */
const REBUILD_AND_PICK = `ANALYZE; ALTER TABLE jobs RENAME TO old; ${JOBS}; INSERT INTO jobs SELECT * FROM old; DROP TABLE old;
  ${INDEXES}; INSERT INTO picks SELECT id FROM jobs WHERE queue = 7 AND state = 'new' AND priority > 0 LIMIT 1`;

const picksIn = async (db: SqlClient) => (await db.values('SELECT job FROM picks')).flat();

describe.runIf(hasHistory())('sqliteDatabase() of 0.7', { timeout: 180_000 }, () => {
  test('has written a log that replays with its results', async () => {
    const { previous, start } = await clusterOf<SqliteDatabase>(1, 'be93170');
    const open = async (release: Release) =>
      release.database(await start(1, release, release.sqliteDatabase()));
    const old = await open(previous);
    await old.exec(`${SCHEMA}; ${REBUILD_AND_PICK}`);
    await old.exec('DELETE FROM roles; INSERT INTO roles VALUES (1); PRAGMA foreign_keys = OFF');
    const ambiguous = () => old.run('INSERT INTO picks VALUES (:id), (@id)', { id: 1 });
    await ambiguous().catch(ambiguous);
    const picks = await picksIn(old);
    expect(picks[0]).toBe(87);
    const db = await open(CURRENT);
    expect(await picksIn(db)).toEqual(picks);
    expect(await db.values('SELECT * FROM grants')).toEqual([[1]]);
  });
});
