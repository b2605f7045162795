// A transaction whose callback is running. Its steps use the draft in the order of their calls, and wait while the batch reports
// an obstacle, such as a commit in flight.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Draft } from '../interfaces/transaction-engine.ts';

/** The callback's access to its transaction. */
export interface TransactionScope<D extends Draft> {
  /** False once the transaction has finished or was aborted. */
  readonly isOpen: boolean;
  use<T>(run: (draft: D) => T): Promise<T>;
  /** As use(), but first commits the earlier transactions of the batch. No later transaction joins the batch. */
  useAlone<T>(run: (draft: D) => T): Promise<T>;
  /** Commits the writes so far, and continues as a new transaction without giving up the write lock. */
  commit(): Promise<void>;
  /** As commit(), but discards the writes. */
  rollBack(): Promise<void>;
}

export interface OpenHost<D extends Draft> {
  /** Returns null if a step may run now, and otherwise a promise to wait for. The call aborts a transaction that is overdue. */
  obstacle(): Promise<void> | null;
  begin(): D;
  isolate(): Promise<void>;
  commit(draft: D): Promise<void>;
}

const ignore = (): void => {};

export class OpenTransaction<D extends Draft> implements TransactionScope<D> {
  /** Null before the first step, and after commit(). */
  draft: D | null = null;
  readonly #host: OpenHost<D>;
  #isOpen = true;
  #abortedBy: unknown = null;
  #waitingSteps = 0;
  #lastStep: Promise<unknown> = Promise.resolve();

  constructor(host: OpenHost<D>) {
    this.#host = host;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  use<T>(run: (draft: D) => T): Promise<T> {
    if (this.#waitingSteps > 0 || (this.#isOpen && this.#host.obstacle() !== null))
      return this.#enqueue(() => this.#whenFree(run));
    try {
      return Promise.resolve(this.#run(run));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  useAlone<T>(run: (draft: D) => T): Promise<T> {
    return this.#enqueue(async () => {
      if (this.#isOpen) await this.#host.isolate();
      return this.#whenFree(run);
    });
  }

  commit(): Promise<void> {
    return this.#enqueue(() =>
      this.#whenFree(draft => {
        const committed = this.#host.commit(draft);
        this.draft = null;
        return committed;
      }),
    );
  }

  rollBack(): Promise<void> {
    return this.use(draft => {
      draft.rollBack();
      this.draft = null;
    });
  }

  /** @param abortedBy The error that later steps get, if the transaction was aborted before its callback returned. */
  end(abortedBy: unknown = null): void {
    this.#isOpen = false;
    this.#abortedBy = abortedBy;
  }

  #enqueue<T>(step: () => Promise<T>): Promise<T> {
    const ended = () => void (this.#waitingSteps -= 1);
    const result = this.#lastStep.then(step);
    this.#waitingSteps += 1;
    this.#lastStep = result.then(ignore, ignore).then(ended);
    return result;
  }

  async #whenFree<T>(run: (draft: D) => T): Promise<Awaited<T>> {
    while (this.#isOpen) {
      const obstacle = this.#host.obstacle();
      if (obstacle === null) break;
      await obstacle;
    }
    return await this.#run(run);
  }

  #run<T>(run: (draft: D) => T): T {
    if (!this.#isOpen) throw this.#abortedBy ?? endedError();
    this.draft ??= this.#host.begin();
    return run(this.draft);
  }
}

function endedError(): KontikiError {
  const text =
    'the transaction has ended. Await each statement before its callback returns, and use the database outside of it.';
  return new KontikiError('INVALID_OPTION', 'not-applied', text);
}
