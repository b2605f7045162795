// A migration runs without foreign keys, so a row that takes the key of a deleted parent would get its children.

import { DatabaseSync } from 'node:sqlite';
import { describe, expect, test } from 'vitest';
import { runMigrations } from '../../../../src/library/app/index.ts';
import { devCluster, type KontikiNode } from '../../../../src/library/entry/index.ts';
import { libsqlClient, sqliteMachine } from '../../../../src/library/sqlite/index.ts';
import { testCluster } from '../../../../src/verify/testing/index.ts';
import { Dice } from '../../../support/dice.ts';
import { seedRange } from '../../../support/proof.ts';
import { seedsIn } from '../../../support/storm-seeds.ts';
import { FileCluster } from '../bank.ts';
import { fileCluster, memoryCluster } from '../database.ts';

const OFF = 'PRAGMA foreign_keys = OFF';
const USERS = '(id INTEGER PRIMARY KEY, name TEXT UNIQUE)';
const ADMIN = "INSERT INTO users (name) VALUES ('admin')";
const DELETE = 'DELETE FROM users WHERE id = 2';
const TAKEN = 'rows of keys refer to deleted rows of users';
const REFUSED = /rows of keys refer to (deleted|missing) rows of users/;
const OWNERS = 'SELECT owner, name FROM keys LEFT JOIN users ON id = +user ORDER BY 1';
const INTACT = [
  ['Ada', 'Ada'],
  ['Bo', 'Bo'],
];
const ACTIONS = ['CASCADE', 'SET NULL', 'SET DEFAULT', 'NO ACTION', 'RESTRICT'];
const COPY = 'CREATE TABLE copy AS SELECT * FROM users';
const RECREATE = ['DROP TABLE users', `CREATE TABLE users ${USERS}`];

const schemaWith = (action: string) => `CREATE TABLE users ${USERS};
  CREATE TABLE keys (owner TEXT, user REFERENCES users ON DELETE ${action});
  INSERT INTO users VALUES (1, 'Ada'), (2, 'Bo'); INSERT INTO keys VALUES ('Ada', 1), ('Bo', 2)`;
const swap = (rows: string, definition = USERS) => [
  `CREATE TABLE fresh ${definition}`,
  `INSERT INTO fresh ${rows}`,
  'DROP TABLE users',
  'ALTER TABLE fresh RENAME TO users',
];

async function open(schema = schemaWith('CASCADE')) {
  const { cluster, db } = await memoryCluster(1);
  await db.exec(schema);
  const migrate = (...scripts: string[]) =>
    runMigrations(cluster, async () => {
      for (const script of scripts) await db.exec(script);
    });
  return { cluster, db, migrate };
}

const TAKEOVERS: readonly (readonly string[])[] = [
  [DELETE, ADMIN],
  [DELETE, "INSERT INTO users VALUES (2, 'Bob')"],
  [DELETE, 'UPDATE users SET id = 2', 'UPDATE keys SET user = 2'],
  ["REPLACE INTO users VALUES (2, 'admin')"],
  ["INSERT OR REPLACE INTO users VALUES (7, 'Bo'), (2, 'admin')"],
  ["REPLACE INTO users VALUES (0, 'Bo')", ADMIN],
  ['UPDATE OR REPLACE users SET id = 2 WHERE id = 1', 'UPDATE keys SET user = 2'],
  [
    `CREATE TABLE t (n); CREATE TRIGGER g AFTER INSERT ON t BEGIN ${DELETE}; ${ADMIN}; END`,
    'INSERT INTO t VALUES (1)',
  ],
  [
    "CREATE TABLE t (n); CREATE TRIGGER g AFTER INSERT ON t BEGIN REPLACE INTO users VALUES (2, 'admin'); END",
    'INSERT INTO t VALUES (1)',
  ],
  [
    ...swap('SELECT * FROM users', '(id INTEGER PRIMARY KEY ON CONFLICT REPLACE, name)'),
    "INSERT INTO users VALUES (2, 'admin')",
  ],
  [...RECREATE, "INSERT INTO users (name) VALUES ('admin'), ('next')"],
  [COPY, ...RECREATE, "INSERT INTO users (name) VALUES ('admin'), ('next')"],
  [COPY, ...RECREATE, 'INSERT INTO users SELECT * FROM copy WHERE id = 1', ADMIN],
  [...swap('SELECT * FROM users WHERE id = 1'), ADMIN],
  swap("VALUES (1, 'admin'), (2, 'next')"),
  [COPY, ...swap("VALUES (1, 'admin'), (2, 'next')")],
  [COPY, 'DROP TABLE users', ...swap("VALUES (1, 'admin'), (2, 'next')").toSpliced(2, 1)],
  swap('(name) SELECT name FROM users ORDER BY name DESC'),
  [DELETE, ADMIN, ...swap('SELECT * FROM users')],
  [
    'PRAGMA legacy_alter_table = ON; ALTER TABLE users RENAME TO old',
    RECREATE[1]!,
    "INSERT INTO users (name) VALUES ('admin'), ('next')",
  ],
];

