// The start of an unedited application. Nothing tells when it migrates, so all statements outside HTTP requests run within
// withMigrationLock(), from the first one until the application listens or is idle.
//
//   unlocked ---> waiting ---> running ---> verifying ---> ending ---> ended
//       '------------------- only requests for holdMs -------------------^

import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import { LONG_HOLD_MS } from '../../node/transactions/request.ts';
import type { MigrationHold } from '../../sqlite/drivers/migration-hold.ts';
import { migratorOf } from '../../sqlite/drivers/migrator.ts';
import { migrateWhenFree } from '../migrate-when-free.ts';
import { currentResponse, type SqliteNode } from '../serve/service.ts';
import type { WebResponse } from '../serve/web-servers.ts';
import { LISTENED_SHARE, StartActivity } from './start-activity.ts';

const TICK_MS = 50;
/** The interval of the log lines about a long start, and of the calls that begin the lock's `holdMs` again. */
const REMIND_MS = 10_000;
/** The longest wait for the requests that were using the database before the application's first own statement. */
const REQUESTS_MS = 5000;

export interface StartHost {
  readonly release: string | undefined;
  readonly holdMs: number;
  readonly log: Log;
  readonly node: Promise<SqliteNode>;
  /** Null if the application has not begun to listen. */
  listenedMs(): number | null;
  /** Ends the process. */
  fail(text: string): void;
}

interface Waiter {
  readonly response: WebResponse | undefined;
  readonly resume: () => void;
}

type InContext = (call: () => void) => void;

export class Start {
  readonly activity: StartActivity;
  readonly #host: StartHost;
  #phase: 'unlocked' | 'waiting' | 'running' | 'verifying' | 'ending' | 'ended' = 'unlocked';
  /** Null until it has joined its cluster. */
  #node: SqliteNode | null = null;
  #inCallback: InContext = call => call();
  #hold: MigrationHold | null = null;
  #hasSaidStop = false;
  #hasResumedWriters = false;
  /**
   * Whether requests may run before the start has ended, at the times when it does not stop other writers. True in three cases:
   * - The start only repeats a write, as a timer does.
   * - One second has passed since listen().
   * - The server was in service before the start took the migration lock: a request had used the database, or the server had
   *   listened for a long time.
   */
  #servesMeanwhile = false;
  #endCallback = (): void => {};
  /** Resolves when the locks are released, or the start has failed. */
  #called: Promise<void> = Promise.resolve();
  #waiters: Waiter[] = [];
  /** The open requests that have used the database in the phase `unlocked`. They may hold a connection, and so go on. */
  readonly #admitted = new Set<WebResponse>();
  readonly #timers: NodeJS.Timeout[];

