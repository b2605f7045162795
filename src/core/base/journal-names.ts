// The names of the files in which databases keep their latest commits.

/** The WAL, its index, the rollback journal, and the super-journal of a commit over several databases. */
const SQLITE_END = /(?<=[^/])-(wal|shm|journal|mj[\dA-F]{9})$/;
const DUCKDB_END = /(?<=[^/])\.wal$/;
/** Also that of RocksDB and Pebble. A log for people that is named by its date has eight digits. */
const LEVELDB_NAME = /(?<=^|\/)\d{6,7}\.log$/;

/** The database to which a path belongs if it has the name of one of SQLite's journals, or null. */
export function sqliteFileOf(journal: string): string | null {
  return SQLITE_END.test(journal) ? journal.replace(SQLITE_END, '') : null;
}

/** The main file of the database to which a path belongs if it has the name of a journal, or null. */
export function databaseOf(journal: string): string | null {
  if (DUCKDB_END.test(journal)) return journal.replace(DUCKDB_END, '');
  if (LEVELDB_NAME.test(journal)) return journal.replace(LEVELDB_NAME, 'CURRENT');
  return sqliteFileOf(journal);
}
