// The slices by which nodes compare their databases.

import { describe, expect, test } from 'vitest';
import { scanRows } from '../../../src/library/sqlite/engine/scan.ts';
import { type NativeDatabase, sqlite } from '../../../src/library/sqlite/native.ts';

function pass(db: NativeDatabase, share: number): unknown[] {
  const slices = [scanRows(db, null, share)];
  while (slices.at(-1)!.next !== null && slices.length < 1000)
    slices.push(scanRows(db, slices.at(-1)!.next, share));
  return slices.map(({ parts }) => parts);
}

describe('a pass', () => {
  test.each([
    '(a, b, v)',
    '(a, b, v, rowid, "x""y" AS (v + 1))',
    '(id INTEGER PRIMARY KEY, a, b, v, UNIQUE (v, b, a))',
    '(a, b, v, PRIMARY KEY (b, a))',
    '(a, b, v, PRIMARY KEY (a, b)) WITHOUT ROWID',
    '(a COLLATE NOCASE, b INTEGER, v, PRIMARY KEY (a COLLATE BINARY DESC, b)) WITHOUT ROWID',
  ])('over %s reads each row once', definition => {
    const db = new (sqlite().DatabaseSync)(':memory:');
    db.exec(`CREATE TABLE t ${definition};
      WITH k(x) AS (VALUES (1.5), (9007199254740993), ('a'), ('A'), (''), (x''), ('a' || char(0) || 'b'), (CAST(x'ff' AS TEXT)), (x'61'))
      INSERT INTO t (a, b, v) SELECT one.x, other.x, row_number() OVER () FROM k one, k other`);
    expect(pass(db, 0.0001)).toHaveLength(81 + 1);
    for (let v = 1; v <= 81; v += 5) {
      const before = pass(db, 0.005);
      db.exec(`UPDATE t SET v = v + 0.0 WHERE v = ${v}`);
      expect(pass(db, 0.005)).not.toEqual(before);
    }
  });

  test.each(['', 'INTEGER', 'ANY', 'NUMERIC'])('tells all values of a column %s apart', type => {
    const db = new (sqlite().DatabaseSync)(':memory:');
    db.exec(`CREATE TABLE t (v ${type}); INSERT INTO t VALUES (NULL)`);
    const large = ['9007199254740991', '9007199254740992', '9007199254740993', '-9007199254740993'];
    const values = ['NULL', '1', '1.5', '1e300', '9e999', "'i9007199254740993'", "x'01'", ...large];
    const hashes = values.map(value => {
      db.exec(`UPDATE t SET v = ${value}`);
      return JSON.stringify(pass(db, 1));
    });
    expect(new Set(hashes).size).toBe(values.length);
  });

  test('covers each column of the widest table', () => {
    const db = new (sqlite().DatabaseSync)(':memory:');
    const columns = Array.from({ length: 1999 }, (_, i) => `c${i}`);
    db.exec(`CREATE TABLE t (${columns}); INSERT INTO t DEFAULT VALUES`);
    for (const column of ['c0', 'c99', 'c100', 'c1998']) {
      const before = pass(db, 1);
      db.exec(`UPDATE t SET ${column} = 1`);
      expect(pass(db, 1)).not.toEqual(before);
    }
  });

  test('has the same hashes in every release of Kontiki and Node', () => {
    const db = new (sqlite().DatabaseSync)(':memory:');
    db.exec(`CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v); CREATE VIEW broken AS SELECT * FROM gone;
      INSERT INTO t (v) VALUES (NULL), (1.0 / 3), (-9007199254740993), ('ü' || char(0)), (x'00ff');
      CREATE VIRTUAL TABLE search USING fts5(text); INSERT INTO search VALUES ('a b');
      CREATE TABLE u AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000) SELECT i FROM n; ANALYZE`);
    expect(JSON.stringify(pass(db, 1))).toMatchInlineSnapshot(
      `"[[["the table search_content",352829777],["the table sqlite_sequence",1318210330],["the table t",641715324],["the table u",1608716639]],[["the table u",-149424176]],[["the table u",-1942056768]]]"`,
    );
  });
});
