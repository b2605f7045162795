// Runs slow reads, and an operator's statements, in child processes. `node:sqlite` can't interrupt a statement, so a thread would go on after the timeout, keep
// the WAL from being emptied, and delay the exit of the service. A process can be killed.

import { type ChildProcess, spawn } from 'node:child_process';
import { dirname } from 'node:path';
import { KontikiError, messageOf, stoppedError } from '../../../core/base/errors.ts';
import type { Row } from '../database.ts';
import { checksIntegrity } from '../engine/full-text.ts';
import {
  type Column,
  exactRow,
  overBudgetError,
  type Query,
  type Result,
} from '../engine/query.ts';
import { BUSY_MS } from './storage.ts';

/** Further reports wait for one of these. */
const PROCESSES_MAX = 2;
const IDLE_MS = 10_000;
const ROWS_PER_MESSAGE = 500;

/** Ends the process if the service has died during a statement. */
const WATCHDOG = `setInterval(() => process.ppid === require('node:worker_threads').workerData || process.kill(process.pid, 'SIGKILL'), 500)`;
/**
 * A string, so that bundlers need no second entry point. The process keeps its connection, because parsing the schema costs
 * more than a small read.
 */
const PROGRAM = `
const { DatabaseSync } = require('node:sqlite');
const { Worker } = require('node:worker_threads');
new Worker(${JSON.stringify(WATCHDOG)}, { eval: true, workerData: process.ppid }).unref();
// VACUUM INTO makes a copy of the database.
process.umask(0o077);
process.send({ isReady: true });
let db;
let isOutdated = false;
function disconnectIfOutdated() {
  if (!isOutdated || db?.isTransaction) return;
  db?.close();
  db = undefined;
  isOutdated = false;
}
process.on('message', ({ path, access, query, needsNewConnection, transaction }) => {
  if (transaction === 'end') {
    if (db?.isTransaction) db.exec('ROLLBACK');
    return disconnectIfOutdated();
  }
  let bytesLeft = query.budget?.bytes ?? Infinity;
  let rowsLeft = query.isFirstOnly ? 1 : (access.rowsMax ?? Infinity);
  try {
    isOutdated ||= needsNewConnection;
    disconnectIfOutdated();
    db ??= new DatabaseSync(path, { readOnly: !access.writes, timeout: access.busyMs });
    if (transaction === 'begin') db.exec('BEGIN');
    if (transaction === 'continue' && !db.isTransaction) return process.send({ isSnapshotLost: true });
    // Loads a schema that has changed since the message was sent, so that the header fits the rows.
    if (query.hasHeader) db.exec('SELECT 1 FROM sqlite_schema LIMIT 1');
    const statement = db.prepare(query.sql);
    statement.setReadBigInts(true);
    statement.setReturnArrays(query.shape !== 'objects');
    const rows = query.hasHeader ? [statement.columns().map(({ name }) => name)] : [];
    for (const row of statement.iterate(...query.parameters)) {
      if (query.shape === 'none') continue;
      if (query.budget) for (const cell of row) bytesLeft -= query.budget.cellBytes + (cell?.length ?? 0);
      if (bytesLeft >= 0 && rowsLeft-- > 0 && rows.push(row) === ${ROWS_PER_MESSAGE}) process.send({ rows: rows.splice(0) });
      // A write runs to its end, also if its rows are cut off.
      if (!access.writes && (bytesLeft < 0 || rowsLeft === 0)) break;
    }
    const changes = access.writes ? db.prepare('SELECT changes() AS n').get().n : 0;
    process.send({ rows, bytesLeft, changes, isLast: true, columns: statement.columns() });
    statement.close();
    disconnectIfOutdated();
  } catch ({ message, code, errcode, errstr }) {
    // The statement may still hold its snapshot, which would keep the WAL from being emptied.
    isOutdated = true;
    disconnectIfOutdated();
    process.send({ failure: { message, code, errcode, errstr } });
  }
});`;

