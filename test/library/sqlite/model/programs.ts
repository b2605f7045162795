// Draws the transactions of the model test. A statement need not fit the present schema, because errors are compared too.

import type { SqlParameters } from '../../../../src/library/sqlite/database.ts';
import type { Prng } from '../../../../src/verify/sim/time/prng.ts';

export interface Statement {
  readonly sql: string;
  readonly values?: SqlParameters;
  /** The callback does not wait for it, and ignores its result. */
  readonly isUnawaited?: boolean;
}

interface Nested {
  readonly steps: readonly Step[];
  /** With `branch`, one branch of Promise.all() throws while another still writes. */
  readonly end: 'return' | 'throw' | 'branch';
}

export type Step = Statement | Nested;

export interface Program {
  /** A callback catches the errors of its statements. A script runs through exec(), and ends at the first. */
  readonly form: 'callback' | 'script';
  readonly steps: readonly Step[];
  readonly end: 'return' | 'throw' | 'abort' | 'timeout';
  readonly hasHold: boolean;
}

const JOBS = 'jobs (id INTEGER PRIMARY KEY, queue, state, priority)';
const USERS = '(id INTEGER PRIMARY KEY AUTOINCREMENT, name UNIQUE)';
const TEAMS = '(id INTEGER PRIMARY KEY)';
const INDEXES = [
  'CREATE INDEX IF NOT EXISTS by_queue ON jobs (queue)',
  'CREATE INDEX IF NOT EXISTS by_state ON jobs (state, priority)',
];
export const SCHEMA = `
  CREATE TABLE users ${USERS}; INSERT INTO users VALUES (1, 1), (2, 2), (3, 3);
  CREATE TABLE posts (author REFERENCES users ON DELETE CASCADE ON UPDATE CASCADE); INSERT INTO posts VALUES (1), (3);
  CREATE TABLE teams ${TEAMS}; INSERT INTO teams VALUES (1), (2);
  CREATE TABLE members (team REFERENCES teams, next REFERENCES teams DEFERRABLE INITIALLY DEFERRED);
  INSERT INTO members VALUES (1, NULL);
  CREATE TABLE notes (body); CREATE TABLE picks (job);
  CREATE VIRTUAL TABLE search USING fts5(body); CREATE VIRTUAL TABLE words USING fts5vocab(search, row);
  CREATE TABLE ${JOBS}; ${INDEXES.join(';')};
  WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 120) INSERT INTO jobs SELECT i, i % 40, 'new', 200 - i FROM n`;

/** Its row depends on the index that SQLite chooses. */
const ANY_JOB = `SELECT id FROM jobs WHERE queue = 7 AND state = 'new' AND priority > 0 LIMIT 1`;
export const PICK = `INSERT INTO picks ${ANY_JOB} RETURNING job`;
export const KEYS_OFF = 'PRAGMA foreign_keys = OFF';
export const KEYS_ON = 'PRAGMA foreign_keys = ON';
const WORDS = ['apple', 'berry', 'cherry', 'damson'];

/** The first eight can run on the connection that writes. A full-text query makes the node commit. */
export const STATE_QUERIES: readonly string[] = [
  ANY_JOB,
  'SELECT count(*), sum(queue * id) FROM jobs',
  ...['users', 'posts', 'teams', 'members', 'notes', 'picks', 'search', 'extra'].map(
    table => `SELECT rowid, * FROM ${table} ORDER BY rowid`,
  ),
  ANY_JOB,
  'SELECT * FROM words',
  `SELECT rowid FROM search('apple OR berry') ORDER BY rank, rowid`,
  `SELECT rowid FROM extra WHERE extra MATCH 'apple' ORDER BY rowid`,
  `SELECT name, sql FROM sqlite_schema WHERE tbl_name <> '_kontiki' ORDER BY name`,
  `SELECT * FROM sqlite_stat1 WHERE tbl = 'jobs' ORDER BY idx`,
  'SELECT * FROM sqlite_sequence ORDER BY name',
  'PRAGMA user_version',
];

