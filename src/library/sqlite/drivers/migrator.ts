// Stands in for the node's writer within withMigrationLock(): runs one transaction at a time, and keeps the write lock.

import { AsyncLocalStorage } from 'node:async_hooks';
import { invalid } from '../../../core/base/check-options.ts';
import {
  checkTransactionOptions,
  type TransactionOptions,
} from '../../node/transactions/request.ts';
import { type Query, queryOf } from '../engine/query.ts';
import type { SqlDraft } from '../machine/drafts.ts';
import type { Scope, SqlNode } from './sql-client.ts';

/** The innermost comes first. */
const calling = new AsyncLocalStorage<readonly Migrator[] | undefined>();
const ignore = (): void => {};

export function migratorOf(source: SqlNode): Migrator | null {
  return calling.getStore()?.find(migrator => migrator.serves(source)) ?? null;
}

export function outsideMigration<T>(callback: () => T): T {
  return calling.getStore() === undefined ? callback() : calling.run(undefined, callback);
}

export class Migrator {
  /** Applies to the transactions that are asked for from now on, by any client. */
  hasKeysOff = false;
  readonly #source: SqlNode;
  readonly #lock: Scope;
  #isCalling = true;
  #last: Promise<unknown> = Promise.resolve();
  #abortedBy: unknown = null;
  #abortOpen: (error: unknown) => void = ignore;

  constructor(source: SqlNode, lock: Scope) {
    this.#source = source;
    this.#lock = lock;
  }

  /** Stays true after the loss of the lock, so that the rest of the callback fails and does not run unlocked. */
  serves(source: SqlNode): boolean {
    return this.#isCalling && nodesOf(source).some(node => nodesOf(this.#source).includes(node));
  }

  /** After the callback, its open transactions are rolled back, and its waiting statements still run. */
  async call<T>(callback: () => T | PromiseLike<T>): Promise<T> {
    try {
      // The query of an ORM may start only in its then().
      return await calling.run([this, ...(calling.getStore() ?? [])], async () => await callback());
    } finally {
      this.#isCalling = false;
      this.abort(endedError());
      await this.#last;
    }
  }

  /** Fails the open transaction and all later ones. */
  abort(error: unknown): void {
    this.#abortedBy ??= error;
    this.#abortOpen(error);
  }

  async run<T>(
    callback: (scope: Scope) => T,
    options: TransactionOptions = {},
  ): Promise<Awaited<T>> {
    checkTransactionOptions(options);
    if (options.key !== undefined && options.key !== null)
      throw invalid("a transaction within withMigrationLock() can't have a key.");
    return this.runStatements(
      scope =>
        new Promise<Awaited<T>>((resolve, reject) => {
          if (this.#abortedBy !== null) throw this.#abortedBy;
          this.#abortOpen = reject;
          Promise.resolve(callback(scope)).then(resolve, reject);
        }),
    );
  }

  runStatements<T>(callback: (scope: Scope) => T): Promise<Awaited<T>> {
    const lock = this.#lock;
    const scope = new MigrationScope(lock, this.hasKeysOff);
    const ended = this.#last.then(async (): Promise<Awaited<T>> => {
      try {
        const result = await Promise.resolve(callback(scope)).finally(() => scope.end());
        await lock.commit();
        return result;
      } catch (error) {
        if (lock.isOpen) await lock.rollBack();
        throw error;
      }
    });
    this.#last = ended.catch(ignore);
    return ended;
  }
}

/** Null unless the scope is that of a transaction within withMigrationLock(). */
export function migrationOf(scope: Scope): { readonly hasKeysOff: boolean } | null {
  return scope instanceof MigrationScope ? scope : null;
}

/** One transaction's access to the lock. A late statement must not join the next transaction. */
class MigrationScope implements Scope {
  readonly #lock: Scope;
  readonly #keysOff: Query | null;
  #hasEnded = false;

  constructor(lock: Scope, hasKeysOff: boolean) {
    this.#lock = lock;
    this.#keysOff = hasKeysOff
      ? { ...queryOf('PRAGMA foreign_keys = OFF', [], 'none'), keys: 'off' }
      : null;
  }

  get hasKeysOff(): boolean {
    return this.#keysOff !== null;
  }

  get isOpen(): boolean {
    return !this.#hasEnded && this.#lock.isOpen;
  }

  async use<T>(run: (draft: SqlDraft) => T): Promise<T> {
    return this.#keysOff === null ? this.#held.use(run) : this.useAlone(run);
  }

  async useAlone<T>(run: (draft: SqlDraft) => T): Promise<T> {
    return this.#held.useAlone(draft => {
      if (this.#keysOff !== null) draft.execute(this.#keysOff);
      return run(draft);
    });
  }

  async commit(): Promise<void> {
    await this.#held.commit();
  }

  async rollBack(): Promise<void> {
    await this.#held.rollBack();
  }

  end(): void {
    this.#hasEnded = true;
  }

  /** A lock that has ended throws its own reason. */
  get #held(): Scope {
    if (this.#hasEnded && this.#lock.isOpen) throw endedError();
    return this.#lock;
  }
}

function nodesOf(source: SqlNode): readonly object[] {
  return 'pickNode' in source ? source.nodes : [source];
}

function endedError(): Error {
  return invalid(
    'the transaction has ended. Await each statement within its transaction, and each transaction within the callback of withMigrationLock().',
  );
}
