// Kysely on sqliteDatabase(): seeded programs against Kysely on a plain SQLite, and its migrator.

import { Kysely, sql as raw, SqliteDialect } from 'kysely';
import { Migrator } from 'kysely/migration';
import { describe, expect, onTestFinished, test } from 'vitest';
import { database, reports } from '../../../src/library/sqlite/index.ts';
import { allowNewerMigrations, kontikiDialect } from '../../../src/library/sqlite/kysely.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { seedOfRun } from '../../../src/verify/testing/seeds.ts';
import { sampledInCi } from '../../support/proof.ts';
import { DatabaseCluster, memoryCluster } from './database.ts';

const SCHEMA = `
  CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL UNIQUE, score INTEGER CHECK (score < 90), data BLOB);
  CREATE TABLE posts (id INTEGER PRIMARY KEY, author INTEGER REFERENCES users ON DELETE CASCADE,
    editor INTEGER REFERENCES users DEFERRABLE INITIALLY DEFERRED);
  CREATE TABLE audit (what TEXT);
  CREATE TRIGGER audited AFTER UPDATE ON users BEGIN INSERT INTO audit VALUES (NEW.name || ';' || OLD.id); END;
  CREATE VIRTUAL TABLE search USING fts5(body)`;
const SEEDS = seedOfRun() === null ? sampledInCi([1, 2, 3], seed => seed === 1) : [seedOfRun()!];
const STEPS = 150;

// biome-ignore lint/suspicious/noExplicitAny: the programs have no schema
type Loose = any;
type Values = { id: number; other: number; name: string; score: number; data: Buffer };
type Operation = (db: Loose, values: Values) => PromiseLike<unknown>;

const rawStatements = ({ id, name, score }: Values): string[] => [
  `INSERT OR FAIL INTO users (name) VALUES ('x${score}'), ('n${id}')`,
  `INSERT INTO posts (id) VALUES (${100 + score}), ('text')`,
  `UPDATE users SET score = score + json_extract(iif(id > ${id}, '{', '1'), '$')`,
  `INSERT INTO search VALUES ('word${id} ' || last_insert_rowid() * 0)`,
  `SELECT count(*) AS n FROM search('word${id}')`,
  `CREATE TABLE extra${id} AS SELECT name FROM users`,
  `DROP TABLE extra${id}`,
  `ALTER TABLE extra${id} ADD c${score % 3} DEFAULT ${name.length}`,
  `SELECT * FROM extra${id} ORDER BY name`,
  'SELECT * FROM audit ORDER BY rowid DESC LIMIT 3',
];

const OPERATIONS: readonly Operation[] = [
  (db, { name, score, data }) =>
    db
      .insertInto('users')
      .values({ name, score, data })
      .executeTakeFirst()
      .then((one: object) => ({ ...one })),
  (db, { name, score }) =>
    db
      .insertInto('users')
      .values({ name })
      .onConflict((on: Loose) => on.column('name').doUpdateSet({ score }))
      .returningAll()
      .execute(),
  (db, { id, other }) =>
    db.insertInto('posts').values({ author: id, editor: other }).returning('id').execute(),
  (db, { id }) =>
    db
      .updateTable('users')
      .set({ score: raw`score + 7` })
      .where('id', '>', id)
      .executeTakeFirst()
      .then((one: object) => ({ ...one })),
  (db, { id }) => db.deleteFrom('users').where('id', '=', id).returningAll().execute(),
  (db, { id }) => db.selectFrom('users').selectAll().where('id', '=', id).executeTakeFirst(),
  db =>
    db
      .selectFrom('users')
      .leftJoin('posts', 'posts.author', 'users.id')
      .select(['name', 'posts.id'])
      .orderBy('name')
      .orderBy('posts.id')
      .execute(),
  (db, values) =>
    raw
      .raw(rawStatements(values)[values.score % 10]!)
      .execute(db)
      .then(({ rows }) => rows),
  (db, values) =>
    raw
      .raw(rawStatements(values)[values.other % 10]!)
      .execute(db)
      .then(({ rows }) => rows),
];

