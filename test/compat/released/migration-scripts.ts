// Random migrations of a parent table and its children, and their results on a plain SQLite.

import { sqlite } from '../../../src/library/sqlite/native.ts';
import type { Prng } from '../../../src/verify/sim/time/prng.ts';

export const OFF = 'PRAGMA foreign_keys = OFF';
const ON = 'PRAGMA foreign_keys = ON';
const DROP = 'DROP TABLE roles';
const ACTIONS = ['CASCADE', 'CASCADE', 'CASCADE', 'SET NULL', 'NO ACTION'];
export const TABLES = ['uses', 'rights', 'roles', 'audit', 'fresh'];
export const STATE = `SELECT json_group_array(row ORDER BY row) AS state FROM (
  SELECT json_array('role', id, name) AS row FROM roles UNION ALL SELECT json_array('right', name, role) FROM rights
  UNION ALL SELECT json_array('use', name) FROM uses UNION ALL SELECT json_array('audit', n) FROM audit)`;

export interface Migration {
  readonly setUp: string;
  readonly statements: readonly string[];
}

export function migrationOf(r: Prng): Migration {
  const rights = `(name TEXT PRIMARY KEY, role REFERENCES roles (id) ON DELETE ${r.pick(ACTIONS)} ON UPDATE ${r.pick(ACTIONS)}) ${r.chance(0.2) ? 'WITHOUT ROWID' : ''}`;
  const setUp = `CREATE TABLE roles (id INTEGER PRIMARY KEY, name TEXT); CREATE TABLE rights ${rights};
    CREATE TABLE uses (name REFERENCES rights ON DELETE CASCADE); CREATE TABLE audit (n);
    INSERT INTO roles VALUES (1, 'a'), (2, 'b'), (3, 'c'); INSERT INTO rights VALUES ('r1', 1), ('r2', 2);
    ${r.chance(0.3) ? "INSERT INTO uses VALUES ('r1');" : ''}
    ${r.chance(0.3) ? 'CREATE TRIGGER audited AFTER DELETE ON rights BEGIN INSERT INTO audit VALUES (OLD.name); END' : ''}`;
  const changes = () => Array.from({ length: r.below(3) }, () => changeOf(r)).flat();
  const rebuild = () => {
    const rows = r.pick([
      'SELECT * FROM roles',
      'SELECT * FROM roles',
      'SELECT * FROM roles WHERE id > 2',
      "VALUES (4, 'new')",
    ]);
    return r.chance(0.8)
      ? swap('roles', '(id INTEGER PRIMARY KEY, name TEXT NOT NULL)', rows)
      : swap('rights', rights, 'SELECT * FROM rights');
  };
  const forms = [
    () => [OFF, ...rebuild(), ON, ...changes()],
    () => [...changes(), OFF, ...rebuild(), ...changes(), ON, ...changes()],
    () => [OFF, 'BEGIN', ...rebuild(), 'COMMIT', ON, ...changes()],
    () => [OFF, 'BEGIN', ...rebuild(), ON, ...changes(), 'COMMIT', ON],
    () => [OFF, ON, 'SAVEPOINT s', ...changes(), 'ROLLBACK TO s', ...changes(), 'RELEASE s'],
    () => [...changes(), ...rebuild(), ...changes()],
  ];
  return { setUp, statements: [...r.pick(forms)(), ...(r.chance(0.25) ? r.pick(forms)() : [])] };
}

function swap(table: string, columns: string, rows: string): string[] {
  return [
    `CREATE TABLE fresh ${columns}`,
    `INSERT INTO fresh ${rows}`,
    `DROP TABLE ${table}`,
    `ALTER TABLE fresh RENAME TO ${table}`,
  ];
}

function changeOf(r: Prng): string[] {
  const id = 1 + r.below(4);
  const other = 1 + r.below(5);
  const seed = `INSERT OR ${r.pick(['IGNORE', 'REPLACE'])} INTO rights SELECT 'r' || id, id FROM roles`;
  return r.pick([
    [`DELETE FROM roles WHERE id = ${id}`],
    [`DELETE FROM roles WHERE id = ${id}`, `DELETE FROM rights WHERE role = ${id}`],
    [`REPLACE INTO roles VALUES (${id}, 'replaced')`],
    [`REPLACE INTO roles VALUES (${id}, 'replaced')`, seed],
    [
      `INSERT INTO roles VALUES (${id}, 'x'), (${other}, 'y') ON CONFLICT DO UPDATE SET id = excluded.id, name = excluded.name`,
    ],
    [`UPDATE OR REPLACE roles SET id = ${other} WHERE id = ${id}`],
    ['UPDATE roles SET id = id + 10', 'UPDATE rights SET role = role + 10 WHERE role < 10'],
    ['DELETE FROM rights WHERE role IS NULL OR role NOT IN (SELECT id FROM roles)'],
    ['DELETE FROM uses', 'DELETE FROM rights'],
    ['INSERT INTO audit SELECT count(role) FROM rights'],
    [seed],
  ]);
}

export interface PlainResult {
  /** Null if a statement fails. */
  readonly state: string | null;
  /** A drop has changed child rows. */
  readonly hasCascadingDrop: boolean;
  /** The parent of such a row exists again, and has fewer children. */
  readonly losesChildren: boolean;
  /** A transaction has committed rows without a parent. */
  readonly commitsOrphans: boolean;
}

/** @param keepsChildren Each drop after the first OFF runs without keys, as the manual says. */
export function runOnSqlite({ setUp, statements }: Migration, keepsChildren = false): PlainResult {
  const db = new (sqlite().DatabaseSync)(':memory:');
  const losses: { key: unknown; n: unknown; counts: string }[] = [];
  let commitsOrphans = false;
  try {
    db.exec(setUp);
    for (const [at, sql] of statements.entries()) {
      const dropsWithKeys =
        sql.startsWith('DROP') && db.prepare('PRAGMA foreign_keys').get()!['foreign_keys'];
      const counts =
        sql === DROP
          ? 'SELECT id AS key, count(role) AS n FROM roles LEFT JOIN rights ON role = id GROUP BY 1'
          : 'SELECT rights.name AS key, count(uses.name) AS n FROM rights LEFT JOIN uses USING (name) GROUP BY 1';
      if (dropsWithKeys)
        for (const { key, n } of db.prepare(counts).all()) if (n) losses.push({ key, n, counts });
      db.exec(
        dropsWithKeys && keepsChildren && statements.slice(0, at).includes(OFF)
          ? `${OFF}; ${sql}; ${ON}`
          : sql,
      );
      if (/^(COMMIT|RELEASE)/.test(sql) && db.prepare('PRAGMA foreign_key_check').get())
        commitsOrphans = true;
    }
    const losesChildren = losses.some(({ key, n, counts }) =>
      db
        .prepare(counts)
        .all()
        .some(now => now['key'] === key && Number(now['n']) < Number(n)),
    );
    return {
      state: String(db.prepare(STATE).get()!['state']),
      hasCascadingDrop: losses.length > 0,
      losesChildren,
      commitsOrphans,
    };
  } catch {
    return { state: null, hasCascadingDrop: false, losesChildren: false, commitsOrphans };
  } finally {
    db.close();
  }
}
