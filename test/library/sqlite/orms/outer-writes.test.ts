// A write on another connection, from within a transaction or beside it.

import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { writerOf } from '../../../../src/library/node/transactions/writer.ts';
import {
  database,
  prismaAdapter,
  sqlite3Driver,
  sqliteDatabase,
  withRequest,
} from '../../../../src/library/sqlite/index.ts';
import { testCluster } from '../../../../src/verify/testing/index.ts';

type Run = (sql: string) => Promise<unknown>;
interface Driver {
  run: Run;
  begin(): Promise<{ run: Run; rollback(): Promise<unknown> }>;
}
type Connect = (...args: Parameters<typeof sqlite3Driver>) => Promise<Driver>;

const ADD = 'INSERT INTO items VALUES (1)';

/** Prisma's adapter has the outcome in its error's `cause`. */
const outcomeIn = (error: { outcome?: string; cause?: { outcome?: string } }) =>
  String(error.outcome ?? error.cause?.outcome);

const sqlite3: Connect = async (...args) => {
  const { Database } = sqlite3Driver(...args);
  const connect = (db = new Database('any')) => promisify(db.all.bind(db)) as Run;
  return {
    run: connect(),
    async begin() {
      const run = connect();
      await run('BEGIN').catch(error => run('ROLLBACK').then(() => Promise.reject(error)));
      return { run, rollback: () => run('ROLLBACK') };
    },
  };
};

const prisma: Connect = async (...args) => {
  const db = await prismaAdapter(...args).connect();
  const on = (target: Pick<typeof db, 'queryRaw'>) => (sql: string) =>
    target.queryRaw({ sql, args: [], argTypes: [] });
  return { run: on(db), begin: () => db.startTransaction().then(tx => ({ ...tx, run: on(tx) })) };
};

async function open(connect: Connect, holdMs = 5000) {
  const log: string[] = [];
  const logger = { warn: (text: string) => void log.push(text) };
  const cluster = await testCluster(3, { machine: () => sqliteDatabase(), logger });
  onTestFinished(() => cluster.close());
  await cluster.run(database(cluster).exec('CREATE TABLE items (n)'));
  const node = cluster.node(1);
  const db = await cluster.run(connect(node, { holdMs }));
  /** Returns the callback's result or error. */
  const within = async (
    callback: (tx: Awaited<ReturnType<Driver['begin']>>) => Promise<unknown>,
  ) => {
    // As in the ORMs, the callback does not inherit the async context of the BEGIN.
    const tx = await Promise.resolve().then(db.begin);
    return callback(tx).catch(String).finally(tx.rollback);
  };
  const pause = (ms: number) =>
    new Promise<void>(resolve => node.inspector.clock.after(ms, resolve));
  const count = async () =>
    (await cluster.run(database(node).run('UPDATE items SET n = 2'))).changes;
  return { cluster, node, db, within, pause, count, log };
}

