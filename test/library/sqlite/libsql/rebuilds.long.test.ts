// Tells a rebuild that keeps a table's rows from one that hands their children to other rows.

import { describe, expect, test } from 'vitest';
import { runMigrations } from '../../../../src/library/app/index.ts';
import { IS_PROOF } from '../../../support/proof.ts';
import { memoryCluster } from '../database.ts';

const USERS = '(id INTEGER PRIMARY KEY, name TEXT, role TEXT, note TEXT)';
const RENAMED = '(id INTEGER PRIMARY KEY, a, b, c)';
const VALUES = 'name, role, note';
const NEW = `CREATE TABLE n ${USERS}`;
const SWAP = ['DROP TABLE users', 'ALTER TABLE n RENAME TO users'];
const BACKUP = 'CREATE TABLE bak AS SELECT * FROM users';
const RECREATE = ['DROP TABLE users', `CREATE TABLE users ${USERS}`];
const CHANGED = "hex(name), 'x', 'y'";
const ADA = "INSERT INTO n SELECT * FROM users WHERE name <> 'bob'";
const eveIn = (table: string) => `INSERT INTO ${table} (name, role) VALUES ('eve', 'user')`;
const CY = "INSERT INTO users VALUES (3, 'cy', 'user', NULL)";
const STAFF = `CREATE TABLE staff ${USERS}; INSERT INTO staff VALUES (1, 'zed', 'x', NULL), (2, 'eve', 'y', NULL)`;
const TAKEN = 'rows of keys refer to deleted rows of users';

/** The further users have no children, and make the table large enough to be dropped without reading its rows. */
const schemaWith = (further: number, action = 'CASCADE') => `CREATE TABLE users ${USERS};
  CREATE TABLE keys (user INTEGER REFERENCES users ON DELETE ${action});
  INSERT INTO users VALUES (1, 'ada', 'admin', NULL), (2, 'bob', 'user', NULL); INSERT INTO keys VALUES (1), (2);
  WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c LIMIT ${further})
  INSERT INTO users SELECT -1 - n, 'user ' || n, 'user', NULL FROM c`;

const WRONG: Record<string, readonly string[]> = {
  'a row is left out, and a similar one added': [NEW, ADA, eveIn('n'), ...SWAP],
  'the same with changed values': [
    NEW,
    `INSERT INTO n SELECT id, ${CHANGED} FROM users WHERE id <> 2`,
    eveIn('n'),
    ...SWAP,
  ],
  'the other row comes first': [NEW, 'INSERT INTO n (id) VALUES (2)', ADA, ...SWAP],
  'UNION ALL': [NEW, `${ADA} UNION ALL SELECT NULL, 'eve', 'user', NULL`, ...SWAP],
  'a view with UNION ALL': [
    STAFF,
    'CREATE VIEW v AS SELECT * FROM users WHERE id = 1 UNION ALL SELECT * FROM staff WHERE id = 2 UNION ALL SELECT * FROM users WHERE id < 0',
    NEW,
    'INSERT INTO n SELECT * FROM v; DROP VIEW v',
    ...SWAP,
  ],
  'the key is only in WHERE': [
    CY,
    NEW,
    `INSERT INTO n (${VALUES}) SELECT ${VALUES} FROM users WHERE id IN (1, 3)`,
    ...SWAP,
  ],
  'the key is only in ORDER BY': [
    NEW,
    `INSERT INTO n (${VALUES}) SELECT ${VALUES} FROM users ORDER BY id DESC`,
    ...SWAP,
  ],
  'a computed key, and a row is left out': [
    NEW,
    `INSERT INTO n SELECT id + 0, ${VALUES} FROM users WHERE id <> 2`,
    eveIn('n'),
    ...SWAP,
  ],
  'the key goes into another column': [
    NEW,
    'INSERT INTO n (note, name) SELECT id, name FROM users ORDER BY id DESC',
    ...SWAP,
  ],
  'the copied keys are changed': [
    CY,
    NEW,
    'INSERT INTO n SELECT * FROM users',
    'UPDATE OR REPLACE n SET id = 2 WHERE id = 3',
    ...SWAP,
  ],
  'a copied row is replaced': [
    STAFF,
    NEW,
    'INSERT INTO n SELECT * FROM users',
    'REPLACE INTO n SELECT * FROM staff',
    ...SWAP,
  ],
  'the old table is only in a subquery': [
    STAFF,
    NEW,
    'INSERT INTO n SELECT * FROM staff WHERE name NOT IN (SELECT name FROM users)',
    ...SWAP,
  ],
  'an outer join finds no key': [
    STAFF,
    NEW,
    'INSERT INTO n (id, name) SELECT u.id, s.name FROM staff s LEFT JOIN users u USING (name)',
    ...SWAP,
  ],
  'a table with a similar name takes over': [
    STAFF.replaceAll('staff', 'users_import'),
    'DROP TABLE users',
    'ALTER TABLE users_import RENAME TO users',
  ],
  'another table takes over beside a backup': [
    STAFF,
    BACKUP,
    'DROP TABLE users',
    'ALTER TABLE staff RENAME TO users',
  ],
  'the backup is edited': [
    BACKUP,
    ...RECREATE,
    'DELETE FROM bak WHERE id = 2',
    "INSERT INTO bak VALUES (2, 'eve', 'user', NULL)",
    'INSERT INTO users SELECT * FROM bak',
  ],
  'the backup gets a row without a key': [
    `${BACKUP} WHERE id <> 2`,
    eveIn('bak'),
    ...RECREATE,
    'INSERT INTO users SELECT * FROM bak',
  ],
  'the backup is restored without its keys': [
    BACKUP,
    ...RECREATE,
    `INSERT INTO users (${VALUES}) SELECT ${VALUES} FROM bak ORDER BY id DESC`,
  ],
  'the backup has an earlier row with the key': [
    BACKUP,
    'DELETE FROM keys WHERE user = 2; DELETE FROM users WHERE id = 2',
    eveIn('users'),
    'INSERT INTO keys VALUES (2)',
    ...RECREATE,
    'INSERT INTO users SELECT * FROM bak',
  ],
};

