// Read transactions in child processes. Each has a process to itself until it ends, because the snapshot belongs to that
// process's connection.

import { onAbort } from '../../../core/base/abort.ts';
import { stoppedError } from '../../../core/base/errors.ts';
import type { Row } from '../database.ts';
import { type Query, queryOf, type Result } from '../engine/query.ts';
import { SCHEMA_VERSIONS } from './read-snapshots.ts';
import { ReportProcesses } from './report-processes.ts';

const OPEN_MAX = 2;

export interface ProcessSnapshot {
  /** The result of SCHEMA_VERSIONS. */
  readonly schema: unknown;
  /** Runs one statement at a time. `ended` and `onRan` are those of ReportProcesses.run(). */
  run(query: Query, ended: AbortSignal, onRan?: (ms: number) => void): Promise<Result>;
  /** Call it once. It ends a statement that still runs. */
  release(): void;
}

interface Waiter {
  resolve(process: ReportProcesses): void;
  reject(error: unknown): void;
}

export class ProcessSnapshots {
  /** A ReportProcesses that gets one statement at a time has at most one process. */
  readonly #all: readonly ReportProcesses[];
  readonly #free: ReportProcesses[];
  readonly #waiting = new Set<Waiter>();

  constructor(path: string) {
    this.#all = Array.from({ length: OPEN_MAX }, () => new ReportProcesses(path));
    this.#free = [...this.#all];
  }

  get isFull(): boolean {
    return this.#free.length === 0;
  }

  get isReading(): boolean {
    return this.#all.some(process => process.isReading);
  }

  hold(isHeld: boolean): void {
    for (const process of this.#all) process.hold(isHeld);
  }

  /** Waits for a free process, and begins a transaction there. */
  async open(ended: AbortSignal): Promise<ProcessSnapshot> {
    const process = this.#free.pop() ?? (await this.#nextFree(ended));
    let running = 0;
    const run: ProcessSnapshot['run'] = (query, signal, onRan) => {
      running += 1;
      return process.run(query, signal, onRan, 'continue').finally(() => (running -= 1));
    };
    // SQLite takes the snapshot at the first read.
    const { rows } = await process
      .run(queryOf(SCHEMA_VERSIONS, [], 'objects'), ended, undefined, 'begin')
      .catch(error => {
        this.#release(process);
        throw error;
      });
    const release = (): void => {
      if (running > 0) void process.stop();
      this.#release(process);
    };
    return { schema: (rows![0] as Row)['versions'], run, release };
  }

  schemaChanged(): void {
    for (const process of this.#all) process.schemaChanged();
  }

  /** Fails all transactions, and returns a promise if processes may still have the file open. */
  stop(): Promise<unknown> | null {
    for (const waiter of this.#waiting) waiter.reject(stoppedError('not-applied'));
    const exits = this.#all.flatMap(process => process.stop() ?? []);
    return exits.length === 0 ? null : Promise.all(exits);
  }

  #nextFree(ended: AbortSignal): Promise<ReportProcesses> {
    return new Promise((resolve, reject) => {
      ended.throwIfAborted();
      const settling =
        <T>(settle: (value: T) => void) =>
        (value: T): void => {
          this.#waiting.delete(waiter);
          forget();
          settle(value);
        };
      const waiter: Waiter = { resolve: settling(resolve), reject: settling(reject) };
      const forget = onAbort(ended, () => waiter.reject(ended.reason));
      this.#waiting.add(waiter);
    });
  }

  #release(process: ReportProcesses): void {
    process.endTransaction();
    const [next] = this.#waiting;
    if (next === undefined) this.#free.push(process);
    else next.resolve(process);
  }
}
