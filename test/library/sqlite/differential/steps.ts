// Random programs for the differential test, as expressions for runner.ts.

import type { Prng } from '../../../../src/verify/sim/time/prng.ts';

/** The releases of SQLite differ in the text of a float with more than 15 digits. */
export const SCALARS = [
  ...['0', '-0', '7', '-1', '100', '4711', '1.5', '1e21', '1e-7'],
  ...['2 ** 31 - 1', '-(2 ** 31)'],
  ...["''", "'7'", "'4711.0'", '"it\'s; ü 😀"', "'a\\0b'", "'x'.repeat(70_000)"],
  ...['null', 'true', 'false', 'new Date(5)', 'new Date(1_700_000_000_000)'],
  ...['Buffer.of(0, 255)', 'Buffer.alloc(0)', 'Buffer.alloc(70_000, 1)', 'Uint8Array.of(1, 2)'],
];
export const WIDE_NUMBERS = ['2 ** 31', '-(2 ** 31) - 1', '1_700_000_000_000', '2 ** 49'];
export const ODD_VALUES = ['NaN', 'Infinity', '-Infinity', 'new Date(NaN)', '{ a: 1 }', '/a/'];
export const BIGINTS = ['7n', '-(2n ** 40n)'];

const SCHEMA = [
  ...['VIEW IF EXISTS names', 'TABLE IF EXISTS posts', 'TABLE IF EXISTS users'].map(
    one => `DROP ${one}`,
  ),
  'CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, cents INTEGER CHECK (cents <> 13), data)',
  'CREATE TABLE posts (id INTEGER PRIMARY KEY, author INTEGER NOT NULL REFERENCES users ON DELETE CASCADE, score REAL) STRICT',
  "CREATE TRIGGER unlucky BEFORE UPDATE ON posts WHEN NEW.score = 7 BEGIN SELECT RAISE(ABORT, 'not seven'); END",
];
const STORED = [
  'SELECT id, name, cents, data, typeof(cents) || typeof(data) AS types FROM users ORDER BY id',
  'SELECT * FROM posts ORDER BY id',
];
const FAILING = [
  'DELETE users',
  'DELETE FROM missing',
  'SELECT missing FROM users',
  'INSERT INTO users (missing) VALUES (1)',
  "INSERT INTO users (id) VALUES ('text')",
  'INSERT INTO users (cents) VALUES (13)',
  'INSERT INTO posts (author) VALUES (NULL)',
  "SELECT json('{')",
  'SELECT abs(-9223372036854775807 - 1)',
  'CREATE TABLE users (a)',
  'RELEASE missing',
];
const PRAGMAS = [
  ...['foreign_keys', 'foreign_keys = ON', 'foreign_keys = OFF', 'foreign_key_check'],
  ...['legacy_alter_table', 'legacy_alter_table = ON', 'legacy_alter_table = OFF'],
  ...['user_version', 'user_version = 3', 'table_info(users)', 'index_list(users)'],
  ...[
    'foreign_key_list(posts)',
    'synchronous = NORMAL',
    'integrity_check',
    'encoding',
    'encoding = "UTF-8"',
  ],
];

export interface Generator {
  /** Calls in the driver's own interface. */
  own(r: Prng, value: () => string): string;
  readonly values: readonly string[];
}

const text = (sql: string): string => JSON.stringify(sql);
const id = (r: Prng): number => r.between(1, 6);

/** A statement with the expressions of its parameters. */
function statement(r: Prng, value: () => string): readonly [string, ...(string | number)[]] {
  return r.pick<readonly [string, ...(string | number)[]]>([
    ['INSERT INTO users (name, cents, data) VALUES (?, ?, ?)', value(), value(), value()],
    ['INSERT OR IGNORE INTO users (id, name, cents) VALUES (?, ?, 1999)', id(r), value()],
    ['REPLACE INTO users (id, name) VALUES (?, ?)', id(r), value()],
    ['INSERT INTO posts (author, score) VALUES (?, ?)', id(r), value()],
    ['UPDATE posts SET score = ? WHERE author >= ?', value(), id(r)],
    ['UPDATE users SET data = ? WHERE id = ? RETURNING id, typeof(data) AS type', value(), id(r)],
    ['DELETE FROM users WHERE id = ?', id(r)],
  ]);
}