/** The error that no process of Node has started, so the statement has not run. */
export class NoProcessError extends KontikiError {}

export interface FileAccess {
  readonly writes?: boolean;
  /** The wait for a lock. */
  readonly busyMs: number;
  readonly rowsMax?: number;
  /** Default: the variables of this process, and temporary files beside the database. */
  readonly env?: NodeJS.ProcessEnv;
}

interface Answer {
  readonly changes?: number;
  readonly isReady?: true;
  readonly bytesLeft?: number;
  readonly rows?: Row[];
  readonly columns?: Column[];
  readonly isLast?: true;
  readonly isSnapshotLost?: true;
  readonly failure?: { readonly message: string };
}

/** A statement that begins a transaction of the process, or runs within it. */
type TransactionStep = 'begin' | 'continue';

interface Report {
  readonly query: Query;
  readonly transaction: TransactionStep | undefined;
  readonly rows: NonNullable<Result['rows']>;
  startedAt?: number;
  end(error: unknown, columns?: Column[], changes?: number): void;
}

interface Runner {
  readonly child: ChildProcess;
  readonly exited: Promise<void>;
  isReady: boolean;
  /** Whether the schema or the statistics have changed since the last report was sent to the process. */
  hasOldSchema: boolean;
  report: Report | null;
  idleTimer?: NodeJS.Timeout;
}

export class ReportProcesses {
  readonly #path: string;
  readonly #access: FileAccess;
  readonly #runners = new Set<Runner>();
  readonly #waiting = new Set<Report>();
  #isHeld = false;
  #isInTransaction = false;

  constructor(path: string, access: FileAccess = { busyMs: BUSY_MS }) {
    this.#access = access;
    this.#path = path;
  }

