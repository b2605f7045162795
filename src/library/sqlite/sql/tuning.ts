// The PRAGMAs with which applications tune SQLite at their start. The node sets up SQLite itself, so none of them runs.

import { pragmaOf } from './control-statements.ts';

/** The fixed row of each, and whether SQLite also returns it when the PRAGMA is set. */
const ANSWERS = new Map<string, readonly [row: string, isAlways: boolean]>([
  ['journal_mode', ["'wal' AS journal_mode", true]],
  ['locking_mode', ["'normal' AS locking_mode", true]],
  ['busy_timeout', ['5000 AS timeout', true]],
  ['mmap_size', ['0 AS mmap_size', true]],
  ['journal_size_limit', ['-1 AS journal_size_limit', true]],
  ['wal_autocheckpoint', ['1000 AS wal_autocheckpoint', true]],
  ['wal_checkpoint', ['0 AS busy, 0 AS log, 0 AS checkpointed', true]],
  ['analysis_limit', ['0 AS analysis_limit', true]],
  ['synchronous', ['2 AS synchronous', false]],
  ['cache_size', ['-2000 AS cache_size', false]],
  ['temp_store', ['0 AS temp_store', false]],
  ['auto_vacuum', ['0 AS auto_vacuum', false]],
  ['read_uncommitted', ['0 AS read_uncommitted', false]],
]);

/** Returns what runs in place of a tuning PRAGMA, and null for any other statement. */
export function tuningOf(sql: string): { sql: string; kind: 'read' | 'ignored' } | null {
  const pragma = pragmaOf(sql);
  const answer = pragma && ANSWERS.get(pragma.name);
  if (!answer) return null;
  const [row, isAlways] = answer;
  return isAlways || pragma.value === null
    ? { sql: `SELECT ${row}`, kind: 'read' }
    : { sql, kind: 'ignored' };
}