type Draw = (random: Prng) => readonly (string | Statement)[];
const id = (random: Prng): number => random.between(1, 5);
const text = (random: Prng): string => `'${random.pick(WORDS)} ${random.pick(WORDS)}'`;
const rebuild = (table: string, columns: string): string[] => [
  `CREATE TABLE next ${columns}`,
  `INSERT INTO next SELECT * FROM ${table}`,
  `DROP TABLE ${table}`,
  `ALTER TABLE next RENAME TO ${table}`,
];

const PARENT_CHANGES: readonly Draw[] = [
  r => [`DELETE FROM users WHERE id = ${id(r)}`],
  r => [`INSERT OR IGNORE INTO users VALUES (${id(r)}, ${id(r)})`],
  r => [`UPDATE users SET id = ${id(r)} WHERE id = ${id(r)}`],
  r =>
    [id(r)].flatMap(n => [
      `DELETE FROM users WHERE id = ${n}`,
      `INSERT INTO users (id) VALUES (${n})`,
    ]),
  () => ['INSERT INTO posts SELECT min(id) FROM users'],
];

const TOPICS = {
  rows: [
    r => [
      `INSERT ${r.pick(['', 'OR FAIL', 'OR REPLACE'])} INTO users (name) VALUES (${r.below(99)}), (${id(r)})`,
    ],
    r => [
      {
        sql: 'INSERT INTO notes (body) VALUES (?)',
        values: [r.pick([1.5, 2n, 'ü', null, Uint8Array.of(0, 1)])],
      },
    ],
    () => ['INSERT INTO notes (body) VALUES (last_insert_rowid()) RETURNING *'],
    () => [`INSERT INTO notes (body) VALUES (1), (json('{'))`],
    r => [`DELETE FROM notes WHERE rowid % 5 < ${id(r)}`],
    () => ['SELECT * FROM notes ORDER BY rowid'],
    r => [`PRAGMA user_version = ${id(r)}`],
  ],
  keys: [
    ...PARENT_CHANGES,
    r => [`INSERT INTO posts VALUES (${id(r)})`],
    r => [`INSERT INTO members VALUES (${id(r)}, ${r.pick([null, id(r)])})`],
    r => [`INSERT OR IGNORE INTO teams VALUES (${id(r)})`],
    r => [`DELETE FROM teams WHERE id = ${id(r)}`],
    () => ['PRAGMA defer_foreign_keys = ON'],
  ],
  deferral: [
    r => [
      'PRAGMA defer_foreign_keys = ON',
      ...(r.chance(0.7) ? rebuild('teams', TEAMS) : [`INSERT INTO posts VALUES (${id(r)})`]),
      'PRAGMA defer_foreign_keys = OFF',
    ],
  ],
  schema: [
    r => [`ALTER TABLE notes ${r.pick(['ADD', 'DROP'])} more`],
    r => [r.pick(INDEXES)],
    r => [`DROP INDEX ${r.pick(['by_queue', 'by_state'])}`],
    () => [
      `CREATE TRIGGER copy AFTER INSERT ON notes BEGIN INSERT INTO search VALUES ('berry'); END`,
    ],
    () => ['DROP TRIGGER IF EXISTS copy'],
  ],
  plans: [
    r => [`UPDATE jobs SET queue = ${r.pick(['7', 'id % 40'])}`, 'ANALYZE jobs'],
    () => [PICK],
  ],
  statistics: [
    r => [r.pick(['ANALYZE', 'ANALYZE jobs'])],
    () => [PICK],
    r => [`INSERT INTO search (search, rank) VALUES ('rank', 'bm25(${r.pick([0, 1])})')`],
    r => [r.pick(['DELETE FROM sqlite_stat1', 'DROP TABLE sqlite_stat1', 'PRAGMA optimize'])],
    r => [
      r.pick(['ANALYZE', PICK]),
      'ALTER TABLE jobs RENAME TO old',
      `CREATE TABLE ${JOBS}`,
      'INSERT INTO jobs SELECT * FROM old',
      'DROP TABLE old',
      ...INDEXES,
      PICK,
    ],
  ],
  fullText: [
    r => [`INSERT INTO search VALUES (${text(r)})`],
    r => [`INSERT INTO ${r.pick(['search', 'extra'])} VALUES (${text(r)})`],
    r => [`UPDATE search SET body = ${text(r)} WHERE rowid = ${id(r)}`],
    r => [`DELETE FROM search WHERE search MATCH ${text(r)}`],
    r => [`SELECT rowid FROM search(${text(r)}) ORDER BY rowid`],
    r => [
      r.pick(['DROP TABLE extra', `CREATE VIRTUAL TABLE extra USING fts${r.pick([4, 5])}(body)`]),
    ],
  ],
  mistakes: [
    () => [{ sql: 'INSERT INTO notes (body) VALUES (:id), (@id)', values: [{ id: 1 }] }],
    () => [
      `INSERT INTO search VALUES ('apple berry cherry')`,
      'INSERT INTO search (rowid, body) SELECT -unicode(term), term FROM words',
      'INSERT INTO notes (body) VALUES (0)',
    ],
    () => ['INSERT INTO missing VALUES (1)'],
  ],
} satisfies Record<string, readonly Draw[]>;