  /**
   * @param ended Ends the report with its reason.
   * @param onRan Gets the time for which a process has run the statement.
   * @param transaction Only for an owner that runs one statement at a time, so that all reach the same process.
   */
  run(
    query: Query,
    ended: AbortSignal,
    onRan?: (ms: number) => void,
    transaction?: TransactionStep,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (process.getBuiltinModule('node:sea').isSea())
        throw new NoProcessError(
          'INVALID_OPTION',
          'not-applied',
          "reports() can't start a process of Node from a single executable.",
        );
      const abort = () => {
        for (const runner of this.#runners) if (runner.report === report) this.#kill(runner);
        report.end(ended.reason);
      };
      const report: Report = {
        query,
        transaction,
        rows: [],
        end: (error, columns = [], changes = 0) => {
          ended.removeEventListener('abort', abort);
          this.#waiting.delete(report);
          if (report.startedAt !== undefined) onRan?.(performance.now() - report.startedAt);
          if (error === null) resolve({ rows: report.rows, columns, changes, lastInsertRowid: 0 });
          else reject(error);
          this.#startNext();
        },
      };
      ended.throwIfAborted();
      ended.addEventListener('abort', abort);
      this.#waiting.add(report);
      this.#startNext();
    });
  }

  /** Whether a process has a snapshot of the database. */
  get isReading(): boolean {
    return this.#isInTransaction || [...this.#runners].some(({ report }) => report !== null);
  }

  /** While they are held, only the statements of an open transaction start. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    for (let i = 0; i < PROCESSES_MAX; i++) this.#startNext();
  }

  endTransaction(): void {
    this.#isInTransaction = false;
    for (const runner of this.#runners) {
      if (runner.child.connected) runner.child.send({ transaction: 'end' });
      this.#killWhenIdle(runner);
    }
  }

  /** Call it after the commit. SQLite does not tell other connections of new statistics. */
  schemaChanged(): void {
    for (const runner of this.#runners) runner.hasOldSchema = true;
  }

  /** Fails all reports, and returns a promise if processes may still have the file open. */
  stop(): Promise<unknown> | null {
    const runners = [...this.#runners];
    const reports = [...this.#waiting, ...runners.flatMap(({ report }) => report ?? [])];
    this.#waiting.clear();
    this.#isInTransaction = false;
    for (const runner of runners) this.#kill(runner);
    for (const report of reports) report.end(stoppedError('not-applied'));
    return runners.length === 0 ? null : Promise.all(runners.map(({ exited }) => exited));
  }

  #startNext(): void {
    const [report] = this.#waiting;
    const idle = [...this.#runners].find(runner => runner.report === null);
    if (report === undefined || (idle === undefined && this.#runners.size >= PROCESSES_MAX)) return;
    if (this.#isHeld && report.transaction !== 'continue') return;
    let runner: Runner;
    try {
      runner = idle ?? this.#spawn();
    } catch (error) {
      return report.end(endedError(messageOf(error), false));
    }
    if (runner.isReady) report.startedAt = performance.now();
    this.#waiting.delete(report);
    clearTimeout(runner.idleTimer);
    runner.report = report;
    const { query, transaction } = report;
    if (transaction === 'begin') this.#isInTransaction = true;
    const needsNewConnection = runner.hasOldSchema || checksIntegrity(query.sql);
    runner.hasOldSchema = false;
    if (runner.child.connected)
      runner.child.send({
        path: this.#path,
        access: this.#access,
        query,
        needsNewConnection,
        transaction,
      });
  }

  #spawn(): Runner {
    // The service's preloads would run a second time.
    const { NODE_OPTIONS: _, ...env } = process.env;
    const child = spawn(process.execPath, ['--input-type=commonjs', '--eval', PROGRAM], {
      env: this.#access.env ?? {
        ...env,
        ELECTRON_RUN_AS_NODE: '1',
        SQLITE_TMPDIR: dirname(this.#path),
      },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
    });
    const exited = new Promise<void>(resolve => {
      const ended = (why: string) => {
        const { report } = runner;
        this.#kill(runner);
        report?.end(endedError(why, runner.isReady));
        resolve();
      };
      child.on('error', error => ended(messageOf(error)));
      child.on('exit', (code, signal) => ended(signal ?? `exit code ${code}`));
    });
    const runner: Runner = { child, exited, isReady: false, hasOldSchema: false, report: null };
    child.on('message', answer => this.#receive(runner, answer as Answer));
    this.#runners.add(runner);
    return runner;
  }

  #receive(runner: Runner, answer: Answer): void {
    const { rows = [], columns, isLast, isSnapshotLost, failure, bytesLeft } = answer;
    const { report } = runner;
    runner.isReady = true;
    if (answer.isReady && report !== null) report.startedAt = performance.now();
    report?.rows.push(...(report.query.isTyped ? rows : rows.map(exactRow)));
    if (report === null || (!isLast && !isSnapshotLost && failure === undefined)) return;
    runner.report = null;
    if (report.transaction === undefined) this.#killWhenIdle(runner);
    if (isSnapshotLost) return report.end(endedError('its snapshot is lost', true));
    const { budget } = report.query;
    if (budget !== undefined && bytesLeft !== undefined) {
      if (bytesLeft < 0 && !budget.cutsOff) return report.end(overBudgetError(budget.bytes));
      budget.bytes = bytesLeft;
    }
    report.end(
      failure === undefined ? null : Object.assign(new Error(failure.message), failure),
      columns,
      answer.changes,
    );
  }

  #killWhenIdle(runner: Runner): void {
    clearTimeout(runner.idleTimer);
    runner.idleTimer = setTimeout(() => this.#kill(runner), IDLE_MS);
  }

  #kill(runner: Runner): void {
    clearTimeout(runner.idleTimer);
    runner.report = null;
    if (this.#runners.delete(runner)) runner.child.kill('SIGKILL');
  }
}

function endedError(why: string, hadStarted: boolean): KontikiError {
  const text = `the process of the report has ended (${why}). Try again, or ask for fewer rows.`;
  return new (hadStarted ? KontikiError : NoProcessError)('STOPPED', 'not-applied', text);
}