async function transaction(db: Loose, depth: number, run: (tx: Loose) => Promise<unknown>) {
  const tx = await (depth === 0 ? db.startTransaction() : db.savepoint(`s${depth}`)).execute();
  try {
    const result = await run(tx);
    await (depth === 0 ? tx.commit() : tx.releaseSavepoint(`s${depth}`)).execute();
    return result;
  } catch (error) {
    await (depth === 0 ? tx.rollback() : tx.rollbackToSavepoint(`s${depth}`)).execute();
    throw error;
  }
}

/** Returns each step's result or error. `disturb` is called between the steps of transactions. */
async function runProgram(
  seed: number,
  dbOf: (step: number) => unknown,
  disturb: () => Promise<unknown>,
) {
  const chance = Prng.stream(seed, 'program');
  const seen: unknown[] = [];
  const step = async (db: unknown, depth: number): Promise<void> => {
    const id = 1 + chance.below(12);
    const other = 1 + chance.below(20);
    const score = chance.below(100);
    const values = {
      id,
      other,
      score,
      name: `n${chance.below(20)}${chance.pick(['', "'ü;", '😀'])}`,
      data: Buffer.alloc(id % 3, id),
    };
    const body = async (tx: unknown) => {
      for (let left = chance.below(6); left > 0; left--) {
        if (chance.chance(0.2)) await disturb();
        await step(tx, depth + 1);
      }
      if (chance.chance(0.25)) throw new Error('changed its mind');
    };
    try {
      seen.push(
        await (depth < 3 && chance.chance(0.25)
          ? transaction(db, depth, body)
          : chance.pick(OPERATIONS)(db, values)),
      );
    } catch (error) {
      const { message, errcode } = (error as Loose).cause ?? error;
      seen.push({ message, errcode });
    }
  };
  for (let i = 0; i < STEPS; i++) await step(dbOf(i), 0);
  return seen;
}

function plainDatabase() {
  const db = new (sqlite().DatabaseSync)(':memory:');
  db.exec(SCHEMA);
  onTestFinished(() => db.close());
  return db;
}

function plainKysely(): Kysely<Loose> {
  const db = plainDatabase();
  const prepare = (text: string) => {
    const statement = db.prepare(text);
    return {
      reader: statement.columns().length > 0,
      all: (values: Loose) => statement.all(...values).map(row => ({ ...row })),
      run: (values: Loose) => statement.run(...values),
      iterate: (values: Loose) => statement.iterate(...values),
    };
  };
  return new Kysely({ dialect: new SqliteDialect({ database: { prepare, close() {} } as never }) });
}

describe.each(SEEDS)('the program of seed %i', { timeout: 180_000 }, seed => {
  test('gives the results and errors of a plain SQLite', async () => {
    const plain = plainKysely();
    const expected = await runProgram(
      seed,
      () => plain,
      async () => {},
    );
    const { cluster, db } = await memoryCluster();
    await db.exec(SCHEMA);
    const all = cluster.nodes.map(node => new Kysely({ dialect: kontikiDialect(node) }));
    // In memory, a read drops the draft, so that it is built again from its record.
    const disturb = async () =>
      cluster.nodes.map(node => node.localRead(({ db }) => db.prepare('SELECT 1').get()));
    const seen = await runProgram(seed, step => all[Math.floor(step / 5) % 3], disturb);
    for (const [i, outcome] of expected.entries()) expect(seen[i], `step ${i}`).toEqual(outcome);
    expect(expected.filter((one: Loose) => one?.errcode === 787).length).toBeGreaterThan(0);
  });
});

const TABLES = [
  "CREATE TABLE users (id INTEGER PRIMARY KEY, plan TEXT DEFAULT 'free')",
  'CREATE TABLE posts (author INTEGER REFERENCES users (id) ON DELETE CASCADE)',
  'INSERT INTO users (id) VALUES (1), (2)',
  'INSERT INTO posts VALUES (1), (2)',
];
const REBUILD = [
  'ALTER TABLE posts ADD title TEXT',
  'PRAGMA foreign_keys=OFF',
  "CREATE TABLE __new_users (id INTEGER PRIMARY KEY, plan TEXT DEFAULT 'trial')",
  'INSERT INTO __new_users SELECT * FROM users',
  'DROP TABLE users',
  'ALTER TABLE __new_users RENAME TO users',
  'PRAGMA foreign_keys=ON',
];
const CASCADE = ['DELETE FROM users WHERE id = 2'];
const FAILING = ['CREATE TABLE half (n)', 'INSERT INTO missing VALUES (1)'];

