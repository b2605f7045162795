// The start of an unedited application. Nothing tells when it migrates, so all statements outside HTTP requests run within
// withMigrationLock(), from the first one until the application listens or is idle.
//
//   unlocked ---> waiting ---> running ---> ending ---> ended
//       '------------ only requests for holdMs -----------^

import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import { LONG_HOLD_MS } from '../../node/transactions/request.ts';
import type { LibsqlClient } from '../../sqlite/drivers/libsql/types.ts';
import { LockedMigrator, migratorOf } from '../../sqlite/drivers/migrator.ts';
import { migrateWhenFree } from '../migrate-when-free.ts';
import { currentResponse, type SqliteNode } from '../serve/service.ts';
import type { WebResponse } from '../serve/web-servers.ts';
import { StartActivity } from './start-activity.ts';

const TICK_MS = 50;
/** The interval of the log lines about a long start, and of the commits that begin the lock's `holdMs` again. */
const REMIND_MS = 10_000;
/** The longest wait for the requests that were using the database before the application's first own statement. */
const REQUESTS_MS = 5000;

export interface StartHost {
  readonly release: string;
  readonly holdMs: number;
  readonly log: Log;
  readonly node: Promise<SqliteNode>;
  isListening(): boolean;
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
  #phase: 'unlocked' | 'waiting' | 'running' | 'ending' | 'ended' = 'unlocked';
  /** Null until it has joined its cluster. */
  #node: SqliteNode | null = null;
  #inCallback: InContext = call => call();
  /** The client of the lock. Null also if this release has started before, and so runs without the lock. */
  #lock: LibsqlClient | null = null;
  #endCallback = (): void => {};
  #waiters: Waiter[] = [];
  /** The open requests that have used the database in the phase `unlocked`. They may hold a connection, and so go on. */
  readonly #admitted = new Set<WebResponse>();
  readonly #timers: NodeJS.Timeout[];
  #isRenewing = false;

  constructor(host: StartHost) {
    this.#host = host;
    this.activity = new StartActivity(host.holdMs);
    this.#timers = [
      setInterval(() => this.#endIfDue(), TICK_MS).unref(),
      setInterval(() => this.#remind(), REMIND_MS).unref(),
    ];
    host.node.then(node => this.#follow(node)).catch(error => this.#failed(error));
  }

  /** Whether the statements of a new request would wait. */
  get blocksRequests(): boolean {
    return this.#node === null || this.#phase === 'waiting' || this.#lock !== null;
  }

  listening(): void {
    this.activity.listening(this.#phase === 'running');
    this.#endIfDue();
  }

  /** For a node that closes. The release is not recorded, because the next command of a deploy may migrate too. */
  abandon(): void {
    this.#lock = null;
    this.#end();
  }

  /** Calls `resume` in the caller's context, once the caller may use the database. Callers of one kind keep their order. */
  whenAdmitted(resume: () => void): void {
    if (this.#phase === 'ended') return resume();
    const response = currentResponse();
    if (response === undefined && this.#phase === 'unlocked') {
      this.#phase = 'waiting';
      this.#runCallback().catch(error => this.#failed(error));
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
    if (response === undefined) return this.#phase === 'running';
    if (this.#admitted.has(response)) return true;
    if (this.blocksRequests) return false;
    if (this.#phase === 'unlocked' && !response.writableEnded && !response.destroyed) {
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
    const options = { release, holdMs: Math.max(holdMs, LONG_HOLD_MS) };
    await migrateWhenFree(node, client => this.#run(node, client), options);
    this.#end();
  }

  #run(node: SqliteNode, client: LibsqlClient): Promise<void> {
    const { release, log } = this.#host;
    this.#phase = 'running';
    this.#inCallback = AsyncLocalStorage.snapshot();
    if (migratorOf(node) instanceof LockedMigrator) {
      this.#lock = client;
      log('info', `release ${release} starts under the migration lock, so other writes wait.`);
    }
    this.activity.begin(this.#host.isListening());
    return new Promise(resolve => {
      this.#endCallback = resolve;
      this.#resumeWaiters();
    });
  }

  #endIfDue(): void {
    if (this.#node === null || (this.#phase !== 'unlocked' && this.#phase !== 'running')) return;
    const reason = this.activity.reasonToEnd();
    if (reason === null) return;
    if (this.#phase === 'unlocked') return this.#end();
    const { log, fail, isListening } = this.#host;
    // The release must not be recorded as migrated.
    if (reason !== 'listens' && process.exitCode)
      return fail(`the application has set the exit code ${process.exitCode} during its start.`);
    if (reason === 'idle' && !isListening())
      log(
        'info',
        `the start has ended, because the application has been idle for ${this.activity.pauseMs} ms (holdMs). The node keeps this process running until SIGTERM, or until the application closes its database.`,
      );
    if (reason === 'limit')
      log(
        'warn',
        'the start has ended after ten times holdMs, although the application still writes. If it is still migrating, raise holdMs. If it is a worker, lower it.',
      );
    this.#phase = 'ending';
    this.#endCallback();
  }

  #end(): void {
    if (this.#lock !== null) this.#host.log('info', 'the migration lock is released.');
    this.#phase = 'ended';
    this.#lock = null;
    for (const timer of this.#timers) clearInterval(timer);
    this.#resumeWaiters();
  }

  /** Another replica may have migrated since the lock was lost, so the application must start again. */
  #failed(error: unknown): void {
    // After a signal, the waiting statements fail as all calls of a closed node do.
    if (error instanceof KontikiError && error.code === 'STOPPED') return this.abandon();
    const what =
      this.#lock === null
        ? "the application's start has failed"
        : 'the application has lost the migration lock during its start, so start it again';
    this.#host.fail(`${what}: ${messageOf(error)}`);
  }

  #remind(): void {
    const { log } = this.#host;
    if (this.#node === null || this.#phase === 'waiting') {
      void this.#host.node.then(node =>
        log('warn', `the application waits for ${describeWait(node)}`),
      );
    }
    if (this.#phase !== 'running' || this.#lock === null) return;
    log(
      'warn',
      `all other writes wait for this start, which ends when the application begins to listen, or has been idle for ${this.activity.pauseMs} ms. Lower holdMs for a worker.`,
    );
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    // A loss of the lock is reported by withMigrationLock().
    const done = (): void => void (this.#isRenewing = false);
    this.#lock.executeMultiple('BEGIN IMMEDIATE; COMMIT').then(done, done);
  }
}

function describeWait(node: SqliteNode): string {
  const { problem } = node.health();
  return problem === null ? 'a replica that migrates' : `its database: ${problem}`;
}