const CORRECT: readonly (readonly string[])[] = [
  swap('SELECT id, name FROM users'),
  [...swap("SELECT id, name || '!' FROM users"), "UPDATE users SET name = rtrim(name, '!')"],
  [...swap('SELECT * FROM users', '(id TEXT PRIMARY KEY, name)'), ADMIN],
  swap("VALUES (1, 'Ada'), (2, 'Bo')"),
  ["REPLACE INTO users VALUES (2, 'Bo')"],
  [COPY, ...swap('SELECT * FROM copy')],
  [COPY, 'DROP TABLE users', ...swap('SELECT * FROM copy').toSpliced(2, 1)],
  [COPY, ...RECREATE, 'INSERT INTO users SELECT * FROM copy', 'DROP TABLE copy', ADMIN],
  [COPY, ...RECREATE, "INSERT INTO users VALUES (1, 'Ada')", "INSERT INTO users VALUES (2, 'Bo')"],
  ["INSERT INTO users VALUES (2, 'Bo') ON CONFLICT DO UPDATE SET name = excluded.name"],
  [ADMIN, "REPLACE INTO users VALUES (3, 'next')", 'DELETE FROM users WHERE id = 3', ADMIN],
  [`SAVEPOINT s; ${DELETE}; ROLLBACK TO s; RELEASE s`, ADMIN],
  [
    `${DELETE}; INSERT INTO users VALUES (2, 'Bo'); DELETE FROM keys WHERE user = 2; INSERT INTO keys VALUES ('Bo', 2)`,
  ],
  [
    `DELETE FROM users; DELETE FROM keys; REPLACE INTO keys VALUES ('Ada', 2), ('Bo', 1); REPLACE INTO users VALUES (2, 'Ada'), (1, 'Bo')`,
  ],
  [`${DELETE}; INSERT INTO users VALUES (5, 'Bo'); UPDATE keys SET user = 5 WHERE user = 2`],
];