async function run(node: Loose, migrations: string[][]) {
  const db = new Kysely<Loose>({ dialect: kontikiDialect(node) });
  const migrationOf = ([first, ...rest]: string[]) => ({
    async up(db: Kysely<Loose>) {
      await raw.raw(first!).execute(db);
      await db.transaction().execute(async tx => {
        for (const text of rest) await raw.raw(text).execute(tx);
      });
    },
  });
  const getMigrations = async () =>
    Object.fromEntries(migrations.map((one, i) => [`m${i}`, migrationOf(one)]));
  const { error } = await new Migrator({
    db,
    provider: allowNewerMigrations(db, { getMigrations }),
  }).migrateToLatest();
  if (error) throw error;
}

describe('the migrator', { timeout: 180_000 }, () => {
  test('runs on all nodes at once, before the cluster has formed, and rebuilds a table', async () => {
    const cluster = new DatabaseCluster({ requestTimeoutMs: 2000, electionMs: 1000 });
    const all = [TABLES, REBUILD, CASCADE];
    const first = run(await cluster.start(1), all);
    await expect(cluster.sql(1).read(() => {})).rejects.toThrow();
    await Promise.all([first, ...[2, 3].map(async id => run(await cluster.start(id), all))]);
    for (const id of [1, 2, 3])
      expect(await cluster.db(id).all('SELECT * FROM posts')).toEqual([{ author: 1, title: null }]);
  });

  test('leaves nothing of a failed migration, and lets an older release start', async () => {
    const { cluster, db } = await memoryCluster();
    await run(cluster, [TABLES, REBUILD]);
    await expect(run(cluster, [TABLES, REBUILD, FAILING])).rejects.toThrow(
      'no such table: missing',
    );
    expect(await db.all("SELECT 1 FROM sqlite_schema WHERE name = 'half'")).toEqual([]);
    await run(cluster, [TABLES]);
    await run(cluster, [TABLES, REBUILD, CASCADE]);
    expect(await db.values('SELECT author FROM posts')).toEqual([[1]]);
  });
});

describe('the dialect', { timeout: 180_000 }, () => {
  test('takes keys and reports', async () => {
    const { cluster, db } = await memoryCluster();
    await db.exec(SCHEMA);
    const addWithKysely = () =>
      db.transaction(
        tx =>
          new Kysely<Loose>({ dialect: kontikiDialect(tx) })
            .insertInto('users')
            .values({ name: 'b' })
            .returning('id')
            .execute(),
        { key: 'b' },
      );
    expect([await addWithKysely(), await addWithKysely()]).toEqual([[{ id: 1 }], [{ id: 1 }]]);
    const report = new Kysely<Loose>({ dialect: kontikiDialect(reports(cluster)) });
    expect(await report.selectFrom('users').select('name').execute()).toEqual([{ name: 'b' }]);
  });

  test("refuses a write through the outer database within Kysely's callback, and no other", async () => {
    const { cluster } = await memoryCluster();
    await database(cluster).exec(SCHEMA);
    const db = new Kysely<Loose>({ dialect: kontikiDialect(cluster) });
    expect((await db.introspection.getTables()).map(({ name }) => name)).not.toContain('_kontiki');
    const add = (on: Kysely<Loose>, name: string) =>
      on.insertInto('users').values({ name }).execute();
    const careless = db.transaction().execute(async tx => [await add(tx, 'a'), await add(db, 'b')]);
    const beside = add(db, 'c');
    await expect(careless).rejects.toThrow("Use the callback's argument");
    await Promise.all([beside, add(db, 'd')]);
    expect(await db.selectFrom('users').select('name').orderBy('name').execute()).toEqual([
      { name: 'c' },
      { name: 'd' },
    ]);
  });
});
