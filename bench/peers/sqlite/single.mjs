// One SQLite file without replication, in WAL mode, with a sync at each commit.

import { DatabaseSync } from 'node:sqlite';
import { BALANCE, loadsFor, SCHEMA, transfer } from './bank.mjs';

export function open({ file }) {
  const native = new DatabaseSync(file);
  native.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${SCHEMA}`);
  const statements = new Map();
  const prepare = sql => statements.get(sql) ?? statements.set(sql, native.prepare(sql)).get(sql);
  function send(command) {
    prepare('BEGIN').run();
    transfer({ prepare }, command);
    prepare('COMMIT').run();
  }
  return loadsFor(send, ({ source }) => prepare(BALANCE).get(source));
}
