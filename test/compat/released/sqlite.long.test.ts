// sqliteDatabase() with a log of release 0.7, for the statements whose results 0.8 has corrected.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import * as kontiki from '../../../src/library/entry/index.ts';
import * as sqlite from '../../../src/library/sqlite/index.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { buildReleased, hasHistory } from '../../support/released.ts';

const CURRENT = { ...kontiki, ...sqlite };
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

async function clusterOf(size: number) {
  const load = async (entry: string) => import(await buildReleased('be93170', entry));
  const previous: typeof CURRENT = {
    ...(await load('node/index')),
    ...(await load('sqlite/index')),
  };
  const root = temporaryDirectory();
  const peers = Object.fromEntries(
    (await freePorts(size)).map((port, i) => [i + 1, `127.0.0.1:${port}`]),
  );
  const nodes = new Map<number, kontiki.KontikiNode<sqlite.SqliteDatabase>>();
  onTestFinished(async () => {
    await Promise.all([...nodes.values()].map(node => node.close()));
    removeDirectory(root);
  });
  /** A node that has run before replays its whole log. */
  const start = async (id: number, release: typeof CURRENT) => {
    await nodes.get(id)?.kill();
    rmSync(join(root, `${id}/db`), { recursive: true, force: true });
    const node = await release.createNode({
      id,
      peers,
      storage: release.fileStorage(join(root, `${id}`)),
      transport: release.tcpTransport(),
      machine: release.sqliteDatabase(),
      requestTimeoutMs: 30_000,
      logger: { warn() {} },
    });
    nodes.set(id, node);
    await node.ready;
    return release.database(node);
  };
  return { previous, start };
}

const picksIn = async (db: sqlite.SqlClient) => (await db.values('SELECT job FROM picks')).flat();

describe.runIf(hasHistory())('sqliteDatabase() of 0.7', { timeout: 180_000 }, () => {
  test('has written a log that replays with its results', async () => {
    const { previous, start } = await clusterOf(1);
    const old = await start(1, previous);
    await old.exec(`${SCHEMA}; ${REBUILD_AND_PICK}`);
    await old.exec('DELETE FROM roles; INSERT INTO roles VALUES (1); PRAGMA foreign_keys = OFF');
    const ambiguous = () => old.run('INSERT INTO picks VALUES (:id), (@id)', { id: 1 });
    await ambiguous().catch(ambiguous);
    const picks = await picksIn(old);
    expect(picks[0]).toBe(87);
    const db = await start(1, CURRENT);
    expect(await picksIn(db)).toEqual(picks);
    expect(await db.values('SELECT * FROM grants')).toEqual([[1]]);
  });
});