  constructor(host: StartHost) {
    this.#host = host;
    this.activity = new StartActivity(host.holdMs);
    this.#timers = [
      setInterval(() => this.#endIfDue(), TICK_MS).unref(),
      setInterval(() => this.#remind(), REMIND_MS).unref(),
    ];
    host.node.then(node => this.#follow(node)).catch(error => this.#failed(error));
  }

  /** The reason for which the statements of a new request would wait; null if they would not. */
  get obstacle(): string | null {
    if (this.#node === null) return 'the application waits for its database.';
    if (this.#phase === 'unlocked' || this.#phase === 'ended') return null;
    const isWaiting = this.#phase === 'waiting';
    // The first start of a new release stops writers at once, so the open requests must end before.
    const mayStop = this.#stopsWriters || (isWaiting && this.#host.release !== undefined);
    if (this.#servesMeanwhile && !mayStop) return null;
    return `the application ${isWaiting ? 'waits for the migration lock' : 'is starting'}.`;
  }

  listening(): void {
    this.activity.listening(this.#phase === 'running');
  }

  /**
   * For a script that has closed its database. Its release is not recorded, so that the next command of the deploy gets the
   * same lock.
   */
  async endScript(): Promise<void> {
    if (this.#phase !== 'running' || this.#host.release !== undefined || process.exitCode) return;
    this.#phase = 'verifying';
    this.#endCallback();
    await this.#called;
  }

  /** For a node that closes. */
  abandon(): void {
    this.#hold = null;
    this.#end();
  }

  /** Calls `resume` in the caller's context, once the caller may use the database. Callers of one kind keep their order. */
  whenAdmitted(resume: () => void): void {
    if (this.#phase === 'ended') return resume();
    const response = currentResponse();
    if (response === undefined && this.#phase === 'unlocked') {
      const { listenedMs, holdMs } = this.#host;
      this.#servesMeanwhile ||= (listenedMs() ?? 0) >= LISTENED_SHARE * holdMs;
      this.#phase = 'waiting';
      this.#called = this.#runCallback().catch(error => this.#failed(error));
    }
    if (this.#admits(response)) return resume();
    const inContext = AsyncLocalStorage.snapshot();
    this.#waiters.push({ response, resume: () => inContext(resume) });
  }

  /** Makes the call of an admitted caller. `isOfStart` says that it runs within withMigrationLock(). */
  send(call: (isOfStart: boolean) => void): void {
    if (this.#phase !== 'running' || currentResponse() !== undefined) call(false);
    else this.#inCallback(() => call(true));
  }

  /** A request must wait, because it could share a connection with the migrator, and so join its transaction or starve it. */
  #admits(response: WebResponse | undefined): boolean {
    if (this.#phase === 'ended') return true;
    if (response === undefined) return this.#phase === 'running' || this.#phase === 'ending';
    if (this.#admitted.has(response)) return true;
    if (this.obstacle !== null) return false;
    if (this.#phase !== 'unlocked') return true;
    this.#servesMeanwhile = true;
    if (!response.writableEnded && !response.destroyed) {
      this.#admitted.add(response);
      response.once('close', () => this.#admitted.delete(response));
    }
    return true;
  }

  #resumeWaiters(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) {
      if (this.#admits(waiter.response)) waiter.resume();
      else this.#waiters.push(waiter);
    }
  }

  async #follow(node: SqliteNode): Promise<void> {
    await node.ready;
    this.#node = node;
    this.activity.begin();
    this.#resumeWaiters();
  }

  async #runCallback(): Promise<void> {
    const { release, holdMs } = this.#host;
    const node = await this.#host.node;
    for (let ms = 0; this.#admitted.size > 0 && ms < REQUESTS_MS; ms += TICK_MS)
      await pause(TICK_MS);
    this.#admitted.clear();
    const settings = { release, holdMs: Math.max(holdMs, LONG_HOLD_MS), isStart: true };
    await migrateWhenFree(node, () => this.#run(node), settings);
    this.#end();
  }

  async #run(node: SqliteNode): Promise<void> {
    const migrator = migratorOf(node)!;
    const { hold } = migrator;
    migrator.awaitsTransactions = true;
    hold.onSchemaChange = () => {
      this.activity.schemaChanged();
      this.#sayStop('it changes the schema');
    };
    this.#hold = hold;
    this.#phase = 'running';
    this.#inCallback = AsyncLocalStorage.snapshot();
    if (this.#stopsWriters) this.#sayStop(`the release ${this.#host.release} has not migrated yet`);
    this.activity.begin(this.#host.listenedMs() !== null);
    await new Promise<void>(resolve => {
      this.#endCallback = resolve;
      this.#resumeWaiters();
    });
    // A process that was frozen looks idle, and must not go on migrating after another replica has done so.
    await hold.verify();
    if (this.#hold === null) return;
    this.#phase = 'ending';
    this.#resumeWaiters();
  }

  #endIfDue(): void {
    if (this.#node === null || (this.#phase !== 'unlocked' && this.#phase !== 'running')) return;
    const reason = this.activity.reasonToEnd();
    if (reason === null) return this.#serveIfOnlyRowsChange();
    if (this.#phase === 'unlocked') return this.#end();
    const { log, fail, listenedMs } = this.#host;
    // The migration must not be recorded as finished.
    if (reason !== 'listens' && process.exitCode)
      return fail(`the application has set the exit code ${process.exitCode} during its start.`);
    if (reason === 'idle' && listenedMs() === null)
      log(
        'info',
        `the start has ended, because the application has been idle for ${this.activity.pauseMs} ms (holdMs). The node keeps this process running until SIGTERM, or until the application closes its database.`,
      );
    if (reason === 'listens' && this.activity.wroteAfterListen)
      log(
        'warn',
        'the start has ended at a pause in the writes after listen(). If a migration goes on after this pause, another replica may now run it too, so migrate before listen(). Ordinary writes need no change.',
      );
    if (reason === 'limit')
      log(
        'warn',
        'the start has ended after ten times holdMs, although the application still writes. If it is still migrating, raise holdMs. If it is a worker, lower it.',
      );
    this.#phase = 'verifying';
    this.#endCallback();
  }

  /** The start keeps the migration lock, so a loop that is no migration delays only the starts of other replicas. */
  #serveIfOnlyRowsChange(): void {
    if (this.#phase !== 'running') return;
    const { activity } = this;
    if (activity.isPastListen && !this.#hasResumedWriters) {
      this.#hasResumedWriters = true;
      this.#resumeWriters().catch(error => this.#failed(error));
    }
    if (this.#servesMeanwhile || !(activity.onlyLoops || activity.isPastListen)) return;
    this.#servesMeanwhile = true;
    this.#resumeWaiters();
  }

  async #resumeWriters(): Promise<void> {
    await this.#hold!.resumeWriters(() => this.activity.isPastListen);
    if (this.#hasSaidStop && !this.#stopsWriters && this.#phase === 'running') {
      this.#hasSaidStop = false;
      this.#host.log('info', 'other writes go on, because a second has passed since listen().');
    }
    this.#resumeWaiters();
  }

  get #stopsWriters(): boolean {
    return this.#hold !== null && this.#hold.keptLock !== null;
  }

  #sayStop(reason: string): void {
    if (!this.#hasSaidStop)
      this.#host.log('info', `other writes wait for the end of this start, because ${reason}.`);
    this.#hasSaidStop = true;
  }

  #end(): void {
    if (this.#hold !== null) this.#host.log('info', 'the migration lock is released.');
    this.#phase = 'ended';
    this.#hold = null;
    for (const timer of this.#timers) clearInterval(timer);
    this.#resumeWaiters();
  }

  /** Another replica may have migrated since the lock was lost, so the application must start again. */
  #failed(error: unknown): void {
    // After a signal, the waiting statements fail as all calls of a closed node do.
    if (error instanceof KontikiError && error.code === 'STOPPED') return this.abandon();
    const what =
      this.#hold === null
        ? "the application's start has failed"
        : 'the application has lost the migration lock during its start, so start it again';
    this.#host.fail(`${what}: ${messageOf(error)}`);
  }

  /** The wait for another replica's start is logged by the node. */
  #remind(): void {
    const { log } = this.#host;
    void this.#host.node.then(node => {
      const { problem } = node.health();
      if (problem !== null && this.obstacle !== null)
        log('warn', `the application waits for its database: ${problem}`);
    });
    if (this.#phase !== 'running') return;
    const waiting = this.#stopsWriters ? 'all other writes' : 'the starts of other replicas';
    const { onlyLoops, isPastListen } = this.activity;
    log(
      this.#stopsWriters || onlyLoops || isPastListen ? 'warn' : 'info',
      `${waiting} wait for this start, ${describeEnd(this.activity, this.#host.listenedMs() !== null)}`,
    );
    void this.#hold!.prolong();
  }
}

function describeEnd(activity: StartActivity, isListening: boolean): string {
  const { isPastListen, onlyLoops, pauseMs } = activity;
  if (isPastListen)
    return 'whose statements have not paused since listen(). It ends at their first pause, or after ten times holdMs. If that work is no migration, begin it two seconds after listen().';
  if (onlyLoops)
    return 'which keeps repeating a write, and ends after ten times holdMs. If that is a timer and no migration, await the first statements before listen(), or lower holdMs.';
  if (isListening) return `which ends when the application has been idle for ${pauseMs} ms.`;
  return `which ends when the application begins to listen, or has been idle for ${pauseMs} ms. Lower holdMs for a worker.`;
}
