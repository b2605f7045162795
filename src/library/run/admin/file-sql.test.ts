import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import type { Launcher } from '../launcher/launcher.ts';
import { OpenRequests } from '../launcher/open-requests.ts';
import { runOnFile } from './file-sql.ts';

const ENDLESS = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n';

test('a read ends where its rows are cut off, and a write runs to its end', async () => {
  const folder = testDirectory();
  const path = join(folder, 'data.db');
  const copy = join(folder, 'copy.db');
  writeFileSync(path, '');
  const gate = { arrive: () => 0, pass: () => null };
  const launcher = { route: { gate, requests: new OpenRequests() } } as unknown as Launcher;
  const run = (sql: string, kind: 'read' | 'write') => runOnFile(launcher, path, sql, kind);

  const cutOff = { isCutOff: true, rows: { length: 1000 } };
  expect(await run(ENDLESS, 'read')).toMatchObject({ ...cutOff, columns: ['i'] });
  await expect(run('CREATE TABLE t (i)', 'read')).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await run('CREATE TABLE t (i)', 'write');
  const inserted = await run(`INSERT INTO t ${ENDLESS} LIMIT 1500 RETURNING i`, 'write');
  expect(inserted).toMatchObject({ ...cutOff, changes: 1500 });
  expect((await run('SELECT count(*) FROM t', 'read')).rows).toEqual([[1500]]);
  await run(`VACUUM INTO '${copy}'`, 'write');
  if (process.platform !== 'win32') expect(statSync(copy).mode & 0o077).toBe(0);
});
