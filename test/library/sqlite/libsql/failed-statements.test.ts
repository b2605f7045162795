// A statement is cached by its text, so its error must not reach the next run.

import { expect, test } from 'vitest';
import { devCluster } from '../../../../src/library/entry/index.ts';
import { database, libsqlHandler, sqliteDatabase } from '../../../../src/library/sqlite/index.ts';
import { SCHEMA, TOKEN } from './serve.ts';

test.each([
  ['INSERT INTO users (email) VALUES (?) RETURNING id', 5],
  ['SELECT json(?)', 2],
])('only the bad request of the handler fails: %s', async (sql, users) => {
  await using cluster = await devCluster(3, { machine: () => sqliteDatabase() });
  await database(cluster).exec(SCHEMA);
  const handler = libsqlHandler(cluster.node(1), { token: TOKEN });
  const send = async (value: string) => {
    const stmt = { sql, args: [{ type: 'text', value }] };
    const response = await handler.fetch(
      new Request('http://127.0.0.1/v2/pipeline', {
        method: 'POST',
        headers: { authorization: `Bearer ${TOKEN}` },
        body: JSON.stringify({ requests: [{ type: 'execute', stmt }, { type: 'close' }] }),
      }),
    );
    return ((await response.json()) as { results: { type: string }[] }).results[0]!.type;
  };
  expect(await Promise.all(['1', '2', 'a'].map(send))).toEqual(['ok', 'ok', 'error']);
  expect([await send('a'), await send('3')]).toEqual(['error', 'ok']);
  for (const node of cluster.nodes)
    expect(await database(node).all('SELECT id FROM users')).toHaveLength(users);
});
