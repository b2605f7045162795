// The ways in which each ORM writes, for faults.mjs. The first of `adds` also makes the independent writes.

import type { Project } from './project.ts';

interface Ways {
  readonly name: string;
  prepare?(project: Project): Promise<unknown> | void;
  /** Declares `adds` and `changes`. */
  readonly calls: string;
}

export const ITEMS = `CREATE TABLE items (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, settings JSON,
  createdAt DATETIME DEFAULT CURRENT_TIMESTAMP)`;

const HELPERS = `
  const dark = settings => ({ ...settings, theme: 'dark' });
  const undone = new Error('undone');
  const unlessUndone = error => { if (error !== undone) throw error; };
  const byHand = async (run, commit, rollBack) => {
    try {
      const result = await run();
      await commit();
      return result;
    } catch (error) {
      await rollBack().catch(() => {});
      throw error;
    }
  };`;

export const WAYS: readonly Ways[] = [
  {
    name: 'Drizzle',
    prepare: project => project.write('drizzle/meta/_journal.json', '{ "entries": [] }'),
    calls: `${HELPERS}
      import { eq, sql } from 'drizzle-orm';
      import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
      const items = sqliteTable('items', { id: integer().primaryKey(), name: text(), settings: text({ mode: 'json' }) });
      const insert = (on, name) => on.insert(items).values({ name });
      const add = async (on, name) => (await insert(on, name).returning())[0].id;
      const change = async on => {
        const settings = dark((await on.select().from(items).where(eq(items.id, 1)).get()).settings);
        await on.update(items).set({ settings }).where(eq(items.id, 1));
        return settings;
      };
      const adds = {
        insert: name => add(db, name),
        raw: async name => Number((await db.run(sql\`INSERT INTO items (name) VALUES (\${name})\`)).lastInsertRowid),
        upsert: async name => (await insert(db, name).onConflictDoUpdate({ target: items.name, set: { name } }).returning())[0].id,
        batch: async name => (await db.batch([db.select().from(items), insert(db, name).returning()]))[1][0].id,
        transaction: name => db.transaction(tx => add(tx, name)),
        savepoints: name => db.transaction(async tx => {
          await tx.transaction(inner => add(inner, name).then(() => Promise.reject(undone))).catch(unlessUndone);
          return tx.transaction(inner => add(inner, name));
        }),
      };
      const changes = { update: () => change(db), 'update in a transaction': () => db.transaction(change) };`,
  },
  {
    name: 'Prisma',
    prepare(project) {
      const fields = 'id Int @id @default(autoincrement())\nname String @unique\nsettings Json?';
      project.edit('prisma/schema.prisma', /$/, `\nmodel items {\n${fields}\n}`);
      project.write('prisma/migrations/migration_lock.toml', '');
      return project.run('prisma generate');
    },
    calls: `${HELPERS}
      // Otherwise all calls would wait for the first one's connection, and fail with it.
      await db.$connect();
      const add = async (on, name) => (await on.items.create({ data: { name } })).id;
      const change = async on => {
        const { settings } = await on.items.findUnique({ where: { id: 1 } });
        return (await on.items.update({ where: { id: 1 }, data: { settings: dark(settings) } })).settings;
      };
      const adds = {
        create: name => add(db, name),
        createMany: async name => (await db.items.createManyAndReturn({ data: [{ name }, { name: 'more' }] }))[0].id,
        raw: async name => (await db.$queryRaw\`INSERT INTO items (name) VALUES (\${name}) RETURNING id\`)[0].id,
        upsert: async name => (await db.items.upsert({ where: { name }, create: { name }, update: {} })).id,
        batch: async name => (await db.$transaction([db.items.count(), db.items.create({ data: { name } })]))[1].id,
        transaction: name => db.$transaction(tx => add(tx, name)),
        savepoints: name => db.$transaction(async tx => {
          await tx.$transaction(inner => add(inner, name).then(() => Promise.reject(undone))).catch(unlessUndone);
          return tx.$transaction(inner => add(inner, name));
        }),
      };
      const changes = { update: () => change(db), 'update in a transaction': () => db.$transaction(change) };`,
  },
  {
    name: 'Kysely',
    calls: `${HELPERS}
      import { sql } from 'kysely';
      const insert = (on, name) => on.insertInto('items').values({ name });
      const add = async (on, name) => Number((await insert(on, name).executeTakeFirst()).insertId);
      const change = async on => {
        const row = await on.selectFrom('items').selectAll().where('id', '=', 1).executeTakeFirst();
        const settings = dark(JSON.parse(row.settings));
        await on.updateTable('items').set({ settings: JSON.stringify(settings) }).where('id', '=', 1).execute();
        return settings;
      };
      const controlled = async run => {
        const tx = await db.startTransaction().execute();
        return byHand(() => run(tx), () => tx.commit().execute(), async () => tx.rollback().execute());
      };
      const adds = {
        insert: name => add(db, name),
        raw: async name => (await sql\`INSERT INTO items (name) VALUES (\${name}) RETURNING id\`.execute(db)).rows[0].id,
        upsert: async name => (await insert(db, name).onConflict(on => on.column('name').doUpdateSet({ name })).returning('id').execute())[0].id,
        transaction: name => db.transaction().execute(tx => add(tx, name)),
        'commit()': name => controlled(tx => add(tx, name)),
        savepoints: name => controlled(async tx => {
          const inner = await tx.savepoint('inner').execute();
          await add(inner, name);
          await inner.rollbackToSavepoint('inner').execute();
          return add(tx, name);
        }),
      };
      const changes = { update: () => change(db), 'update in a transaction': () => db.transaction().execute(change) };`,
  },
  {
    name: 'Knex',
    calls: `${HELPERS}
      const add = async (on, name) => (await on('items').insert({ name }))[0];
      const change = async on => {
        const settings = dark(JSON.parse((await on('items').where({ id: 1 }).first()).settings));
        await on('items').where({ id: 1 }).update({ settings: JSON.stringify(settings) });
        return settings;
      };
      const controlled = async (begun, run) => {
        const trx = await begun;
        return byHand(() => run(trx), () => trx.commit(), () => trx.rollback());
      };
      const adds = {
        insert: name => add(db, name),
        raw: async name => (await db.raw('INSERT INTO items (name) VALUES (?) RETURNING id', [name]))[0].id,
        upsert: async name => (await db('items').insert({ name }).onConflict('name').merge().returning('id'))[0].id,
        batchInsert: async name => (await db.batchInsert('items', [{ name }, { name: 'more' }], 1))[0],
        transaction: name => db.transaction(trx => add(trx, name)),
        'commit() in a callback': name => db.transaction(trx => void add(trx, name).then(id => void trx.commit(id), trx.rollback)),
        'commit()': name => controlled(db.transaction(), trx => add(trx, name)),
        transactionProvider: name => controlled(db.transactionProvider()(), trx => add(trx, name)),
        'keys off': name => db.transaction(trx => add(trx, name), { enforceForeignCheck: false }),
        savepoints: name => db.transaction(async trx => {
          await trx.transaction(inner => add(inner, name).then(() => Promise.reject(undone))).catch(unlessUndone);
          return controlled(trx.transaction(), inner => add(inner, name));
        }),
      };
      const changes = { update: () => change(db), 'update in a transaction': () => db.transaction(change) };`,
  },
  {
    name: 'Sequelize',
    calls: `${HELPERS}
      import { DataTypes } from 'sequelize';
      import { Post } from './db.js';
      console.warn = () => {};
      const Item = db.define('item', { name: { type: DataTypes.TEXT, unique: true }, settings: DataTypes.JSON }, { timestamps: false });
      Item.hasMany(Post, { foreignKey: 'userId', constraints: false });
      const add = async (transaction, name) => (await Item.create({ name }, { transaction })).id;
      const change = async (transaction, include) => {
        const item = await Item.findByPk(1, { transaction, include });
        return (await item.update({ settings: dark(item.settings) }, { transaction })).settings;
      };
      const adds = {
        create: name => add(null, name),
        bulkCreate: async name => (await Item.bulkCreate([{ name }, { name: 'more' }]))[0].id,
        raw: async name => (await db.query('INSERT INTO items (name) VALUES (?)', { replacements: [name], type: 'INSERT' }))[0],
        upsert: async name => (await Item.upsert({ name }))[0].id,
        findOrCreate: async name => (await Item.findOrCreate({ where: { name } }))[0].id,
        transaction: name => db.transaction(transaction => add(transaction, name)),
        'commit()': async name => {
          const transaction = await db.transaction();
          return byHand(() => add(transaction, name), () => transaction.commit(), () => transaction.rollback());
        },
        savepoints: name => db.transaction(async transaction => {
          await db.transaction({ transaction }, inner => add(inner, name).then(() => Promise.reject(undone))).catch(unlessUndone);
          return db.transaction({ transaction }, inner => add(inner, name));
        }),
      };
      const changes = {
        update: () => change(null),
        'update after a join': () => change(null, Post),
        'update in a transaction': () => db.transaction(transaction => change(transaction)),
      };`,
  },
  {
    name: 'TypeORM',
    prepare: project =>
      project.edit(
        'schema.js',
        'entities: [',
        `entities: [new EntitySchema({ name: 'items', columns: { id, name: { type: 'text', unique: true },
          settings: { type: 'simple-json', nullable: true }, createdAt: { type: 'datetime', createDate: true } } }), `,
      ),
    calls: `${HELPERS}
      const idOf = ({ identifiers }) => identifiers[0].id;
      const add = async (on, name) => idOf(await on.insert('items', { name }));
      const change = async on => {
        const item = await on.findOneBy('items', { id: 1 });
        return (await on.save('items', { ...item, settings: dark(item.settings) })).settings;
      };
      const adds = {
        insert: name => add(db.manager, name),
        save: async name => (await db.manager.save('items', { name })).id,
        raw: name => db.query('INSERT INTO items (name) VALUES (?)', [name]),
        upsert: async name => idOf(await db.manager.upsert('items', [{ name }, { name: 'first' }], ['name'])),
        orIgnore: async name => idOf(await db.createQueryBuilder().insert().into('items').values([{ name }, { name: 'first' }]).orIgnore().execute()),
        transaction: name => db.transaction(tx => add(tx, name)),
        'commitTransaction()': async name => {
          const runner = db.createQueryRunner();
          const run = () => runner.startTransaction().then(() => add(runner.manager, name));
          return byHand(run, () => runner.commitTransaction(), () => runner.rollbackTransaction()).finally(() => runner.release());
        },
        savepoints: name => db.transaction(async tx => {
          await tx.transaction(inner => add(inner, name).then(() => Promise.reject(undone))).catch(unlessUndone);
          return tx.transaction(inner => add(inner, name));
        }),
      };
      const changes = { update: () => change(db.manager), 'update in a transaction': () => db.transaction(change) };`,
  },
];