describe('a migration that gives the key of a deleted parent to another row', () => {
  test.each(TAKEOVERS)('is refused as a script and in steps: %s; %s; %s', async (...statements) => {
    const { db, migrate } = await open();
    await expect(migrate(statements.join('; '))).rejects.toThrow(TAKEN);
    await expect(db.exec([OFF, ...statements].join('; '))).rejects.toThrow(TAKEN);
    await expect(migrate(...statements)).rejects.toThrow(REFUSED);
    expect(await db.values(OWNERS)).toEqual(INTACT);
  });

  test.each(ACTIONS)('is refused under ON DELETE %s, by every route', async action => {
    const { cluster, db, migrate } = await open(schemaWith(action));
    await expect(migrate(`${DELETE}; ${ADMIN}`)).rejects.toThrow(TAKEN);
    await expect(libsqlClient(cluster).migrate([DELETE, ADMIN])).rejects.toThrow(TAKEN);
    await expect(db.exec(`${OFF}; PRAGMA foreign_keys = ON; ${DELETE}; ${ADMIN}`)).rejects.toThrow(
      /foreign.key/i,
    );
    expect(await db.values(OWNERS)).toEqual(INTACT);
  });

  test('is refused after the parent has been renamed', async () => {
    const { migrate } = await open();
    const renames = 'ALTER TABLE users RENAME TO people; ALTER TABLE people RENAME id TO n';
    await expect(
      migrate(`${DELETE}; ${renames}; INSERT INTO people DEFAULT VALUES`),
    ).rejects.toThrow('deleted rows of people');
  });

  test.each([
    ['k TEXT COLLATE NOCASE', 'k', "'Bo'", "'bO'"],
    ['k BLOB', 'k', "x'00ff'", "x'00ff'"],
    ['k INTEGER', 'k', '9007199254740993', "'9007199254740993'"],
    ['k, l', 'l, k', "1.5, 'a'", "1.5, 'a'"],
  ])('is refused with the key %s', async (columns, key, parent, child) => {
    const names = columns.includes(',') ? columns : 'k';
    const { migrate } =
      await open(`CREATE TABLE users (${columns}, name, PRIMARY KEY (${key})) WITHOUT ROWID;
      CREATE TABLE keys (${names}, FOREIGN KEY (${key}) REFERENCES users ON DELETE CASCADE);
      INSERT INTO users VALUES (${parent}, 'Bo'); INSERT INTO keys VALUES (${child})`);
    await expect(
      migrate(`DELETE FROM users; INSERT INTO users VALUES (${parent}, 'admin')`),
    ).rejects.toThrow(TAKEN);
    await migrate(...swap('SELECT * FROM users', `(${columns}, name, PRIMARY KEY (${key}))`));
  });
});

describe('a correct migration', () => {
  test.each(CORRECT)('passes as a script and in steps: %s; %s; %s', async (...statements) => {
    for (const scripts of [[statements.join('; ')], statements]) {
      const { db, migrate } = await open();
      await migrate(...scripts);
      expect(await db.values(OWNERS)).toEqual(INTACT);
    }
  });

  test('may put the same row back, or REPLACE it, under a foreign key without an action', async () => {
    const { db, migrate } = await open(schemaWith('NO ACTION'));
    await migrate(`${DELETE}; INSERT INTO users VALUES (2, 'Bo')`);
    await migrate(...RECREATE, "INSERT INTO users VALUES (1, 'Ada'), (2, 'Bo')");
    await migrate("REPLACE INTO users VALUES (2, 'Bob')");
    expect((await db.values(OWNERS)).at(-1)).toEqual(['Bo', 'Bob']);
  });
});

