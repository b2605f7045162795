// Names the tables that hold the index of a full-text table. Their rows depend on when the index has written its
// buffer, which a read or a commit can cause. So they differ between nodes, and between a draft and its repetition.

import type { NativeDatabase } from '../native.ts';

const VIRTUAL_TABLES = `SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND rootpage = 0`;

export function fullTextIndexTables(db: NativeDatabase): string[] {
  return db
    .prepare(VIRTUAL_TABLES)
    .all()
    .flatMap(({ name, sql }) => {
      // This decides the result of a logged ANALYZE, so it must match what earlier releases match.
      const version = /\bUSING\W+fts([345])\b/i.exec(String(sql))?.[1];
      if (version === undefined) return [];
      const ends = version === '5' ? ['data', 'idx'] : ['segments', 'segdir', 'stat'];
      return ends.map(end => `${name}_${end}`);
    });
}

/**
 * Whether a statement may be an integrity check. Such a statement needs a newly loaded schema. FTS5 would check its rows
 * against the index that the connection saw last, and report damage.
 */
export function checksIntegrity(sql: string): boolean {
  return /(quick|integrity)_check/i.test(sql);
}
