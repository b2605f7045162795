// As in 0.8, a program may pass one object to several queries over HTTP, each of which has optional named filters.

import { createClient } from '@libsql/client';
import { expect, test } from 'vitest';
import { libsqlHandler } from '../../../src/library/sqlite/index.ts';
import { memoryCluster } from '../../library/sqlite/database.ts';
import { SCHEMA, serve, TOKEN } from '../../library/sqlite/libsql/serve.ts';

const FILTER = 'WHERE (:email IS NULL OR email = :email) AND (:id IS NULL OR id = :id)';

test('only a write is refused for a missing and an unused name', async () => {
  const { cluster } = await memoryCluster();
  const url = await serve(libsqlHandler(cluster.node(1), { token: TOKEN }));
  const client = createClient({ url, authToken: TOKEN });
  await client.executeMultiple(SCHEMA);
  const args = { email: 'b', page: 1 };
  const select = { sql: `SELECT id FROM users ${FILTER}`, args };

  expect((await client.execute(select)).rows).toEqual([{ id: 2 }]);
  expect((await client.batch([select], 'write'))[0]!.rows).toEqual([{ id: 2 }]);
  for (const start of ['', 'WITH one AS (SELECT 1)'])
    await expect(
      client.execute({ sql: `${start} DELETE FROM users ${FILTER}`, args }),
    ).rejects.toMatchObject({ code: 'ARGS_INVALID' });
  expect((await client.execute('SELECT id FROM users')).rows).toHaveLength(2);
});
