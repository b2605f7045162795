// Checks deferred foreign keys at the end of a user's transaction. SQLite would do that only at the end of its own.

import { type NativeDatabase, sqlite } from '../native.ts';
import { RECORDS_TABLE } from '../sql/allowed-sql.ts';

const PROBE = `${RECORDS_TABLE}_probe`;
const SET_UP = `
  CREATE TEMP TABLE ${PROBE}_parent (id INTEGER PRIMARY KEY) WITHOUT ROWID;
  CREATE TEMP TABLE ${PROBE}_child (unused,
    parent AS (${PROBE}(unused)) REFERENCES ${PROBE}_parent DEFERRABLE INITIALLY DEFERRED);
  INSERT INTO ${PROBE}_child (unused) VALUES (0)`;
const HAS_DEFERRED = `SELECT 1 FROM sqlite_schema WHERE sql LIKE '%DEFERRED%'`;
const CONSTRAINT_FOREIGNKEY = 787;

export class DeferredKeys {
  /** Whether SQLite has forgotten violations in this transaction, so that only the tables can show them. */
  hasForgotten = false;
  readonly #db: NativeDatabase;
  readonly #isViolated: () => boolean;
  #mayBeDeclared: boolean;
  #hasDeferredAll = false;

  constructor(db: NativeDatabase) {
    this.#db = db;
    this.#isViolated = watchDeferredKeys(db);
    this.#mayBeDeclared = db.prepare(HAS_DEFERRED).get() !== undefined;
  }

  /** Call it for each statement of the user, which may declare a deferred key. */
  noteText(sql: string): void {
    this.#mayBeDeclared ||= /DEFERRED/i.test(sql);
  }

  deferAll(): void {
    this.#hasDeferredAll = true;
    this.#db.exec('PRAGMA defer_foreign_keys = ON');
  }

  /** SQLite resets its count of violations here. A rebuild needs that, because renaming a table does not lower it. */
  endDeferral(): void {
    if (!this.#hasDeferredAll) return;
    if (this.#isViolated()) this.hasForgotten = true;
    this.#db.exec('PRAGMA defer_foreign_keys = OFF');
  }

  check(): void {
    if ((this.#hasDeferredAll || this.#mayBeDeclared) && this.#isViolated())
      throw foreignKeyError();
  }

  /** Call it after each transaction. */
  reset(): void {
    if (this.#hasDeferredAll) this.#db.exec('PRAGMA defer_foreign_keys = OFF');
    this.#hasDeferredAll = this.hasForgotten = false;
  }
}

/**
 * Returns a function that tells whether COMMIT would fail for a deferred foreign key. SQLite counts such violations, but
 * `node:sqlite` can't read the count. An insert into a parent table searches the children only while the count is not zero,
 * and that search calls a function here.
 */
function watchDeferredKeys(db: NativeDatabase): () => boolean {
  probeWorks ??= testProbe();
  if (probeWorks) return createProbe(db);
  return () => db.prepare('PRAGMA foreign_key_check').get() !== undefined;
}

let probeWorks: boolean | undefined;

function createProbe(db: NativeDatabase): () => boolean {
  let wasCalled = false;
  db.function(PROBE, { varargs: true, deterministic: true }, () => {
    wasCalled = true;
    return null;
  });
  db.exec(SET_UP);
  const insert = db.prepare(`INSERT INTO temp.${PROBE}_parent VALUES (1)`);
  const remove = db.prepare(`DELETE FROM temp.${PROBE}_parent`);
  return () => {
    wasCalled = false;
    insert.get();
    const isViolated = wasCalled;
    remove.get();
    return isViolated;
  };
}

/** The probe relies on an optimization of SQLite, which a later version may lack. */
function testProbe(): boolean {
  const db = new (sqlite().DatabaseSync)(':memory:');
  try {
    const isViolated = createProbe(db);
    db.exec(
      'CREATE TABLE t (id PRIMARY KEY, other REFERENCES t DEFERRABLE INITIALLY DEFERRED); BEGIN',
    );
    const before = isViolated();
    db.exec('INSERT INTO t VALUES (1, 2)');
    return !before && isViolated();
  } catch {
    return false;
  } finally {
    db.close();
  }
}

/** The error that SQLite's COMMIT throws. */
export function foreignKeyError(detail = ''): Error {
  const fields = { code: 'ERR_SQLITE_ERROR', errcode: CONSTRAINT_FOREIGNKEY };
  const error = new Error(`FOREIGN KEY constraint failed${detail}`);
  return Object.assign(error, fields, { errstr: 'constraint failed' });
}