const CORRECT: Record<string, readonly string[]> = {
  'renamed columns and a seed row': [
    `CREATE TABLE n ${RENAMED}`,
    'INSERT INTO n SELECT * FROM users',
    "INSERT INTO n VALUES (0, 'system', 'x', 1)",
    ...SWAP,
  ],
  'changed values between two seed rows': [
    NEW,
    "INSERT INTO n (id, name) VALUES (0, 'system')",
    `INSERT INTO n SELECT id, ${CHANGED} FROM users`,
    eveIn('n'),
    ...SWAP,
  ],
  'changed values in two parts, with WITH and an upsert': [
    NEW,
    `WITH u AS (SELECT * FROM users) INSERT INTO n SELECT id, ${CHANGED} FROM u WHERE id < 2`,
    `INSERT INTO main."n" AS m ("id", ${VALUES}) SELECT id, ${CHANGED} FROM users WHERE id = 2 ON CONFLICT DO NOTHING RETURNING id`,
    ...SWAP,
  ],
  'changed values from a view with an outer join': [
    'CREATE VIEW v AS SELECT u.* FROM users u LEFT JOIN keys ON user = id',
    `CREATE TABLE n ${RENAMED}`,
    `INSERT INTO n SELECT id, ${CHANGED} FROM v; DROP VIEW v`,
    ...SWAP,
  ],
  'a renamed key and no other column': [
    'CREATE TABLE n (uid INTEGER PRIMARY KEY)',
    'INSERT INTO n SELECT id FROM users',
    ...SWAP,
  ],
  'a key that is converted to text': [
    'CREATE TABLE n (id TEXT PRIMARY KEY, name)',
    'INSERT INTO n SELECT CAST(id AS TEXT), name FROM users',
    ...SWAP,
  ],
  'rows that a program has changed': [
    'CREATE TABLE n (id INTEGER PRIMARY KEY, title, role INT)',
    "INSERT INTO n VALUES (1, 'Ada', 10)",
    "INSERT INTO n VALUES (2, 'Bob', 20)",
    ...SWAP,
  ],
  'rows that a program has read from a backup': [
    BACKUP,
    ...RECREATE,
    "INSERT INTO users VALUES (1, 'ada', 'admin', 'new'), (2, 'bob', 'user', NULL)",
  ],
  'a backup with another name for the key': [
    `CREATE TABLE bak AS SELECT id AS old_id, ${VALUES} FROM users`,
    ...RECREATE,
    `INSERT INTO users SELECT old_id, ${CHANGED} FROM bak`,
    'DROP TABLE bak',
  ],
  'a backup and DELETE': [BACKUP, 'DELETE FROM users; INSERT INTO users SELECT * FROM bak'],
  'DELETE before DROP TABLE': [
    NEW,
    `INSERT INTO n SELECT id, ${CHANGED} FROM users`,
    `DELETE FROM users; ${SWAP.join('; ')}`,
  ],
  'a key that is computed': [
    NEW,
    "INSERT INTO n SELECT id + 0, name, 'x', 'y' FROM users",
    eveIn('n'),
    ...SWAP,
  ],
  'the way that the refusal names': [
    NEW,
    'INSERT INTO n (id) SELECT id FROM users',
    "UPDATE n SET name = 'other ' || id",
    ...SWAP,
  ],
  'an old table that is renamed first': [
    'PRAGMA legacy_alter_table = ON; ALTER TABLE users RENAME TO old',
    RECREATE[1]!,
    `INSERT INTO users SELECT id, ${CHANGED} FROM old`,
    'DROP TABLE old',
  ],
};

