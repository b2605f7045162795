// The part of the scenario that differs between the ORMs.

import type { Project } from './project.ts';

interface Orm {
  readonly name: string;
  /** Adds migrations to the guide's: SEED, and then a rebuild of `users` that makes `email` NOT NULL. */
  prepare(project: Project): Promise<void> | void;
  /** The exports for tasks.mjs. */
  readonly calls: string;
  /** The result of their addDuplicate(). */
  readonly duplicate: unknown;
}

const SEED = [
  "INSERT INTO users (id, email) VALUES (1, 'a')",
  "INSERT INTO posts (userId, title) VALUES (1, '0 seed')",
];
const seeding = (call: string) => `for (const text of ${JSON.stringify(SEED)}) await ${call};`;
const ID = '"id" INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT';
const INDEX = 'CREATE UNIQUE INDEX "users_email_key" ON "users"("email")';
const REBUILD = [
  `CREATE TABLE "new_users" (${ID}, "email" TEXT NOT NULL)`,
  'INSERT INTO "new_users" SELECT * FROM "users"',
  'DROP TABLE "users"',
  'ALTER TABLE "new_users" RENAME TO "users"',
  INDEX,
];

export const ORMS: readonly Orm[] = [
  {
    name: 'Drizzle',
    async prepare(project) {
      await project.run('drizzle-kit generate', '--name init');
      project.edit(
        'drizzle/0000_init.sql',
        /$/,
        ['', ...SEED].join('\n--> statement-breakpoint\n'),
      );
      project.edit('schema.js', '.unique()', '.unique().notNull()');
      await project.run('drizzle-kit generate');
    },
    calls: `
      import { posts, users } from './schema.js';
      export const transaction = run => db.transaction(run);
      export const countPosts = tx => tx.$count(posts);
      export const addPost = (tx, title) => tx.insert(posts).values({ userId: 1, title });
      export const deleteUsers = async () => void (await db.delete(users));
      export const addDuplicate = () => db.insert(users).values({ email: 'a' }).catch(error => error.cause.extendedCode);`,
    duplicate: 'SQLITE_CONSTRAINT_UNIQUE',
  },
  {
    name: 'Prisma',
    // `prisma migrate dev` needs an engine that is not in the registry. ../libsql/packages.proof.test.ts has generated scripts.
    async prepare(project) {
      const posts = `CREATE TABLE posts (${ID}, userId INTEGER NOT NULL REFERENCES users ON DELETE CASCADE, title TEXT NOT NULL)`;
      const kinds = `CREATE TABLE Kinds (${ID}, big BIGINT, real REAL, price DECIMAL, flag BOOLEAN, at DATETIME, bytes BLOB, json JSONB)`;
      const scripts = [
        [`CREATE TABLE users (${ID}, email TEXT)`, posts, kinds, INDEX, ...SEED],
        [
          'PRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF',
          ...REBUILD,
          'PRAGMA foreign_keys=ON; PRAGMA defer_foreign_keys=OFF',
        ],
      ];
      for (const [at, script] of scripts.entries())
        project.write(`prisma/migrations/${at}_step/migration.sql`, script.join(';\n'));
      const fields =
        'id Int @id\nbig BigInt?\nreal Float?\nprice Decimal?\nflag Boolean?\nat DateTime?\nbytes Bytes?\njson Json?';
      project.edit('prisma/schema.prisma', /$/, `\nmodel Kinds {\n${fields}\n}`);
      await project.run('prisma generate');
    },
    calls: `
      import { Prisma } from './generated/client.ts';
      export const transaction = run => db.$transaction(run);
      export const countPosts = tx => tx.post.count();
      export const addPost = (tx, title) => tx.post.create({ data: { userId: 1, title } });
      export const outer = db;
      export const deleteUsers = () => db.user.deleteMany();
      export const addDuplicate = () => db.user.create({ data: { email: 'a' } }).catch(error => error.code);
      export async function checkDriver() {
        const rows = [[2n ** 62n + 1n, 1.5, { a: [1] }], [7n, 2, 5]].map(([big, real, json], id) =>
          ({ id, big, real, json, price: new Prisma.Decimal(real), flag: id === 0, at: new Date(id), bytes: Uint8Array.of(255) }));
        await db.$transaction(async tx => {
          await tx.kinds.createMany({ data: rows });
          await assert.rejects(tx.$transaction(inner => inner.kinds.deleteMany().then(() => inner.post.create({ data: { userId: 9, title: '' } }))), { code: 'P2003' });
        });
        assert.deepEqual(await db.kinds.findMany({ where: { at: { gte: new Date(0) } } }), rows);
        const { _sum, _max } = await db.kinds.aggregate({ _sum: { big: true, real: true, id: true }, _max: { at: true } });
        assert.deepEqual([_sum, _max], [{ big: 2n ** 62n + 8n, real: 3.5, id: 1 }, { at: new Date(1) }]);
        assert.deepEqual(await db.$queryRawUnsafe("SELECT count(*) AS n, min(at) AS at FROM Kinds"), [{ n: 2n, at: '1970-01-01T00:00:00.000+00:00' }]);
        await db.kinds.update({ where: { id: 1 }, data: { id: 7 } });
        await db.kinds.update({ where: { id: 7 }, data: { id: { divide: 2 }, price: { divide: 4 } } });
        assert.deepEqual(await column("SELECT id || ' ' || price FROM Kinds WHERE id > 0"), ['3 0.5']);
        await assert.rejects(db.user.create({ data: {} }), { code: 'P2011' });
        await assert.rejects(db.user.create({ data: { email: 'x'.repeat(9e6) } }), { code: 'TOO_LARGE', meta: { modelName: 'User', outcome: 'not-applied' } });
        const holder = await libsqlClient(node).transaction();
        const waiting = db.$transaction(tx => tx.kinds.deleteMany());
        assert.equal(await db.kinds.count(), 2);
        await holder.commit();
        await waiting;
      }`,
    duplicate: 'P2002',
  },
  {
    name: 'Kysely',
    prepare: project =>
      project.write(
        'migrations/002.js',
        `import { sql } from 'kysely';
        export async function up(db) {
          for (const text of ${JSON.stringify([...SEED, ...REBUILD])}) await sql.raw(text).execute(db);
        }`,
      ),
    calls: `
      export const transaction = run => db.transaction().execute(run);
      export const countPosts = async tx => (await tx.selectFrom('posts').select(tx.fn.countAll().as('n')).execute())[0].n;
      export const addPost = (tx, title) => tx.insertInto('posts').values({ userId: 1, title }).execute();
      export const deleteUsers = async () => void (await db.deleteFrom('users').execute());
      export const addDuplicate = () => db.insertInto('users').values({ email: 'a' }).execute().catch(error => error.code);`,
    duplicate: 'SQLITE_CONSTRAINT_UNIQUE',
  },
  {
    name: 'Knex',
    prepare: project =>
      project.write(
        'migrations/002.js',
        `export async function down() {}
        export async function up(db) {
          ${seeding('db.raw(text)')}
          await db.schema.alterTable('users', table => table.text('email').notNullable().alter());
        }`,
      ),
    calls: `
      export const transaction = run => db.transaction(run);
      export const countPosts = async tx => (await tx('posts').count({ n: '*' }))[0].n;
      export const addPost = (tx, title) => tx('posts').insert({ userId: 1, title });
      export const outer = db;
      export const deleteUsers = () => db('users').del();
      export async function checkDriver() {
        // As after a crash in a migration without a transaction.
        await db('knex_migrations_lock').update({ is_locked: 1 });
        await (await import('./db.js?restarted')).db.destroy();
      }
      export const addDuplicate = () => db('users').insert({ email: 'a' }).catch(error => [error.code, error.errno]);`,
    duplicate: ['SQLITE_CONSTRAINT', 19],
  },
  {
    name: 'Sequelize',
    prepare: project =>
      project.write(
        'migrations/002.js',
        `export async function up({ context }) {
          ${seeding('context.sequelize.query(text)')}
          await context.sequelize.transaction(transaction =>
            context.changeColumn('users', 'email', { type: 'TEXT', unique: true, allowNull: false }, { transaction }));
        }`,
      ),
    calls: `
      import { Post, User } from './db.js';
      export const transaction = run => db.transaction(run);
      export const countPosts = transaction => Post.count({ transaction });
      export const addPost = (transaction, title) => Post.create({ userId: 1, title }, { transaction });
      export const outer = null;
      export async function checkDriver() {
        const users = await User.bulkCreate([{ email: 'b', posts: [{ title: 'child' }] }, { email: 'c' }], { include: Post });
        assert.deepEqual(users.map(user => user.id), await column('SELECT id FROM users WHERE id > 1 ORDER BY id'));
        assert.equal(await Post.destroy({ where: { userId: users[0].id } }), 1);
      }
      export const deleteUsers = () => User.destroy({ where: {} });
      export const addDuplicate = () => User.create({ email: 'a' }).catch(error => [error.name, ...error.fields]);`,
    duplicate: ['SequelizeUniqueConstraintError', 'email'],
  },
  {
    name: 'TypeORM',
    async prepare(project) {
      await project.run('migration:generate');
      project.write(
        'migrations/seed.js',
        `export class Seed${Date.now()} { async up(runner) { ${seeding('runner.query(text)')} } }`,
      );
      project.edit('schema.js', ', nullable: true', '');
      await project.run('migration:generate');
    },
    calls: `
      import { Post, User } from './schema.js';
      export const transaction = run => db.transaction(run);
      export const countPosts = tx => tx.count(Post);
      export const addPost = (tx, title) => tx.save(Post, { user: { id: 1 }, title });
      export const outer = db.manager;
      export const deleteUsers = () => db.manager.delete(User, 1);
      export const addDuplicate = () => db.manager.save(User, { email: 'a' }).catch(error => [error.name, error.code]);`,
    duplicate: ['QueryFailedError', 'SQLITE_CONSTRAINT'],
  },
];