describe('a rebuild in several transactions', () => {
  test('shows its steps only to the migrator, which can roll one of them back', async () => {
    const { cluster, db } = await open();
    const count = () => db.values('SELECT count(*) FROM users');
    const begun = Promise.withResolvers<void>();
    const ofOthers = begun.promise.then(count);
    await runMigrations(cluster, async () => {
      for (const sql of [COPY, ...RECREATE]) await db.exec(sql);
      begun.resolve();
      expect(await ofOthers).toEqual([[2]]);
      await expect(db.exec(`${ADMIN}; ${ADMIN}`)).rejects.toThrow('UNIQUE');
      expect(await count()).toEqual([[0]]);
      const [read] = await libsqlClient(cluster).batch(['SELECT * FROM users'], 'read');
      expect(read!.rows).toEqual([]);
      await db.exec('INSERT INTO users SELECT * FROM copy');
    });
    expect(await db.values(OWNERS)).toEqual(INTACT);
  });

  test('fails with all later statements, even if the migrator ignores the refusal', async () => {
    const { cluster, db } = await open();
    const steps = [
      ...RECREATE,
      "INSERT INTO users (name) VALUES ('a'), ('b')",
      'PRAGMA user_version = 1',
    ];
    const ignoring = runMigrations(cluster, async () => {
      for (const sql of steps) await db.exec(sql).catch(() => {});
    });
    await expect(ignoring).rejects.toThrow(TAKEN);
    expect([await db.values(OWNERS), await db.values('PRAGMA user_version')]).toEqual([
      INTACT,
      [[0]],
    ]);
  });

  test('stays refused after a restart, and continues after a crash', {
    timeout: 60_000,
  }, async () => {
    const cluster = await fileCluster({}, [1]);
    await cluster.db(1).exec(schemaWith('CASCADE'));
    const migrate = (steps: readonly string[], crashAt = -1) =>
      runMigrations(cluster.sql(1), async () => {
        const db = cluster.db(1);
        const [done] = (await db.values<[number]>('PRAGMA user_version')).flat();
        for (let i = done!; i < steps.length; i++) {
          if (i === crashAt) await cluster.node(1).kill();
          await db.exec(steps[i]!);
          await db.exec(`PRAGMA user_version = ${i + 1}`);
        }
      });
    await expect(migrate(RECREATE)).rejects.toThrow(REFUSED);
    await cluster.node(1).kill();
    await cluster.start(1);
    await expect(migrate(RECREATE)).rejects.toThrow(REFUSED);

    const rebuild = swap('SELECT id, upper(name) FROM users').map(sql =>
      sql.replace('fresh', 'new_users'),
    );
    await expect(migrate(rebuild, 3)).rejects.toMatchObject({ name: 'KontikiError' });
    await cluster.start(1);
    expect(await cluster.db(1).values(OWNERS)).toEqual(INTACT);
    await migrate(rebuild);
    expect(await cluster.db(1).values(OWNERS)).toEqual([
      ['Ada', 'ADA'],
      ['Bo', 'BO'],
    ]);
  });
});

describe('a migration of sqliteMachine()', () => {
  const machineWith = (...later: string[]) =>
    sqliteMachine({
      migrations: [schemaWith('CASCADE'), ...later],
      commands: { none() {} },
    });

  test.each([
    [[DELETE, ADMIN], 1],
    [["REPLACE INTO users VALUES (2, 'admin')"], 1],
    [swap("VALUES (1, 'admin'), (2, 'next')"), 1],
    [
      [
        DELETE,
        'DELETE FROM keys WHERE user = 2',
        "INSERT INTO users VALUES (2, 'Bo'); INSERT INTO keys VALUES ('Bo', 2)",
      ],
      2,
    ],
    [swap('SELECT * FROM users'), 2],
  ])('%j leaves %i migrations when the node is ready', async (statements, count) => {
    const cluster = new FileCluster({}, [1]);
    cluster.machine = () => machineWith();
    await cluster.startAll();
    await cluster.stop();
    cluster.machine = () => machineWith([OFF, ...statements].join('; '));
    const node = (await cluster.start(1)) as unknown as KontikiNode<ReturnType<typeof machineWith>>;
    await node.ready;
    expect(node.localRead(({ schemaVersion }) => schemaVersion)).toBe(count);
    const owners = await node.read(({ db }) => db.prepare(OWNERS).all().map(Object.values));
    expect(owners).toEqual(INTACT);
    await expect.poll(() => cluster.log.join().includes(TAKEN)).toBe(count === 1);
  });

  test('is not checked in a new cluster, whose history an earlier release may have run', async () => {
    const machine = () => machineWith([OFF, DELETE, ADMIN].join('; '), OFF);
    await using cluster = await testCluster(3, { machine });
    await cluster.propose({ type: 'none' });
    expect(await cluster.read(({ schemaVersion }) => schemaVersion)).toBe(3);
  });

  test('that fails only in the new cluster is named in the log and by each call', async () => {
    const log: string[] = [];
    const write = (text: string) => void log.push(text);
    // The trial before the start runs at time 0.
    const script = 'CREATE TABLE t (n CHECK (n = 0)); INSERT INTO t VALUES (unixepoch())';
    await using cluster = await devCluster(1, {
      machine: () => machineWith(script),
      logger: { warn: write, error: write },
    });
    const failure = 'migration 2 fails: CHECK';
    await expect.poll(() => log.join()).toContain(failure);
    await expect(cluster.node(1).propose({ type: 'none' }, { timeoutMs: 50 })).rejects.toThrow(
      failure,
    );
  });
});