/** Runs the statements as one script, or each in its own transaction. A further run continues where the last has failed. */
async function open(schema: string, statements: readonly string[], isScript: boolean) {
  const { cluster, db } = await memoryCluster(1);
  await db.exec(schema);
  const scripts = isScript ? [statements.join('; ')] : statements;
  const migrate = () =>
    runMigrations(cluster, async () => {
      const [done] = (await db.values<[number]>('PRAGMA user_version')).flat();
      for (let i = done!; i < scripts.length; i++) {
        await db.exec(scripts[i]!);
        await db.exec(`PRAGMA user_version = ${i + 1}`);
      }
    });
  return { db, migrate };
}

const WAYS: [string, number, boolean][] = [
  ['a small table in steps', 0, false],
  ['a large table in one script', 1000, true],
];
const FURTHER_WAYS: typeof WAYS = [
  ['a small table in one script', 0, true],
  ['a large table in steps', 1000, false],
];

describe.each(IS_PROOF ? [...WAYS, ...FURTHER_WAYS] : WAYS)(
  'the rebuild of %s',
  (_, further, isScript) => {
    test.each(Object.entries(WRONG))('is refused in each run: %s', async (_, statements) => {
      const { migrate } = await open(schemaWith(further), statements, isScript);
      await expect(migrate()).rejects.toThrow(TAKEN);
      await expect(migrate()).rejects.toThrow(TAKEN);
    });

    test.each(Object.entries(CORRECT))('passes: %s', async (_, statements) => {
      const { db, migrate } = await open(schemaWith(further), statements, isScript);
      await migrate();
      expect(await db.values('SELECT user FROM keys')).toEqual([[1], [2]]);
      expect(await db.values('PRAGMA foreign_key_check')).toEqual([]);
    });
  },
);

test.each(['CASCADE', 'NO ACTION'])(
  'a table under ON DELETE %s may be created again with the same rows and a further column',
  async action => {
    const script = `DROP TABLE users; CREATE TABLE users (id INTEGER PRIMARY KEY, ${VALUES}, plan);
      INSERT INTO users VALUES (1, 'ada', 'admin', NULL, 0), (2, 'bob', 'user', NULL, 0)`;
    const { db, migrate } = await open(schemaWith(0, action), [script], true);
    await migrate();
    expect(await db.values('SELECT name FROM keys JOIN users ON id = user')).toEqual([
      ['ada'],
      ['bob'],
    ]);
  },
);

test.each([
  ['', false],
  ['; CREATE UNIQUE INDEX by_role ON users (role)', true],
])('one equal value identifies a single row only in a unique column%s', async (index, passes) => {
  const schema = `${schemaWith(0)}; DELETE FROM users WHERE id = 1 ${index}`;
  const steps = [...RECREATE, "INSERT INTO users VALUES (2, 'eve', 'user', NULL)"];
  const { migrate } = await open(schema, steps, true);
  expect(await migrate().then(() => 'passed', String)).toContain(passes ? 'passed' : TAKEN);
});
