// Random programs on libSQL's own file, on libsqlClient(), and on @libsql/client over HTTP. KONTIKI_SEED=1-200 runs more.

import { join } from 'node:path';
import {
  type Client,
  createClient,
  type InStatement,
  type LibsqlError,
  type ResultSet,
} from '@libsql/client';
import { expect, test } from 'vitest';
import { libsqlHandler } from '../../../../src/library/sqlite/index.ts';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import { testDirectory } from '../../../support/directories.ts';
import { seedRange } from '../../../support/proof.ts';
import { seedsIn } from '../../../support/storm-seeds.ts';
import { connectionClient } from '../connection-client.ts';
import { memoryCluster } from '../database.ts';
import { REBUILD, SCHEMA, serve, TOKEN } from './serve.ts';

const VALUES = [null, '', "it's; ü", 1.5, 3, 2n ** 62n, new Date(5), new Uint8Array([0, 255])];
const TABLES = [
  'SELECT *, typeof(data) FROM users ORDER BY id',
  'SELECT * FROM posts ORDER BY rowid',
];

const DELETE_ORPHANS = 'DELETE FROM posts WHERE author NOT IN (SELECT id FROM users)';

function write(r: Prng): string {
  const id = r.between(1, 7);
  return r.pick([
    `INSERT INTO users (id, email) VALUES (${id}, 'e${r.below(6)}')`,
    `INSERT OR FAIL INTO posts VALUES (${id}, 1), (${r.pick([id, null])}, ${r.below(7)})`,
    `/* ; */ insert into posts values (${id}, 2)`,
    `DELETE FROM users WHERE id = ${id}`,
    `WITH n AS (SELECT ${id}) UPDATE posts SET score = score + 1 WHERE author IN n`,
    r.pick(['CREATE TABLE extra (a)', 'DROP TABLE extra', 'DELETE FROM missing', 'DELETE users']),
  ]);
}

function statement(r: Prng): InStatement {
  const id = r.between(1, 7);
  const data = r.pick(VALUES);
  if (r.chance(0.5)) return write(r);
  return r.pick<InStatement>([
    ...TABLES,
    { sql: 'INSERT OR IGNORE INTO users (id, data) VALUES (?, ?)', args: [id, data] },
    {
      sql: 'UPDATE users SET data = :data WHERE id = @id RETURNING id, data',
      args: { data, '@id': id },
    },
    { sql: "SELECT ?2 AS a, ?1 AS a, ':x changes()', -1e999", args: [id, data] },
    { sql: 'SELECT $a, ?, $a', args: [id, data] },
    'SELECT count(*) FROM main.sqlite_master',
    'WITH t AS (SELECT name FROM "sqlite_schema") SELECT * FROM t ORDER BY 1',
    'PRAGMA table_info(posts)',
    'PRAGMA foreign_keys',
  ]);
}

const savepoint = (r: Prng): string =>
  `${r.pick(['SAVEPOINT', 'SAVEPOINT', 'RELEASE', 'ROLLBACK TO'])} ${r.pick(['a', '"A"', 'b'])}`;

async function trace(client: Client, seed: number): Promise<unknown[]> {
  const r = new Prng(seed);
  const lines: unknown[] = [];
  const some = <T>(draw: (r: Prng) => T) => Array.from({ length: r.between(1, 4) }, () => draw(r));
  const note = async <T>(input: T, call: (input: T) => Promise<unknown>) => {
    const inputs = [input].flat();
    const outcome = await call(input).then(
      result => [result ?? []].flat().map((one, i) => comparable(one as ResultSet, inputs[i])),
      ({ code, message }: LibsqlError) => [code, message.replace(/^(\w+_\w+: )+/, '')],
    );
    lines.push({ input, outcome });
  };
  const script = (...parts: string[]) => note(parts.join(';'), sql => client.executeMultiple(sql));
  const calls = [
    () => note(statement(r), one => client.execute(one)),
    () => note(some(statement), all => client.batch(all)),
    // Kontiki refuses a migration that leaves rows without a parent.
    () => note([...REBUILD, statement(r), DELETE_ORPHANS], all => client.migrate(all)),
    () => script(...some(write)),
    () =>
      script(
        r.pick(['BEGIN', 'SAVEPOINT a']),
        write(r),
        r.pick([write, savepoint])(r),
        r.pick(['END', 'ROLLBACK', 'RELEASE A', 'BEGIN']),
        write(r),
      ),
    () => script('PRAGMA foreign_keys = OFF', ...REBUILD, 'PRAGMA foreign_keys = ON'),
    () =>
      script(
        'INSERT INTO users DEFAULT VALUES',
        'INSERT INTO posts VALUES (last_insert_rowid(), changes())',
      ),
    async () => {
      const tx = await client.transaction('write');
      const first = [
        'INSERT INTO users DEFAULT VALUES',
        'SELECT last_insert_rowid(), 1 + changes()',
      ];
      const defers = r.chance(0.3);
      if (defers) first.push('PRAGMA defer_foreign_keys = ON');
      for (const one of [...first, ...r.shuffle([...some(statement), ...some(savepoint)])])
        await note(one, () => tx.execute(one));
      // With commit(), libSQL's file can answer a later DROP TABLE with SQLITE_LOCKED once a commit has failed.
      if (r.chance(2 / 3))
        await note('COMMIT', sql => (defers ? tx.executeMultiple(sql) : tx.commit()));
      tx.close();
    },
  ];
  await client.executeMultiple(SCHEMA);
  for (let i = 0; i < 40; i++) await r.pick(calls)();
  await note(TABLES, all => client.batch(all, 'read'));
  client.close();
  return lines;
}

/** libSQL's file has no counts with RETURNING, and stale ones after statements that change no rows. */
function comparable(result: ResultSet, input: unknown): unknown {
  const { rowsAffected, lastInsertRowid, ...rest } = result.toJSON();
  const text = (input as { sql?: string }).sql ?? String(input);
  const counts = result.columns.length === 0 && /INSERT|UPDATE|DELETE/i.test(text);
  const inserts = rowsAffected > 0 && /INSERT/i.test(text);
  return [
    rest,
    result.rows.map(Object.entries),
    counts && rowsAffected,
    inserts && lastInsertRowid,
  ];
}

test.each(seedsIn(seedRange({ ci: '1', proof: '1-5' })))(
  "both clients give the results and errors of libSQL's file, with seed %i",
  { timeout: 120_000 },
  async seed => {
    const directory = testDirectory();
    const intMode = seed % 2 ? 'bigint' : 'string';
    const expected = await trace(
      createClient({ url: `file:${join(directory, 'db')}`, intMode }),
      seed,
    );
    const [local, remote] = await Promise.all([memoryCluster(1), memoryCluster(seed % 5 ? 1 : 3)]);
    const url = await serve(libsqlHandler(remote.cluster, { token: TOKEN }));
    for (const client of [
      connectionClient(local.cluster, { intMode }),
      createClient({ url, authToken: TOKEN, intMode }),
    ])
      for (const [i, line] of (await trace(client, seed)).entries())
        expect(line).toEqual(expected[i]);
  },
);
