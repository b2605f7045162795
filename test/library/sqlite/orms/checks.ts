// Programs that work on a file, or are wrong there too. Each runs on one node, with the guide's files for its ORM.

import type { Project } from './project.ts';

interface Check {
  readonly orm: string;
  readonly title: string;
  prepare?(project: Project): void;
  readonly code: string;
}

const FAMILY =
  "INSERT INTO users (id) VALUES (1); INSERT INTO posts (userId, title) VALUES (1, 'a')";
const STATEFUL = JSON.stringify([
  'BEGIN',
  'SAVEPOINT a',
  'PRAGMA foreign_keys = OFF',
  'SELECT last_insert_rowid()',
  'INSERT INTO posts (title) VALUES (changes())',
]);

export const CHECKS: readonly Check[] = [
  {
    orm: 'Knex',
    title: 'Knex refuses a statement whose state its pool would forget, and no other',
    code: `
      import knex from 'knex';
      import { runMigrations } from 'kontiki/app';
      for (const sql of ${STATEFUL}) await assert.rejects(db.raw(sql), /Use transaction\\(\\)/);
      await assert.rejects(db.select(db.raw('last_insert_rowid()')), { code: 'INVALID_OPTION' });
      await database(node).exec("${FAMILY}");
      const RELOAD = ['PRAGMA foreign_keys = OFF', 'BEGIN', 'DELETE FROM users', 'INSERT INTO users (id) VALUES (1)', 'COMMIT', 'PRAGMA foreign_keys = ON'];
      const reload = async run => {
        for (const sql of RELOAD) await run(sql);
        assert.deepEqual(await run('SELECT last_insert_rowid() AS id'), [{ id: 1 }]);
      };
      const { sqlite3Driver } = await import('kontiki/sqlite');
      const { default: Stock } = await import('knex/lib/dialects/sqlite3/index.js');
      const stock = knex({ ...db.client.config, client: class extends Stock { _driver() { return sqlite3Driver(node); } } });
      await assert.rejects(stock.transaction(trx => trx('users').del()), /knexClient/);
      await stock.destroy();
      const single = knex({ ...db.client.config, pool: { min: 1, max: 1 } });
      await assert.rejects(single.raw('BEGIN'), /Use transaction\\(\\)/);
      await reload(sql => ['BEGIN', 'COMMIT'].includes(sql) || single.raw(sql));
      await runMigrations(node, () => reload(sql => db.raw(sql)));
      const connection = await db.client.acquireConnection();
      await reload(sql => db.raw(sql).connection(connection));
      await db.client.releaseConnection(connection);
      await db.transaction(trx => trx('users').del().then(() => trx('users').insert({ id: 1 })), { enforceForeignCheck: false });
      await db.transaction(trx => trx.raw('SELECT changes()'));
      await db.schema.alterTable('users', table => table.integer('email').alter());
      assert.deepEqual(await column('SELECT title FROM posts'), ['a']);
      await Promise.all([db.destroy(), single.destroy()]);`,
  },
  {
    orm: 'Sequelize',
    title: "Sequelize's usual migrations and sync() work",
    prepare(project) {
      const migrations = [
        `await context.sequelize.query('INSERT INTO users (id) VALUES (1)');
        await context.bulkInsert('posts', [{ userId: 1, title: 'a' }]);
        await context.addConstraint('users', { type: 'unique', name: 'one', fields: ['id', 'email'] });`,
        `await context.sequelize.transaction(transaction => context.removeConstraint('users', 'one', { transaction }));`,
        `await context.sequelize.query('PRAGMA foreign_keys = OFF');
        await context.changeColumn('users', 'email', { type: 'VARCHAR(9)' });
        await context.sequelize.query('PRAGMA foreign_keys = ON');`,
        `await context.changeColumn('users', 'email', { type: 'VARCHAR(10)' });`,
      ];
      for (const [at, body] of migrations.entries())
        project.write(`migrations/10${at}.js`, `export async function up({ context }) { ${body} }`);
    },
    code: `
      import { sqlite3Driver } from 'kontiki/sqlite';
      import { DataTypes, Sequelize } from 'sequelize';
      import { runMigrations } from 'kontiki/app';
      assert.equal((await column('SELECT name FROM SequelizeMeta')).length, 5);
      await assert.rejects(db.query('BEGIN'), /Use transaction\\(\\)/);
      for (let start = 0; start < 3; start++) {
        const sync = source => {
          const own = new Sequelize({ ...db.options, dialectModule: sqlite3Driver(source) });
          own.define('user', { email: DataTypes.TEXT }, { timestamps: false });
          return own.sync({ alter: true });
        };
        await runMigrations(node, () => (start === 1 ? database(node).transaction(sync) : sync(node)));
      }
      assert.deepEqual(await column("SELECT type FROM pragma_table_info('users')"), ['INTEGER', 'TEXT']);
      assert.deepEqual(await column('SELECT title FROM posts'), ['a']);`,
  },
  {
    orm: 'TypeORM',
    title: 'TypeORM refuses a statement whose state would be forgotten, and no other',
    code: `
      import { runMigrations } from 'kontiki/app';
      await runMigrations(node, () => db.synchronize());
      await database(node).exec("${FAMILY}");
      for (const sql of ${STATEFUL}.filter(sql => !sql.startsWith('PRAGMA')))
        for (const on of [db, db.manager]) await assert.rejects(on.query(sql), /Use transaction\\(\\), or run them all on one/);
      await assert.rejects(db.manager.insert('posts', { title: () => 'last_insert_rowid()' }), { code: 'INVALID_OPTION' });
      const RELOAD = ['PRAGMA foreign_keys = OFF', 'DELETE FROM users', 'INSERT INTO users (id) VALUES (1)', 'PRAGMA foreign_keys = ON'];
      await runMigrations(node, async () => {
        await assert.rejects(db.query('DELETE FROM users'), /missing rows of users/);
        for (const sql of RELOAD.toSpliced(1, 2, 'REPLACE INTO users (id) VALUES (1)')) await db.query(sql);
      });
      const runner = db.createQueryRunner();
      assert.deepEqual(await runner.query('SELECT last_insert_rowid() AS id'), [{ id: 0 }]);
      for (const sql of [...RELOAD, 'BEGIN', 'DELETE FROM posts', 'ROLLBACK']) await runner.manager.query(sql);
      assert.deepEqual(await runner.query('SELECT last_insert_rowid() AS id'), [{ id: 1 }]);
      await runner.release();
      assert.deepEqual(await column('SELECT title FROM posts'), ['a']);`,
  },
  {
    orm: 'TypeORM',
    title: 'TypeORM keeps the foreign keys of a DataSource off until the next ON, as on a file',
    code: `
      import { typeormDataSource } from 'kontiki/sqlite';
      import { DataSource } from 'typeorm';
      import { runMigrations } from 'kontiki/app';
      const [OFF, ON] = ['PRAGMA foreign_keys = OFF', 'PRAGMA foreign_keys = ON'];
      await runMigrations(node, () => db.synchronize());
      const cascades = async remove => {
        await database(node).exec("DELETE FROM posts; DELETE FROM users; ${FAMILY}");
        await remove('DELETE FROM users');
        assert.deepEqual(await column('SELECT id FROM users'), []);
        return (await column('SELECT id FROM posts')).length === 0;
      };
      const [plain, own] = [db.createQueryRunner(), db.createQueryRunner()];
      const ways = [sql => db.query(sql), () => db.manager.delete('users', 1), sql => plain.query(sql)];
      const expectAll = async expected => {
        for (const way of ways) assert.equal(await cascades(way), expected, String(way));
        const inTransaction = cascades(sql => db.transaction(tx => tx.query(sql)));
        if (expected) assert.equal(await inTransaction, true);
        else await assert.rejects(inTransaction, /missing rows of users/);
      };
      await own.query(OFF);
      await expectAll(true);
      await db.query(OFF);
      await db.transaction(tx => tx.query(ON));
      await expectAll(false);
      await own.query('SELECT 1');
      assert.equal(await cascades(sql => database(node).run(sql)), true);
      await db.query(ON);
      await expectAll(true);
      assert.equal(await cascades(sql => own.query(sql)), false);
      assert.equal(await cascades(sql => Promise.all([ON, OFF, sql, ON].map(one => db.query(one)))), false);
      await db.query(OFF);
      await db.synchronize();
      await runMigrations(node, () => db.query(OFF));
      await expectAll(true);
      assert.equal(await cascades(sql => database(node).transaction(async tx => {
        const inner = await typeormDataSource(tx, DataSource, {}).initialize();
        for (const one of [OFF, sql]) await inner.query(one);
      })), true);`,
  },
  {
    orm: 'TypeORM',
    title: "the guide's subscriber of TypeORM writes within the transaction of save()",
    prepare(project) {
      project.addSection('Write through the transaction');
      project.edit(
        'db.js',
        'DataSource, options',
        'DataSource, { ...options, subscribers: [Welcome] }',
      );
      project.edit('db.js', /^/, "import { Welcome } from './welcome.js';\n");
    },
    code: `
      await db.synchronize();
      const { id } = await db.manager.save('users', { email: 'a' });
      assert.deepEqual(await column('SELECT userId FROM posts'), [id]);`,
  },
  {
    orm: 'TypeORM',
    title: 'TypeORM gets the id of each row of an upsert, and stores a Buffer',
    prepare: project =>
      project.edit(
        'schema.js',
        'entities: [',
        `entities: [new EntitySchema({ name: 'files', columns: { id, name: { type: 'text', unique: true, nullable: true },
          data: { type: Buffer, nullable: true }, createdAt: { type: 'datetime', createDate: true } } }), `,
      ),
    code: `
      await db.synchronize();
      const files = db.getRepository('files');
      const data = Buffer.of(0, 255);
      const check = async (write, ...names) => {
        const rows = names.map(name => ({ name, data }));
        const { identifiers } = await write(rows);
        assert.deepEqual(identifiers, rows.map(({ id }) => ({ id })));
        for (const row of rows) assert.deepEqual(row, await files.findOneByOrFail({ id: row.id }));
      };
      const upsert = rows => files.upsert(rows, ['name']);
      const ifChanged = rows => files.upsert(rows, { conflictPaths: ['name'], skipUpdateIfNoValuesChanged: true });
      const orIgnore = (table, rows) => db.createQueryBuilder().insert().into(table).values(rows).orIgnore().execute();
      await check(upsert, 'a', 'b');
      for (const [at, write] of [upsert, ifChanged, rows => orIgnore('files', rows)].entries()) {
        await check(write, 'a');
        await check(write, 'new ' + at, 'b', null, 'a');
      }
      // As for any INSERT, raw is the last row id. Programs read 0 as "no new row".
      assert.equal((await upsert({ name: 'b' })).raw, 0);
      const mixed = await upsert([{ name: 'c' }, { name: 'a' }]);
      assert.equal(mixed.raw, mixed.identifiers[0].id);
      assert.equal((await files.createQueryBuilder().insert().values({ name: 'a' }).orIgnore().updateEntity(false).clone().execute()).raw, 0);
      // Programs recognize a skipped row by its missing id.
      await db.manager.insert('users', { email: 'a' });
      assert.deepEqual((await orIgnore('users', { email: 'a' })).identifiers, [undefined]);
      const { identifiers } = await orIgnore('users', [{ email: 'b' }, { email: 'a' }]);
      assert.deepEqual(identifiers, [{ id: (await column("SELECT id FROM users WHERE email = 'b'"))[0] }, undefined]);`,
  },
];