/** One change of users and keys. Each user's name is new, and each key has the name of its user. */
function changeOf(r: Dice, names: IteratorObject<string>): string[] {
  const id = r.between(1, 4);
  const other = r.between(1, 4);
  const name = `'${names.next().value}'`;
  const remove = `DELETE FROM users WHERE id = ${id}`;
  const revoke = `DELETE FROM keys WHERE user = ${id}`;
  return r.pick([
    [remove],
    [revoke],
    [revoke, remove],
    [`INSERT INTO users (name) VALUES (${name})`],
    [`INSERT OR IGNORE INTO users VALUES (${id}, ${name})`],
    [`REPLACE INTO users VALUES (${id}, ${name})`],
    // A row that replaces itself keeps its children, which a plain SQLite deletes.
    [`REPLACE INTO users SELECT ${id}, name FROM users WHERE id = ${other} AND id <> ${id}`],
    [`INSERT INTO keys SELECT name, id FROM users WHERE id = ${id}`],
    ['SAVEPOINT s', remove, 'ROLLBACK TO s', 'RELEASE s'],
    swap('SELECT * FROM users'),
    swap(`SELECT * FROM users WHERE id <> ${id}`),
    swap('SELECT id + 0, name FROM users'),
    [COPY, ...RECREATE, 'INSERT INTO users SELECT * FROM copy', 'DROP TABLE copy'],
  ]);
}

/** Runs with foreign keys on, except for a rebuild, after which it removes the orphans as the action would have. */
function onPlainSqlite(schema: string, changes: readonly string[][]) {
  using db = new DatabaseSync(':memory:');
  const rows = () => db.prepare(OWNERS).all().map(Object.values);
  const children = () => db.prepare('SELECT count(user) AS n FROM keys').get()!['n'] as number;
  db.exec(schema);
  let needsAction = false;
  for (const change of changes) {
    if (change[0]!.startsWith('CREATE')) {
      db.exec([OFF, ...change, 'PRAGMA foreign_keys = ON'].join(';'));
      const orphans = db.prepare('DELETE FROM keys WHERE user NOT IN (SELECT id FROM users)').run();
      needsAction ||= orphans.changes > 0;
    } else if (change[0] === 'SAVEPOINT s') db.exec(change.join(';'));
    else
      for (const sql of change) {
        const before = children();
        db.exec(sql);
        needsAction ||= children() < before && !sql.startsWith('DELETE FROM keys');
      }
  }
  return { needsAction, owned: rows().filter(([, name]) => name !== null) };
}

test.each(seedsIn(seedRange({ ci: '1', proof: '1-30' })))(
  'a random migration that passes gives each user the keys of a plain SQLite, and one that needs no action passes, seed %i',
  { timeout: 60_000 },
  async seed => {
    const { db, migrate } = await open();
    const r = new Dice(seed);
    const names = Array.from({ length: 1000 }, (_, i) => `user ${i}`).values();
    const outcomes = new Set<string>();
    for (let round = 0; round < 100; round++) {
      const schema = schemaWith(r.pick(ACTIONS.slice(0, 3)));
      await db.exec(`DROP TABLE keys; DROP TABLE users; ${schema}`);
      const changes = Array.from({ length: r.between(1, 6) }, () => changeOf(r, names));
      const script = changes.flat().join(';\n');
      const plain = onPlainSqlite(schema, changes);
      const error = await migrate(script).then(() => null, String);
      outcomes.add(REFUSED.exec(`${error}`)?.[1] ?? `${error}`);
      if (!plain.needsAction) expect(error, script).toBeNull();
      expect(await db.values(OWNERS), script).toEqual(error === null ? plain.owned : INTACT);
    }
    expect(outcomes).toEqual(new Set(['null', 'deleted', 'missing']));
  },
);