describe.each(Object.entries({ sqlite3, prisma }))('%s', (_, connect) => {
  test.each<[string, (db: Driver, own: Run) => Promise<unknown>]>([
    ['a write', (db, own) => own(ADD).then(() => db.run(ADD))],
    ['a read and a write', db => db.run('SELECT * FROM items').then(() => db.run(ADD))],
    ['another transaction', db => db.begin()],
  ])('a transaction that awaits %s fails whole, and early the next time', async (_, mistake) => {
    const { cluster, db, within, count } = await open(connect);
    for (const text of ['ran out of time', 'deadlocked there before'])
      expect(await cluster.run(within(tx => mistake(db, tx.run)))).toContain(text);
    expect(await count()).toBe(0);
  });

  test('the outer client commits the same write for other requests, also if they resume with the transaction', async () => {
    const { cluster, node, db, within, pause, count } = await open(connect);
    for (let round = 0; round < 2; round++) {
      const shared = pause(50).then(() => db.run('SELECT 1'));
      let resume!: () => void;
      const resumed = new Promise<void>(resolve => (resume = resolve));
      const requests = [
        () =>
          within(tx =>
            shared
              .then(() => tx.run(ADD))
              .then(resume)
              .then(() => db.run(ADD)),
          ),
        () => shared.then(() => db.run('SELECT 1')).then(() => db.run(ADD)),
        () => pause(90).then(() => db.run(ADD)),
        () => resumed.then(() => db.run(ADD)),
      ];
      const [error] = await cluster.run(Promise.all(requests.map(run => withRequest(node, run))));
      expect(error).toContain("caller's own transaction");
    }
    expect(await count()).toBe(6);
  });

  test.each([
    ['directly', 0],
    ['after a timer', 50],
  ])("a transaction's timeout names the write that it has made %s", async (_, ms) => {
    const { cluster, node, db, within, pause, log } = await open(connect, 1000);
    await cluster.run(database(node).run('DELETE FROM items'));
    const error = await cluster.run(
      within(async tx => {
        if (ms > 0) await pause(ms);
        await db.run("INSERT INTO items VALUES ('secret')").catch(() => {});
        return tx.run(ADD);
      }),
    );
    const named = "Waiting on the same node: `INSERT INTO items VALUES ('...')`. If";
    expect(log.join()).toContain(named);
    expect(error).toContain(named);
  });

  test.each(['times out', 'loses the lock'])(
    'a transaction that %s takes the writes with it that may be its own',
    async fate => {
      const { cluster, node, db, within, pause, count } = await open(connect, 1000);
      const outcomeOf = () => db.run(ADD).then(() => 'applied', outcomeIn);
      const outcomes: Promise<string>[] = [];
      const other = withRequest(node, () => pause(200).then(outcomeOf));
      const unknown = pause(200).then(outcomeOf);
      if (fate !== 'times out') void pause(300).then(() => writerOf(node)!.restored());
      const transfer = async () => {
        outcomes.push(outcomeOf());
        await pause(50);
        outcomes.push(outcomeOf(), withRequest(node, outcomeOf));
        await Promise.all(outcomes);
      };
      await cluster.run(withRequest(node, () => within(transfer).catch(String)));
      expect(await cluster.run(Promise.all([...outcomes, unknown, other]))).toEqual([
        ...Array(4).fill('not-applied'),
        'applied',
      ]);
      expect(await count()).toBe(1);
    },
  );

  test('a transaction that times out spares a write that was called before it began', async () => {
    const { cluster, node, within, pause, count } = await open(connect, 1000);
    const first = database(node).transaction(() => pause(100));
    const earlier = pause(50).then(() => database(node).run(ADD));
    await cluster.run(Promise.all([first, within(() => pause(2000)), earlier]));
    expect(await count()).toBe(1);
  });

  test('the outer client commits a write that the transaction does not await', async () => {
    const { cluster, db, within, pause, count } = await open(connect);
    let write!: Promise<unknown>;
    const slow = within(() => {
      write = db.run(ADD);
      return pause(1000);
    });
    await cluster.run(slow.then(() => write));
    expect(await count()).toBe(1);
  });
});

test("a write after a pause also fails at Prisma's own time limit", async () => {
  const { cluster, db, within, pause, count } = await open(prisma, 8000);
  const write = () => pause(50).then(() => db.run(ADD));
  const ended = within(tx => Promise.all([write(), pause(5000).then(tx.rollback)]));
  expect(await cluster.run(ended)).toContain('may belong to it');
  expect(await count()).toBe(0);
});

test("an awaited write also fails at Prisma's own time limit", async () => {
  const { cluster, db, within, pause, count } = await open(prisma, 8000);
  const ended = within(tx => Promise.all([db.run(ADD), pause(5000).then(tx.rollback)]));
  expect(await cluster.run(ended)).toContain('ran out of time');
  expect(await count()).toBe(0);
});
