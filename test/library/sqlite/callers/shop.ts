// A web application on three nodes, each with one client for all requests. It records what its users were told.

import { expect } from 'vitest';
import type { KontikiNode } from '../../../../src/library/entry/index.ts';
import {
  database,
  type LibsqlClient,
  type SqlClient,
  type SqliteDatabase,
  withRequest,
} from '../../../../src/library/sqlite/index.ts';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import { connectionClient } from '../connection-client.ts';
import { loader, outsideLock, workQueue } from './shared-work.ts';

const SCHEMA = `
  CREATE TABLE orders (id INTEGER PRIMARY KEY, tag);
  CREATE TABLE items (id INTEGER PRIMARY KEY, parent REFERENCES orders, tag);
  CREATE TABLE notes (id INTEGER PRIMARY KEY, tag UNIQUE);
  CREATE TABLE counters (version, balance);
  CREATE TABLE widths (n);
  INSERT INTO widths VALUES (1);
  INSERT INTO counters VALUES (0, 0)`;
const REQUESTS = 240;

export interface Time {
  /** Resolves in a task of its own. */
  pause(ms: number): Promise<void>;
  /** Blocks the event loop. */
  render(ms: number): void;
}

interface Replica {
  readonly node: KontikiNode<SqliteDatabase>;
  readonly db: SqlClient;
  readonly client: LibsqlClient;
  /** The ways to read the version. */
  readonly readers: readonly (() => Promise<number>)[];
}

type Route = (replica: Replica, tag: string, r: Prng) => Promise<unknown>;

const note = (tag: string): string => `INSERT INTO notes (tag) VALUES ('${tag}')`;

export class Shop {
  readonly #time: Time;
  readonly #replicas: readonly Replica[];
  readonly #locked: ReturnType<typeof outsideLock>;
  #hasScopes = false;
  /** The acknowledged writes. */
  readonly #told = { notes: [] as string[], orders: [] as string[], version: 0, balance: 0 };