function query(r: Prng, value: () => string): readonly [string, ...(string | number)[]] {
  return r.pick<readonly [string, ...(string | number)[]]>([
    ['SELECT id FROM users WHERE name = ? OR data = ? ORDER BY id', value(), value()],
    ["SELECT 1999 / ? AS share, ? || '' AS text, typeof(?) AS type", value(), value(), value()],
    ['SELECT ? AS a, ? AS a', value(), value()],
    ['SELECT id, name, data FROM users ORDER BY id LIMIT ?', id(r)],
  ]);
}

function raw([sql, ...values]: readonly [string, ...(string | number)[]]): string {
  return `sql(${text(sql)}, [${values.join(', ')}])`;
}

/** Renames a table, shows which references have followed, and restores it. */
const RENAME = [
  'ALTER TABLE users RENAME TO people',
  "SELECT name, sql FROM sqlite_schema WHERE name = 'posts'",
  'ALTER TABLE people RENAME TO users',
];

export function programOf(r: Prng, length: number, { own, values }: Generator): string[] {
  const value = () => r.pick(values);
  const next = (): string[] => {
    if (r.chance(0.5)) {
      const call = own(r, value);
      // Without foreign keys, a transaction could leave rows without a parent, which is a known difference.
      return /\.transaction\(|BEGIN/.test(call)
        ? [raw(['PRAGMA foreign_keys = ON']), call]
        : [call];
    }
    if (r.chance(0.5)) return [raw(r.pick([statement, query])(r, value))];
    const texts = r.pick([[r.pick(FAILING)], [`PRAGMA ${r.pick(PRAGMAS)}`], STORED, RENAME]);
    return texts.map(sql => raw([sql]));
  };
  const start = ['PRAGMA foreign_keys = ON', ...SCHEMA];
  const end = [...STORED, 'PRAGMA foreign_keys = ON'];
  const middle = Array.from({ length }, next).flat();
  return [...start.map(sql => raw([sql])), ...middle, ...end.map(sql => raw([sql]))];
}

export function sqlite3Call(r: Prng, value: () => string): string {
  const [write, ...values] = statement(r, value);
  const [read, ...arguments_] = query(r, value);
  const inTransaction = () => `await ${raw(statement(r, value))}.catch(error => error)`;
  return r.pick([
    `run(${text(write.replace(/ RETURNING.*/, ''))}, [${values.join(', ')}])`,
    `run(${text(write.replace(/ RETURNING.*/, ''))}, [${values.slice(0, -1).join(', ')}])`,
    `${r.pick(['get', 'all', 'each'])}(${text(read)}, [${arguments_.join(', ')}])`,
    `get('SELECT ? AS a, ? AS b', 1, ${value()})`,
    `get('SELECT ? AS a', [1, ${value()}])`,
    `get('SELECT $a AS a, :b AS b, @c AS c, $a AS d', { $a: ${value()}, ':b': ${value()} })`,
    `get('SELECT ?2 AS a, ?1 AS b', [${value()}, ${value()}])`,
    `get('SELECT ? AS a, $b AS b, ? AS c', { 1: ${value()}, $b: ${value()}, 3: ${value()} })`,
    `(async one => [await call(one, 'get'), await call(one, 'get'), await call(one, 'all', ${id(r)}), await call(one, 'finalize')])(db.prepare('SELECT id FROM users WHERE id > ? ORDER BY id', 1))`,
    `exec(${text(`UPDATE users SET cents = 5; ${r.pick([...FAILING, 'SELECT 1'])}; UPDATE posts SET score = 1`)})`,
    `(async () => [await exec('${r.pick(['BEGIN', 'BEGIN IMMEDIATE', 'SAVEPOINT a'])}'), ${inTransaction()}, await exec('SAVEPOINT b'), ${inTransaction()}, await exec('${r.pick(['ROLLBACK TO b', 'RELEASE b', 'BEGIN'])}').catch(error => error), await exec('${r.pick(['COMMIT', 'ROLLBACK'])}')])()`,
    "exec('COMMIT')",
    `${r.pick(['run', 'get', 'eachCalls'])}(${text(r.pick(FAILING))})`,
  ]);
}

export function knexCall(r: Prng, value: () => string, on = 'db'): string {
  const user = () => `{ name: ${value()}, cents: ${value()}, data: ${value()} }`;
  const calls = [
    `${on}('users').insert(${user()})`,
    `${on}('users').insert([${user()}, ${user()}]).onConflict('name').ignore()`,
    `${on}('users').insert(${user()}).onConflict('name').merge().returning(['id', 'name'])`,
    `${on}('posts').insert({ author: ${id(r)}, score: ${value()} })`,
    `${on}('users').where('id', '<', ${id(r)}).update({ data: ${value()} })`,
    `${on}('users').where('id', 99).update({ data: 1 }, ['id'])`,
    `${on}('users').increment('cents', ${id(r)}).where('cents', '<', 5000)`,
    `${on}('users').where('id', ${id(r)}).del()`,
    `${on}('users').where('name', ${value()}).first('id')`,
    `${on}('users').whereIn('name', [${value()}, ${value()}]).count()`,
    `${on}('users').orderBy('id').limit(3).offset(1).pluck('name')`,
    `${on}('users').columnInfo()`,
    `${on}.schema.hasColumn('posts', 'score')`,
  ];
  if (on === 'inner' || r.chance(0.75)) return r.pick(calls);
  const name = on === 'db' ? 'outer' : 'inner';
  const step = () => `await ${knexCall(r, value, name)}.catch(error => error)`;
  const end = r.pick(['return results', "throw Object.assign(new Error('undone'), { results })"]);
  return `${on}.transaction(async ${name} => { const results = [${step()}, ${step()}]; ${end}; })`;
}

export function sequelizeCall(r: Prng, value: () => string, options = ''): string {
  const user = () =>
    `{ name: ${value()}, cents: ${value()}, data: ${r.pick(["'a'", 'Buffer.of(0, 1)'])} }`;
  const calls = [
    `Users.create(${user()}, { ${options} })`,
    `Users.bulkCreate([{ name: 'n${id(r)}' }, { cents: ${r.pick([13, 14])} }], { ${options} })`,
    `Users.upsert({ id: ${id(r)}, name: ${value()} }, { ${options} })`,
    `Posts.create({ author: ${id(r)}, score: ${value()} }, { ${options} })`,
    `Users.update({ cents: ${value()} }, { where: { id: { [Op.lt]: ${id(r)} } }, ${options} })`,
    `Users.destroy({ where: { id: ${id(r)} }, ${options} })`,
    `Users.findAndCountAll({ order: ['id'], limit: 3, ${options} })`,
    `Posts.max('score', { ${options} })`,
  ];
  if (options !== '' || r.chance(0.75)) return r.pick(calls);
  const step = () => `await ${sequelizeCall(r, value, 'transaction')}.catch(error => error)`;
  const end = r.pick(['return results', "throw Object.assign(new Error('undone'), { results })"]);
  return `db.transaction(async transaction => { const results = [${step()}, ${step()}]; ${end}; })`;
}

/** A query whose second row fails. */
export const SECOND_FAILS = text("SELECT json(column1) AS a FROM (VALUES ('1'), ('{'))");

/** Each failing statement through each method of `sqlite3`. */
export const FAILING_CALLS: readonly string[] = [
  ...SCHEMA.map(sql => raw([sql])),
  ...FAILING.flatMap(sql =>
    ['run', 'get', 'all', 'eachCalls'].map(call => `${call}(${text(sql)})`),
  ),
];

/** Stores a value in a column of each affinity, and divides by it. */
export const storing = (value: string): string => `store(${value})`;
