// The migrators, which stand in for the node's writer within withMigrationLock().

import { AsyncLocalStorage } from 'node:async_hooks';
import { invalid } from '../../../core/base/check-options.ts';
import {
  checkTransactionOptions,
  type TransactionOptions,
} from '../../node/transactions/request.ts';
import { type Writer, writerOf } from '../../node/transactions/writer.ts';
import { type Query, queryOf } from '../engine/query.ts';
import type { SchemaRefusal, SqlDraft } from '../machine/drafts.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { nodeOf, type Scope, type SqlNode, warnOn } from './sql-client.ts';

/** The migrators in whose callbacks the running code is, the innermost first. */
const calling = new AsyncLocalStorage<readonly Migrator[] | undefined>();
const ignore = (): void => {};

export function migratorOf(source: SqlNode): Migrator | null {
  return calling.getStore()?.find(migrator => migrator.serves(source)) ?? null;
}

export function outsideMigration<T>(callback: () => T): T {
  return calling.getStore() === undefined ? callback() : calling.run(undefined, callback);
}

/** The callback of one withMigrationLock(). All clients that it uses send their writes here. */
export abstract class Migrator {
  /** Applies to the transactions that any client of the callback begins from now on. */
  hasKeysOff = false;
  readonly #source: SqlNode;
  #isCalling = true;

  constructor(source: SqlNode) {
    this.#source = source;
  }

  /**
   * Whether the running code is this migrator's. That stays true after the loss of the lock, so that later writes fail and do
   * not run unlocked.
   */
  serves(source: SqlNode): boolean {
    return this.#isCalling && nodesOf(source).some(node => nodesOf(this.#source).includes(node));
  }

  async call<T>(callback: () => T | PromiseLike<T>): Promise<T> {
    try {
      // The query of an ORM may start only in its then(), so that call needs the context too.
      return await calling.run([this, ...(calling.getStore() ?? [])], async () => await callback());
    } finally {
      this.#isCalling = false;
    }
  }

  async run<T>(
    callback: (scope: Scope) => T,
    options: TransactionOptions = {},
  ): Promise<Awaited<T>> {
    checkTransactionOptions(options);
    if (options.key !== undefined && options.key !== null)
      throw invalid("a transaction within withMigrationLock() can't have a key.");
    return this.runCallback(callback, options);
  }

  abstract runStatements<T>(callback: (scope: Scope) => Promise<T>): Promise<T>;

  protected abstract runCallback<T>(
    callback: (scope: Scope) => T,
    options: TransactionOptions,
  ): Promise<Awaited<T>>;
}

/** Runs one transaction at a time, and keeps the write lock between them. */
export class LockedMigrator extends Migrator {
  readonly #lock: Scope;
  #last: Promise<unknown> = Promise.resolve();
  #abortedBy: unknown = null;
  #abortOpen: (error: unknown) => void = ignore;

  constructor(source: SqlNode, lock: Scope) {
    super(source);
    this.#lock = lock;
  }

  /** After the callback, its open transactions are rolled back, and its waiting statements still run. */
  override async call<T>(callback: () => T | PromiseLike<T>): Promise<T> {
    try {
      return await super.call(callback);
    } finally {
      this.abort(endedError());
      await this.#last;
    }
  }

  /** Fails the open transaction and all later ones. */
  abort(error: unknown): void {
    this.#abortedBy ??= error;
    this.#abortOpen(error);
  }

  protected runCallback<T>(callback: (scope: Scope) => T): Promise<Awaited<T>> {
    return this.runStatements(
      scope =>
        new Promise<Awaited<T>>((resolve, reject) => {
          if (this.#abortedBy !== null) throw this.#abortedBy;
          this.#abortOpen = reject;
          Promise.resolve(callback(scope)).then(resolve, reject);
        }),
    );
  }

  runStatements<T>(callback: (scope: Scope) => Promise<T>): Promise<T> {
    const lock = this.#lock;
    const scope = new MigrationScope(lock, this.hasKeysOff);
    const ended = this.#last.then(async (): Promise<T> => {
      try {
        const result = await callback(scope).finally(() => scope.end());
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

/**
 * For a release that has already migrated. Each transaction takes the write lock as usual, and must keep the schema. The
 * clients still share their `foreign_keys`, so that a callback that has worked with the lock also works at a restart.
 */
export class UnlockedMigrator extends Migrator {
  readonly #source: SqlNode;
  readonly #release: string;

  constructor(source: SqlNode, release: string) {
    super(source);
    this.#source = source;
    this.#release = release;
  }

  protected runCallback<T>(
    callback: (scope: Scope) => T,
    options: TransactionOptions,
  ): Promise<Awaited<T>> {
    // With the lock, the transaction would have had a minute.
    return this.#writer.run(this.#keepingSchema(callback), { ...options, extendHold: true });
  }

  runStatements<T>(callback: (scope: Scope) => Promise<T>): Promise<T> {
    return this.#writer.runStatements(this.#keepingSchema(callback));
  }

  get #writer(): Writer<SqlDraft> {
    return writerOf<SqlDraft>(nodeOf(this.#source))!;
  }

  #keepingSchema<T>(callback: (scope: Scope) => T): (scope: Scope) => T {
    const { hasKeysOff } = this;
    return scope => callback(new MigrationScope(scope, hasKeysOff, this.#refuse));
  }

  /** Also logs the error, because a framework may catch it and start with the old schema. */
  readonly #refuse = (sql: string): Error => {
    const error = schemaChangeError(sql, this.#release);
    warnOn(this.#source, error.message);
    return error;
  };
}

/** Returns the migration's setting of foreign keys, or null if the scope is not within withMigrationLock(). */
export function migrationOf(scope: Scope): { readonly hasKeysOff: boolean } | null {
  return scope instanceof MigrationScope ? scope : null;
}

/** One transaction's access to the lock. It ends with the transaction, so that a late statement can't join the next one. */
class MigrationScope implements Scope {
  readonly #lock: Scope;
  readonly #keysOff: Query | null;
  readonly #refuseSchema: SchemaRefusal | null;
  #hasEnded = false;

  constructor(lock: Scope, hasKeysOff: boolean, refuseSchema: SchemaRefusal | null = null) {
    this.#refuseSchema = refuseSchema;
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
    return this.#keysOff === null ? this.#held.use(this.#prepared(run)) : this.useAlone(run);
  }

  async useAlone<T>(run: (draft: SqlDraft) => T): Promise<T> {
    return this.#held.useAlone(this.#prepared(run));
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

  /** The draft is a new one after each commit(), so each step sets it up. */
  #prepared<T>(run: (draft: SqlDraft) => T): (draft: SqlDraft) => T {
    return draft => {
      if (this.#refuseSchema !== null) draft.keepSchema(this.#refuseSchema);
      if (this.#keysOff !== null) draft.execute(this.#keysOff);
      return run(draft);
    };
  }

  /** If the lock itself has ended, it throws the reason for that, which is more useful. */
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

function schemaChangeError(sql: string, release: string): Error {
  return invalid(
    `${excerptOf(sql)} would change the schema, so its transaction has changed nothing. The release ${JSON.stringify(release)} has already migrated this database, and therefore runs without the migration lock. If the application's schema has changed, change the name of its release. An application that rebuilds tables at every start needs a new name each time. If another release has migrated meanwhile, start this process again.`,
  );
}