type Topic = keyof typeof TOPICS;

export class Programs {
  readonly #random: Prng;
  readonly #topics: readonly Topic[];

  constructor(random: Prng) {
    const all = Object.keys(TOPICS) as Topic[];
    this.#random = random;
    // With few topics, their statements meet more often.
    this.#topics = random.shuffle(all).slice(0, random.between(2, all.length));
  }

  next(): Program {
    const random = this.#random;
    const switchesKeys = this.#topics.includes('keys') && random.chance(0.2);
    if (random.chance(0.2)) {
      const body = this.#statements(random.between(2, 5)).filter(({ values }) => !values);
      const own = [{ sql: 'BEGIN' }, ...body.filter(({ sql }) => sql !== PICK), { sql: 'COMMIT' }];
      return {
        form: 'script',
        steps: switchesKeys ? this.#keySwitch() : own,
        end: 'return',
        hasHold: false,
      };
    }
    const failure = random.chance(0.1) ? 'timeout' : random.pick(['throw', 'abort'] as const);
    return {
      form: 'callback',
      steps: switchesKeys ? this.#keySwitch() : this.#steps(0),
      end: random.chance(0.75) ? 'return' : failure,
      hasHold: random.chance(0.15),
    };
  }

  #steps(depth: number): Step[] {
    const random = this.#random;
    return Array.from({ length: random.between(1, 7 - 2 * depth) }).flatMap((): Step[] => {
      if (depth < 2 && random.chance(0.12)) {
        const end = random.pick(['return', 'throw', 'branch'] as const);
        return [{ steps: this.#steps(depth + 1), end }];
      }
      if (depth === 0 && random.chance(0.12))
        return [{ sql: `${random.pick(['SAVEPOINT', 'SAVEPOINT', 'ROLLBACK TO', 'RELEASE'])} a` }];
      const isUnawaited = random.chance(0.08);
      return this.#statements(1).map(one => (one.sql === PICK ? one : { ...one, isUnawaited }));
    });
  }

  #keySwitch(): Statement[] {
    const some = () => this.#statements(this.#random.below(3), PARENT_CHANGES);
    const body = this.#random.chance(0.7) ? rebuild('users', USERS).map(sql => ({ sql })) : some();
    return [...some(), { sql: KEYS_OFF }, ...body, { sql: KEYS_ON }, ...some()];
  }

  #comparable(sql: string): string {
    // FTS4 sets last_insert_rowid() to 0 whenever it writes its buffered rows, so a run has only one of the two.
    return this.#topics.length % 2 === 0
      ? sql.replace('fts4', 'fts5')
      : sql.replace('last_insert_rowid()', '0');
  }

  #statements(count: number, draws?: readonly Draw[]): Statement[] {
    const random = this.#random;
    const draw = () => random.pick<Draw>(draws ?? TOPICS[random.pick(this.#topics)])(random);
    // A full-text table buffers its rows across the statements in between.
    const buffered =
      !draws && random.chance(0.15) ? [`INSERT INTO search VALUES (${text(random)})`] : [];
    return [...buffered, ...Array.from({ length: count }).flatMap(draw), ...buffered].map(one =>
      typeof one === 'string' ? { sql: this.#comparable(one) } : one,
    );
  }
}