  constructor(nodes: readonly KontikiNode<SqliteDatabase>[], time: Time) {
    this.#time = time;
    this.#locked = outsideLock(() => time.pause(0));
    this.#replicas = nodes.map(node => {
      const db = database(node);
      const client = connectionClient(node);
      const queued = workQueue(1);
      const plain = async () => Number((await db.values('SELECT version FROM counters'))[0]![0]);
      const stock = async () =>
        Number((await client.execute('SELECT version FROM counters')).rows[0]![0]);
      const loaded = loader(() => time.pause(1), stock);
      const readers = [plain, stock, loaded, () => queued(plain), () => queued(stock)];
      return { node, db, client, readers };
    });
  }

  /** Each seed has some of the routes, so that those meet often. */
  async serve(seed: number): Promise<void> {
    await this.#replicas[0]!.db.exec(SCHEMA);
    const r = new Prng(seed);
    const all = Object.entries(this.#routes);
    // A stale page needs a write within one message's delay, so some seeds have only pages and their writes.
    const routes =
      seed % 3 === 2 ? all.slice(0, 2) : r.shuffle(all).slice(0, r.pick([2, 4, all.length]));
    if (seed % 4 === 0) routes.push(...all.slice(-2));
    const users = r.pick([8, 24, 48]);
    this.#hasScopes = r.chance(0.75);
    const failures: string[] = [];
    const user = async (_: unknown, id: number) => {
      const own = Prng.stream(seed, 'user', id);
      for (let i = 0; i < REQUESTS / users; i++) {
        await this.#time.pause(own.below(30) / 10);
        const [name, route] = own.pick(routes);
        const replica = own.pick(this.#replicas);
        const run = () => route(replica, `${name} ${id}.${i}`, own);
        await this.#request(replica, run).catch(error =>
          failures.push(`${name}: ${error.message}`),
        );
        if (own.chance(0.05)) this.#time.render(6);
      }
    };
    await Promise.all(Array.from({ length: users }, user));
    expect(failures).toEqual([]);
    for (const { db } of this.#replicas) await this.#checkStored(db);
  }

  /** As the guide demands, all users of a queue have a scope, or none has. */
  #request<T>({ node }: Replica, run: () => T): T {
    return this.#hasScopes ? withRequest(node, run) : run();
  }

  async #checkStored(db: SqlClient): Promise<void> {
    const column = async (sql: string) => (await db.values(sql)).flat().sort();
    const { notes, orders, ...counters } = this.#told;
    expect(await column('SELECT tag FROM notes'), 'notes').toEqual(notes.sort());
    expect(
      await column('SELECT tag FROM items JOIN orders USING (tag) WHERE parent = orders.id'),
      'orders with their own item',
    ).toEqual(orders.sort());
    expect(await db.get('SELECT * FROM counters'), 'counters').toEqual(counters);
  }

  async #page({ readers }: Replica, r: Prng): Promise<void> {
    let newest = this.#told.version;
    for (let left = r.between(1, 3); left > 0; left--) {
      const version = await r.pick(readers)();
      expect(version, 'the version on a page').toBeGreaterThanOrEqual(newest);
      newest = version;
      if (r.chance(0.2)) await this.#time.pause(1);
    }
  }

  readonly #routes: Record<string, Route> = {
    page: (replica, _, r) => this.#page(replica, r),

    saveAndRedirect: async ({ db, readers }, _, r) => {
      const rows = await db.values('UPDATE counters SET version = version + 1 RETURNING version');
      const version = Number(rows[0]![0]);
      this.#told.version = Math.max(this.#told.version, version);
      if (r.chance(0.2)) expect(await r.pick(readers)()).toBeGreaterThanOrEqual(version);
      await this.#time.pause(0);
      const next = r.pick(this.#replicas);
      await this.#request(next, () => this.#page(next, r));
    },

    deposit: async ({ db, node }, _, r) => {
      const add = async () => {
        const { balance } = (await db.get('SELECT balance FROM counters'))!;
        await db.run('UPDATE counters SET balance = ?', Number(balance) + 1);
        this.#told.balance += 1;
      };
      await db.get("SELECT 'session'");
      await this.#locked(r.chance(0.2) ? () => withRequest(node, add) : add);
    },

    order: async ({ client }, tag, r) => {
      const order = `INSERT INTO orders (tag) VALUES ('${tag}')`;
      const item = `INSERT INTO items (parent, tag) VALUES (last_insert_rowid(), '${tag}')`;
      const ways = [
        (sql: string) => client.execute(sql),
        (sql: string) => client.execute(sql),
        (sql: string) => client.batch([sql]),
        (sql: string) => client.executeMultiple(sql),
        async (sql: string) => {
          for (const one of ['BEGIN', sql, 'COMMIT']) await client.execute(one);
        },
        async (sql: string) => {
          const tx = await client.transaction();
          await tx.execute(sql);
          await tx.commit();
        },
      ];
      await r.pick(ways)(order);
      const changes = r.below(2);
      if (changes === 0) await client.execute('DELETE FROM notes WHERE 0');
      if (r.chance(0.5))
        expect((await client.execute('SELECT changes()')).rows[0]![0], 'changes()').toBe(changes);
      await r.pick(ways)(item);
      this.#told.orders.push(tag);
    },

    comment: async ({ client, db }, tag, r) => {
      await (r.chance(0.8) ? client.execute(note(tag)) : db.transaction(tx => tx.run(note(tag))));
      this.#told.notes.push(tag);
    },

    statements: async ({ client }, tag, r) => {
      const commits = r.chance(0.5);
      const texts = r.pick([
        ['BEGIN', note(tag), commits ? 'COMMIT' : 'ROLLBACK'],
        ['SAVEPOINT a', note(tag), ...(commits ? [] : ['ROLLBACK TO a']), 'RELEASE a'],
      ]);
      if (r.chance(0.3)) await client.execute("SELECT 'session'");
      while (texts.length > 0) {
        await Promise.all(texts.splice(0, r.pick([1, 1, 4])).map(sql => client.execute(sql)));
        if (r.chance(0.3)) await new Promise(process.nextTick);
      }
      if (commits) this.#told.notes.push(tag);
    },

    duplicate: async ({ client }, tag) => {
      for (const sql of ['BEGIN', note(tag)]) await client.execute(sql);
      await expect(client.execute(note(tag))).rejects.toThrow('UNIQUE');
      await client.execute('ROLLBACK');
    },

    orphan: async ({ client }, _, r) => {
      const orphan = 'INSERT INTO items (parent) VALUES (-1)';
      if (r.chance(0.6)) return expect(client.execute(orphan)).rejects.toThrow('FOREIGN KEY');
      await client[r.pick(['execute', 'executeMultiple'] as const)]('PRAGMA foreign_keys = OFF');
      const tx = r.chance(0.3) ? await client.transaction() : null;
      await (tx ?? client).execute(orphan);
      await tx?.execute('DELETE FROM items WHERE parent = -1');
      await tx?.commit();
      await client.execute('PRAGMA foreign_keys = ON');
    },

    afterRollback: async ({ client }, tag, r) => {
      const texts = [note(tag), 'ROLLBACK', note(tag)];
      const tx = r.chance(0.5) ? await client.transaction() : null;
      const ended = tx ? Promise.all(texts.map(sql => tx.execute(sql))) : client.batch(texts);
      await expect(ended).rejects.toThrow();
      tx?.close();
    },

    widen: ({ client }, tag) =>
      client.batch([`ALTER TABLE widths ADD "${tag}"`, 'UPDATE widths SET n = n + 1']),

    report: async ({ client }, _, r) => {
      const texts = ['SELECT version FROM counters', 'SELECT * FROM widths'];
      const newest = this.#told.version;
      const tx = r.chance(0.7) ? await client.transaction('read') : null;
      const [counters, widths] = await (tx?.batch(texts) ?? client.batch(texts, 'read'));
      expect(counters!.rows[0]![0], 'the version in a report').toBeGreaterThanOrEqual(newest);
      expect(widths!.rows[0]![0], 'the columns in a report').toBe(widths!.columns.length);
      if (tx === null) return;
      await this.#time.pause(r.below(20));
      expect(await tx.batch(texts), 'a repeated read').toEqual([counters, widths]);
      await tx.commit();
    },
  };
}
