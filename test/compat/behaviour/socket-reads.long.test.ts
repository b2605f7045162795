// A small read over the handler's socket was cheap in 0.8. It runs in a child process now, which therefore keeps its connection.

import { join } from 'node:path';
import { createClient } from '@libsql/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import { queryOf } from '../../../src/library/sqlite/engine/query.ts';
import { libsqlHandler, reports } from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { ReportProcesses } from '../../../src/library/sqlite/storage/report-processes.ts';
import { fileCluster } from '../../library/sqlite/database.ts';
import { serve, TOKEN } from '../../library/sqlite/libsql/serve.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

async function setUp(schema: string) {
  const cluster = await fileCluster({}, [1]);
  await cluster.db(1).exec(schema);
  const url = await serve(libsqlHandler(cluster.sql(1), { token: TOKEN }));
  const client = createClient({ url, authToken: TOKEN });
  /** Returns the rows over the socket, and checks that a report and the node's own connection have the same. */
  const rowsOf = async (sql: string) => {
    const rows = (await client.execute(sql)).rows.map(row => ({ ...row }));
    expect(await cluster.db(1).all(sql)).toEqual(rows);
    expect(await reports(cluster.sql(1)).all(sql)).toEqual(rows);
    return rows;
  };
  return { db: cluster.db(1), rowsOf };
}

describe('the child process for reads', { timeout: 60_000 }, () => {
  test('keeps its connection, and holds no snapshot between reads', async () => {
    const directory = temporaryDirectory();
    const path = join(directory, 'test.sqlite');
    const writer = new (sqlite().DatabaseSync)(path);
    const processes = new ReportProcesses(path);
    onTestFinished(async () => {
      await processes.stop();
      writer.close();
      removeDirectory(directory);
    });
    const run = (sql: string) =>
      processes.run(queryOf(sql, [], 'arrays', true), new AbortController().signal);
    writer.exec('PRAGMA journal_mode = WAL; CREATE TABLE t (n); INSERT INTO t VALUES (1), (2)');

    // A temporary table ends with its connection.
    await run('CREATE TEMP TABLE marker AS SELECT 7');
    expect((await run('SELECT * FROM marker')).rows).toEqual([[7]]);

    for (const sql of ['SELECT n FROM t', "SELECT json('{' || n) FROM t"]) {
      writer.exec('INSERT INTO t VALUES (3)');
      await run(sql).catch(() => {});
      expect(writer.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get()!['busy']).toBe(0);
    }
  });

  test('sees new rows, columns and statistics', async () => {
    const { db, rowsOf } =
      await setUp(`CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue, state, priority);
      CREATE INDEX by_queue ON jobs (queue); CREATE INDEX by_state ON jobs (state, priority); ANALYZE`);
    const pick = "SELECT * FROM jobs WHERE queue = 7 AND state = 'new' AND priority > 0 LIMIT 1";
    expect(await rowsOf(pick)).toEqual([]);
    await db.run(`WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 120)
      INSERT INTO jobs SELECT i, i % 40, 'new', 200 - i FROM n`);
    expect(await rowsOf(pick)).toMatchObject([{ id: 87 }]);
    // The statistics select the other index, and so another row.
    await db.exec('ANALYZE');
    expect(await rowsOf(pick)).toMatchObject([{ id: 7 }]);
    await db.exec("ALTER TABLE jobs ADD owner DEFAULT 'Ada'");
    expect(await rowsOf(pick)).toMatchObject([{ id: 7, owner: 'Ada' }]);
  });

  test('reports no damage in a full-text table that has changed since its last read', async () => {
    const { db, rowsOf } = await setUp('CREATE VIRTUAL TABLE search USING fts5(body)');
    for (const count of [1, 2]) {
      await db.run("INSERT INTO search VALUES ('raft')");
      expect(await rowsOf('PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
      expect(await rowsOf("SELECT * FROM search('raft')")).toHaveLength(count);
    }
  });
});
