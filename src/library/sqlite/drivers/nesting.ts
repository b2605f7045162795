// Savepoints are a stack, but a program may start nested transactions at the same time. So each transaction runs one nested
// transaction at a time, and its other calls wait for that one, whose rollback would undo them too.

import { AsyncLocalStorage } from 'node:async_hooks';
import { invalid } from '../../../core/base/check-options.ts';
import { UnawaitedCalls } from './unawaited.ts';

/** The nested transaction whose callback has made the current call. */
const calling = new AsyncLocalStorage<Level>();

/** A transaction, or a nested one. */
export class Level {
  readonly depth: number;
  readonly calls: UnawaitedCalls = new UnawaitedCalls();
  readonly #parent: Level | null;
  #hasFailed = false;
  #isOpen = true;
  /** Resolves when the running nested transaction has ended. */
  #nested: Promise<void> | null = null;

  constructor(parent: Level | null = null) {
    this.#parent = parent;
    this.depth = parent === null ? 0 : parent.depth + 1;
  }

  /**
   * Runs a call once no nested transaction runs. If a nested callback makes the call on an outer transaction, it runs at once,
   * as part of the nested one.
   */
  inTurn<T>(run: (level: Level) => Promise<T>): Promise<T> {
    if (this.#isRolledBack()) return Promise.reject(rolledBackError());
    if (this.#nested === null) return run(this);
    const caller = this.#innermost(calling.getStore());
    return caller.#nested === null ? run(caller) : caller.#nested.then(() => this.inTurn(run));
  }

  /** Lets the error of a call that is not awaited fail the transaction to which the call belongs. */
  watch<T>(call: Promise<T>): Promise<T> {
    const level = this.#nested === null ? this : this.#innermost(calling.getStore());
    return this.#isRolledBack() ? call : level.calls.watch(call);
  }

  /** Refuses further calls, and resolves when no nested transaction runs any more. */
  async fail(): Promise<void> {
    this.#hasFailed = true;
    await this.#nested;
  }

  nest<T>(run: (level: Level) => Promise<T>): Promise<T> {
    return this.inTurn(async parent => {
      const level = new Level(parent);
      const { promise, resolve: ended } = Promise.withResolvers<void>();
      parent.#nested = promise;
      try {
        return await calling.run(level, run, level);
      } finally {
        level.#isOpen = false;
        parent.#nested = null;
        ended();
      }
    });
  }

  /**
   * Whether the caller's nested transaction has failed. A branch of Promise.all() goes on after another branch has failed, and
   * would otherwise write to the outer transaction.
   */
  #isRolledBack(): boolean {
    let hasCallerFailed = false;
    for (let level = calling.getStore() ?? null; level !== null; level = level.#parent) {
      if (level === this && hasCallerFailed) return true;
      hasCallerFailed ||= level.#hasFailed;
    }
    for (let level: Level | null = this; level !== null; level = level.#parent)
      if (level.#hasFailed) return true;
    return false;
  }

  /** Returns the innermost open level from `caller` upwards, or this level if `caller` is not within it. */
  #innermost(caller: Level | undefined): Level {
    let open: Level | null = null;
    for (let level = caller ?? null; level !== null; level = level.#parent) {
      if (level === this) return open ?? this;
      if (level.#isOpen) open ??= level;
    }
    return this;
  }
}

function rolledBackError(): Error {
  return invalid('the statement has not run, because its nested transaction was rolled back.');
}
