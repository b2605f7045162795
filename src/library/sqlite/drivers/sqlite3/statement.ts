// A `Statement` of `sqlite3`. It keeps its text and values, and sends both with each call.

import { EventEmitter } from 'node:events';
import { SQLITE_ERROR } from '../../native.ts';
import { copyOf } from './values.ts';

export type Callback = (this: unknown, error: Error | null, result?: unknown) => void;

type Connection = Record<'run' | 'all', (sql: string, ...rest: unknown[]) => unknown>;

interface Outcome {
  readonly error: Error | null;
  readonly rows: unknown[];
  readonly lastID: unknown;
  readonly changes: unknown;
}

export class Statement extends EventEmitter {
  readonly sql: string;
  readonly #connection: Connection;
  #values: unknown[] = [];
  #last: Promise<unknown> = Promise.resolve();
  /** The rows of get(), which returns the next one each time that it is called without values. */
  #cursor: Promise<Outcome> | null = null;

  constructor(connection: Connection, sql: string, rest: unknown[]) {
    super();
    this.sql = sql;
    this.#connection = connection;
    this.bind(...rest);
  }

  bind(...rest: unknown[]): this {
    return this.reset(this.#take(rest)[0]);
  }

  reset(callback?: Callback): this {
    this.#cursor = null;
    void this.#last.then(() => callback?.call(this, null));
    return this;
  }

  finalize(callback?: Callback): object {
    this.reset(callback);
    return this.#connection;
  }

  run(...rest: unknown[]): this {
    const [callback] = this.#take(rest);
    return this.#answer(this.#send('run'), callback);
  }

  all(...rest: unknown[]): this {
    const [callback] = this.#take(rest);
    return this.#answer(this.#send('all'), callback);
  }

  get(...rest: unknown[]): this {
    const [callback] = this.#take(rest);
    this.#cursor ??= this.#send('all');
    return this.#answer(this.#cursor, callback, rows => rows.shift());
  }

  each(...rest: unknown[]): this {
    const [onRow, onEnd] = this.#take(rest);
    return this.#answer(this.#send('all'), (error, result) => {
      if (error !== null) return this.#failEach(error, onRow, onEnd);
      const rows = result as unknown[];
      for (const row of rows) onRow?.call(this, null, row);
      onEnd?.call(this, null, rows.length);
    });
  }

  /** In `sqlite3`, the last callback gets the error of invalid SQL. `onRow` gets any later error, and the call then completes. */
  #failEach(error: Error, onRow: Callback | undefined, onEnd: Callback | undefined): void {
    if (onEnd === undefined) return this.#fail(error, onRow);
    const end = (isInvalid: boolean): void => {
      if (isInvalid) return onEnd.call(this, error);
      onRow!.call(this, error);
      onEnd.call(this, null, 0);
    };
    if (Reflect.get(error, 'errno') !== SQLITE_ERROR) return end(false);
    // EXPLAIN only compiles the statement.
    this.#connection.all(`EXPLAIN ${this.sql}`, (failure: Error | null) =>
      end(failure?.message === error.message),
    );
  }

  /** Binds the values of a call if it has any, and returns its callbacks. */
  #take(rest: readonly unknown[]): Callback[] {
    const callbacks = rest.filter(one => typeof one === 'function') as Callback[];
    const values = rest.filter(one => typeof one !== 'function');
    if (values.length > 0) {
      this.#values = values.map(copyOf);
      this.#cursor = null;
    }
    return callbacks;
  }

  #send(method: 'run' | 'all'): Promise<Outcome> {
    this.#cursor = null;
    return new Promise(resolve => {
      const callback: Callback = function (error, rows) {
        const { lastID, changes } = this as Outcome;
        resolve({ error, rows: rows as unknown[], lastID, changes });
      };
      this.#connection[method](this.sql, ...this.#values, callback);
    });
  }

  #answer(
    outcome: Promise<Outcome>,
    callback: Callback | undefined,
    pick: (rows: unknown[]) => unknown = rows => rows,
  ): this {
    // An error of the callback stays unhandled, as with `sqlite3`.
    void outcome.then(({ error, rows, lastID, changes }) => {
      if (error !== null) return this.#fail(error, callback);
      const result = pick(rows);
      callback?.call(Object.assign(this, { lastID, changes }), null, result);
    });
    const earlier = this.#last;
    this.#last = outcome.then(() => earlier);
    return this;
  }

  #fail(error: Error, callback: Callback | undefined): void {
    if (callback === undefined) this.emit('error', error);
    else callback.call(this, error);
  }
}
