// The model: a plain SQLite, with a new connection for each transaction.

import { messageOf } from '../../../../src/core/base/errors.ts';
import { type NativeDatabase, sqlite } from '../../../../src/library/sqlite/native.ts';
import {
  KEYS_OFF,
  KEYS_ON,
  PICK,
  type Program,
  SCHEMA,
  STATE_QUERIES,
  type Statement,
  type Step,
} from './programs.ts';

export interface Outcome {
  /** The results and errors of the statements that were awaited, in order. */
  readonly seen: unknown[];
  /** `committed`, or the error. */
  end: string;
}

export const THROWN = 'thrown by the callback';

export function errorTextOf(error: unknown): string {
  return messageOf(error)
    .replace(/(FOREIGN KEY constraint failed).*/, '$1')
    .replace('main.', '');
}

/** Whether a caller is interested in the count of changed rows. */
export function isChange(sql: string): boolean {
  return /^(INSERT|UPDATE|DELETE)/.test(sql) && !sql.includes('RETURNING');
}

export function stateOf(read: (sql: string) => unknown[], count = STATE_QUERIES.length): string[] {
  return STATE_QUERIES.slice(0, count).map(sql => {
    try {
      return `${sql}: ${JSON.stringify(read(sql))}`;
    } catch (error) {
      return `${sql}: ${errorTextOf(error)}`;
    }
  });
}

export function withImage<T>(image: Uint8Array | null, use: (db: NativeDatabase) => T): T {
  const db = new (sqlite().DatabaseSync)(':memory:');
  try {
    if (image !== null) db.deserialize(image);
    return use(db);
  } finally {
    db.close();
  }
}

export class PlainDatabase {
  #image = withImage(null, db => {
    db.exec(SCHEMA);
    return db.serialize();
  });

  state(): string[] {
    return withImage(this.#image, db => stateOf(sql => db.prepare(sql).all()));
  }

  /** Returns what Kontiki must answer. `actual` decides only where either answer is right. */
  run(program: Program, actual: Outcome): Outcome {
    return withImage(this.#image, db => {
      const run = new Run(db, program, actual);
      const end = run.toEnd();
      const isRefused = /turns foreign keys off for all/.test(JSON.stringify(actual));
      if (run.hasRunAction && isRefused && actual.end !== 'committed') return actual;
      if (end === 'committed') this.#image = db.serialize();
      return { seen: program.form === 'script' ? [] : run.seen, end };
    });
  }
}

class Run {
  readonly seen: unknown[] = [];
  /** Whether a foreign key has deleted or updated a row. Only then may a switch of keys be refused. */
  hasRunAction = false;
  readonly #db: NativeDatabase;
  readonly #program: Program;
  readonly #actual: Outcome;
  /** From then on, the plans of a plain connection are not those of a new one. */
  #hasNewPlans = false;

  constructor(db: NativeDatabase, program: Program, actual: Outcome) {
    this.#db = db;
    this.#program = program;
    this.#actual = actual;
  }

  toEnd(): string {
    const { steps, end } = this.#program;
    try {
      this.#db.exec('BEGIN');
      const unawaitedError = this.#steps(steps);
      if (end !== 'return') return { throw: THROWN, abort: 'ABORTED', timeout: 'TIMEOUT' }[end];
      if (unawaitedError !== null) return unawaitedError;
      this.#db.exec('COMMIT');
      const hasOrphans = this.#db.prepare('PRAGMA foreign_key_check').get() !== undefined;
      return hasOrphans ? 'FOREIGN KEY constraint failed' : 'committed';
    } catch (error) {
      return errorTextOf(error);
    }
  }

  /** Returns the first error of a statement that was not awaited. */
  #steps(steps: readonly Step[]): string | null {
    let unawaitedError: string | null = null;
    for (const step of steps) {
      if ('steps' in step) {
        this.#db.exec('SAVEPOINT nested');
        const inner = this.#steps(step.steps);
        const error = step.end === 'return' ? inner : THROWN;
        if (error !== null) this.#statement({ sql: 'ROLLBACK TO nested' });
        this.#db.exec('RELEASE nested');
        this.seen.push(error ?? 'released');
        // The rolled-back branch has changed last_insert_rowid().
        if (step.end === 'branch') this.#db.exec('INSERT INTO notes (body) VALUES (0)');
        continue;
      }
      try {
        const result = this.#statement(step);
        if (!step.isUnawaited) this.seen.push(result);
      } catch (error) {
        if (this.#program.form === 'script') throw error;
        if (step.isUnawaited) unawaitedError ??= errorTextOf(error);
        else this.seen.push(errorTextOf(error));
      }
    }
    return unawaitedError;
  }

  #statement({ sql, values = [] }: Statement): unknown {
    const db = this.#db;
    if (['BEGIN', 'COMMIT', 'PRAGMA optimize'].includes(sql)) return [];
    if (sql === KEYS_OFF || sql === KEYS_ON) db.exec(`COMMIT; ${sql}; BEGIN`);
    // SQLite's own rollback misses the buffered rows of a new full-text table.
    if (sql.startsWith('ROLLBACK')) db.exec('SAVEPOINT flush; RELEASE flush');
    this.#hasNewPlans ||= /^(CREATE|DROP|ALTER|ANALYZE)|sqlite_stat1/.test(sql);
    if (sql === PICK && this.#hasNewPlans) {
      const job = (this.#actual.seen[this.seen.length] as number[][] | undefined)?.[0]?.[0];
      return this.#statement({
        sql: PICK.replace('LIMIT', 'AND id = ? LIMIT'),
        values: [job ?? 0],
      });
    }
    // Nodes keep no statistics of a full-text index, because its layout differs between them.
    if (sql === 'ANALYZE') {
      db.exec(`ANALYZE; DELETE FROM sqlite_stat1
        WHERE substr(tbl, instr(tbl, '_')) IN ('_data', '_idx', '_segments', '_segdir', '_stat')`);
      return [];
    }
    const statement = db.prepare(sql);
    statement.setReturnArrays(true);
    if (!isChange(sql)) return statement.all(...values);
    const total = () => Number(db.prepare('SELECT total_changes() AS n').get()!['n']);
    const before = total();
    const { changes } = statement.run(...values);
    this.hasRunAction ||= total() - before > changes;
    return changes;
  }
}
