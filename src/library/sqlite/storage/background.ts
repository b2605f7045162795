// Runs SQL that waits for the disk in a worker thread, because every call of `node:sqlite` blocks its thread. The worker's
// script is a string, so that bundlers need no second entry point.

import { Worker } from 'node:worker_threads';
import type { Row } from '../database.ts';
import { BUSY_MS, type Script } from './storage.ts';

const WORKER = `
const { parentPort } = process.getBuiltinModule('node:worker_threads');
const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
const FOR_DUMPS = { defensive: false, enableForeignKeyConstraints: false };
// A dump may name tables that SQLite creates only when it needs them, or only in other builds.
const OPTIONAL_TABLE = /^no such table: (main[.])?sqlite_(sequence|stat[1-4])$/;
function load(db, sql) {
  try {
    db.exec(sql);
  } catch (error) {
    if (!OPTIONAL_TABLE.test(error.message)) throw error;
  }
}
parentPort.on('message', ({ path, script, dump }) => {
  let position;
  try {
    const db = new DatabaseSync(path, { timeout: ${BUSY_MS}, enableDoubleQuotedStringLiterals: true, ...(dump && FOR_DUMPS) });
    let rows = [];
    try {
      if (dump) {
        db.exec('PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF; BEGIN');
        for (position = 0; position < dump.length; position++) load(db, dump[position]);
        db.exec('COMMIT');
      } else rows = script.map(([sql, ...values]) => db.prepare(sql).get(...values));
    } finally {
      db.close();
    }
    parentPort.postMessage({ first: rows[0] });
  } catch ({ message, errcode }) {
    parentPort.postMessage({ failure: { message, errcode, position } });
  }
});`;

interface Answer {
  readonly first?: Row;
  readonly failure?: { readonly message: string; readonly errcode: number | undefined };
}

export class Background {
  readonly #calls: { resolve(row: Row | undefined): void; reject(error: unknown): void }[] = [];
  #worker: Worker | null = null;

  /** Runs the statements on a connection of their own, and resolves to the first row of the first one. */
  run(path: string, script: Script): Promise<Row | undefined> {
    return this.#post({ path, script });
  }

  /** Runs a part of a dump on a file that is of no use after an error. The error has the `position` of its statement. */
  async load(path: string, dump: readonly string[]): Promise<void> {
    await this.#post({ path, dump });
  }

  #post(message: object): Promise<Row | undefined> {
    return new Promise((resolve, reject) => {
      this.#worker ??= this.#start();
      this.#worker.ref();
      this.#calls.push({ resolve, reject });
      this.#worker.postMessage(message);
    });
  }

  /** Call it when no script runs. */
  async close(): Promise<void> {
    await this.#worker?.terminate();
  }

  #start(): Worker {
    // The service's preloads would run a second time.
    const { NODE_OPTIONS: _, ...env } = process.env;
    const worker = new Worker(WORKER, { eval: true, execArgv: [], env });
    worker.on('message', ({ first, failure }: Answer) => {
      const { resolve, reject } = this.#calls.shift()!;
      if (this.#calls.length === 0) worker.unref();
      if (failure === undefined) resolve(first);
      else reject(Object.assign(new Error(failure.message), failure));
    });
    const ended = (error: unknown) => {
      if (this.#worker === worker) this.#worker = null;
      for (const { reject } of this.#calls.splice(0)) reject(error);
    };
    worker.on('error', ended);
    worker.on('exit', () => ended(new Error("SQLite's thread has ended")));
    return worker;
  }
}
