// For each row of the manual's table of differences: calls that show it, and a part of the replacement's outcome.

import { SECOND_FAILS, storing, WIDE_NUMBERS } from './steps.ts';
import type { Api, Driver } from './subjects.ts';

type Call = readonly [step: string, gives: string];

export interface Difference {
  /** The first cell of the row. */
  readonly name: string;
  readonly driver: Driver;
  readonly calls: Partial<Record<Api, readonly Call[]>>;
}

const sql = (...texts: string[]): string =>
  texts
    .map(text => `sql(${JSON.stringify(text)})`)
    .reduce((all, next) => `${all}.then(() => ${next})`);
const ofSql = (name: string, ...calls: Call[]): Difference => ({
  name,
  driver: 'sqlite3Driver()',
  calls: { callbacks: calls, knex: calls },
});
const ofSqlite3 = (name: string, ...callbacks: Call[]): Difference => ({
  name,
  driver: 'sqlite3Driver()',
  calls: { callbacks },
});
const ofValues = (
  name: string,
  driver: Driver,
  gives: string,
  ...values: string[]
): Difference => ({
  name,
  driver,
  calls: { values: values.map(value => [storing(value), gives]) },
});
const DENIED = "a replicated database can't use";

export const DIFFERENCES: readonly Difference[] = [
  ofSql('An integer beyond 2^53 in a result', [sql('SELECT 1 << 60 AS n'), '1152921504606846976n']),
  ofSql(
    'Temporary tables, `ATTACH`, `VACUUM`, `OR ROLLBACK`, and PRAGMAs that change how SQL runs',
    [sql('CREATE TEMP TABLE local (a)'), DENIED],
    [sql("ATTACH ':memory:' AS other"), DENIED],
    [sql('VACUUM'), DENIED],
    [sql('INSERT OR ROLLBACK INTO users DEFAULT VALUES'), DENIED],
    [sql('PRAGMA recursive_triggers = OFF'), DENIED],
  ),
  ofSql('Tuning PRAGMAs, such as `journal_mode`', [sql('PRAGMA journal_mode'), 'wal']),
  ofSql('A `DROP TABLE` that would delete or change child rows', [
    sql(
      'CREATE TABLE parents (id INTEGER PRIMARY KEY)',
      'CREATE TABLE children (parent REFERENCES parents ON DELETE CASCADE)',
      'INSERT INTO parents VALUES (1)',
      'INSERT INTO children VALUES (1)',
      'DROP TABLE parents',
    ),
    'DROP TABLE',
  ]),
  ofSql('The last row id, after a statement that has inserted a row and then failed', [
    `${sql('INSERT INTO users (id) VALUES (801)', 'INSERT INTO users (id, cents) VALUES (802, 1), (803, 13)')}.catch(() => ${sql('SELECT last_insert_rowid() AS id')})`,
    'id: 801',
  ]),
  ofSql('The last row id, after an insert that names the id 0', [
    sql(
      'INSERT INTO users (id) VALUES (811)',
      'REPLACE INTO users (id) VALUES (0)',
      'SELECT last_insert_rowid() AS id',
    ),
    'id: 811',
  ]),
  ofSqlite3('A transaction with foreign keys off that leaves rows without a parent', [
    `${sql('PRAGMA foreign_keys = OFF', 'BEGIN', 'INSERT INTO posts (author) VALUES (998)', 'COMMIT')}.finally(() => ${sql('PRAGMA foreign_keys = ON')})`,
    'missing rows',
  ]),
  {
    name: '`BEGIN` or `SAVEPOINT` as a query of Knex or Sequelize, outside a transaction or migration',
    driver: 'sqlite3Driver()',
    calls: Object.fromEntries(
      ['knex', 'sequelize'].map(api => [api, [[sql('BEGIN', 'ROLLBACK'), 'Use transaction()']]]),
    ),
  },
  ofSqlite3('A `COMMIT` that fails for a deferred foreign key', [
    `${sql('BEGIN', 'PRAGMA defer_foreign_keys = ON', 'INSERT INTO posts (author) VALUES (999)', 'COMMIT')}.catch(() => ${sql('SELECT count(*) AS n FROM posts WHERE author = 999')}).finally(() => ${sql('ROLLBACK')})`,
    'n: 0',
  ]),
  ofSql('Several statements in a call other than `exec()`', [
    sql('SELECT 1; SELECT 2'),
    'SQL_MANY_STATEMENTS',
  ]),
  ofSqlite3('A string in double quotes', [sql('UPDATE users SET data = "word"'), 'no such column']),
  ofSqlite3('A named parameter that the statement lacks', [
    "get('SELECT $a AS a', { $a: 1, $b: 2 })",
    'a: 1',
  ]),
  ofSqlite3(
    '`changes` after a statement that changes no rows, and `lastID` after a read',
    [
      "run('INSERT INTO users DEFAULT VALUES').then(() => run('CREATE TABLE extra (a)'))",
      'changes: 0',
    ],
    ["run('SELECT 1')", 'lastID: 0'],
  ),
  ofSqlite3('`prepare()` of invalid SQL', [
    "new Promise(done => db.prepare('DELETE users', done))",
    'null',
  ]),
  ofSqlite3(
    '`each()`, and `get()` of a prepared statement',
    [`eachCalls(${SECOND_FAILS})`, 'end: [ null, 0 ]'],
    [`call(db.prepare(${SECOND_FAILS}), 'get')`, 'malformed JSON'],
  ),
  ofSqlite3(
    '`map()`, `wait()`, `interrupt()`, `backup()`, `loadExtension()`, and the events `trace`, `profile` and `change`',
    ['[db.map, db.wait, db.interrupt].filter(Boolean).length', '0'],
    ["call(db, 'loadExtension', './missing')", "can't load extensions"],
  ),
  ofValues(
    'A whole number beyond 32 bits',
    'sqlite3Driver()',
    "types: 'text integer real integer'",
    ...WIDE_NUMBERS,
  ),
  ofValues(
    '`NaN`, `Infinity`, an invalid date or an object',
    'sqlite3Driver()',
    'an argument of SQL must be',
    ...['NaN', 'Infinity', '-Infinity', 'new Date(NaN)', '{ a: 1 }', '/a/'],
  ),
  ofValues('A BigInt', 'sqlite3Driver()', 'blob: 7', '7n'),
  ofValues('A boolean', 'libsqlClient()', "types: 'text integer real integer'", 'true', 'false'),
  ofValues(
    'A string with a NUL character, when it is read',
    'libsqlClient()',
    "'a\\x00b'",
    "'a\\0b'",
  ),
  ofValues('An invalid date', 'libsqlClient()', 'RangeError', 'new Date(NaN)'),
  ofValues(
    'A value that both refuse',
    'libsqlClient()',
    'an argument of SQL must be',
    ...['NaN', 'Infinity', '-Infinity', '{ a: 1 }', '/a/', '2n ** 64n', 'undefined'],
  ),
  ofValues(
    'An `Int`, a `BigInt` that is given as a number, or a `Boolean`',
    'prismaAdapter()',
    'text integer real integer',
    ...[
      "['int', 7]",
      "['int', '7']",
      "['int', 2 ** 31]",
      "['bigint', 7]",
      "['boolean', true]",
      "['boolean', false]",
    ],
  ),
  ofValues(
    'A `Float` that is given as a string',
    'prismaAdapter()',
    'text real real real',
    "['float', '1.5']",
  ),
];
