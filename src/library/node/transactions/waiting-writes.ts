// The writes of a node that wait for the lock. A transaction that times out has often awaited one of them. So its error names
// them, and those that may be its own fail with it, because they would commit without it.

import { KontikiError } from '../../../core/base/errors.ts';

const NAMED_MAX = 3;
/** describe() looks at no more writes than this, so that it stays quick under overload. */
const EXAMINED_MAX = 100;

export interface Write {
  /** Called only for a message. */
  nameOf(): string;
  /** Identifies the request that makes the write, if that is known. */
  readonly request?: object | undefined;
  readonly isRemote?: boolean;
  /** Set for a transaction whose code may write beside it unnoticed. */
  readonly mayWriteBeside?: boolean;
}

export class WaitingWrites {
  /** For each write, the number of writes that had been called before it. */
  readonly #writes = new Map<Write, number>();
  readonly #failures = new WeakMap<Write, KontikiError>();
  #called = 0;
  #open: { readonly write: Write; readonly called: number } | null = null;

  /** Lists the write until it settles, or calls `endWait` as it gets the lock. That call throws if the write must not run. */
  track<T>(write: Write, run: (endWait: () => void) => Promise<T>): Promise<T> {
    const forget = () => void this.#writes.delete(write);
    this.#writes.set(write, this.#called++);
    const result = run(() => {
      forget();
      const failure = this.#failures.get(write);
      if (failure !== undefined) throw failure;
      this.#open = { write, called: this.#called };
    });
    result.then(forget, forget);
    return result;
  }

  /** Fails the writes that were called during the open transaction, except those of other requests and processes. */
  failBeside(cause: KontikiError): void {
    if (!this.#open?.write.mayWriteBeside) return;
    const { write: own, called } = this.#open;
    for (const [write, position] of this.#writes) {
      const isOfOther =
        own.isRemote !== write.isRemote ||
        (own.request && write.request && own.request !== write.request);
      if (position >= called && !isOfOther) this.#failures.set(write, besideError(cause));
    }
  }

  transactionEnded(abortedBy?: KontikiError): void {
    // A signal ends the transaction of a client that has disconnected, and that client's other writes too.
    if (abortedBy !== undefined && abortedBy.code !== 'ABORTED') this.failBeside(abortedBy);
    this.#open = null;
  }

  /** Returns sentences to append to a transaction's error, with a leading space. Returns '' if no write waits. */
  describe(): string {
    if (this.#writes.size === 0) return '';
    const names = new Set(
      this.#writes
        .keys()
        .take(EXAMINED_MAX)
        .map(write => write.nameOf()),
    );
    const list = [...names].slice(0, NAMED_MAX).join(', ');
    const more = names.size > NAMED_MAX ? ' and others' : '';
    return ` Waiting on the same node: ${list}${more}. If the transaction awaits such a write, make that write through the transaction.`;
  }
}

export function besideError(cause: KontikiError): KontikiError {
  const text =
    'this write has not run, because it waited for a transaction that was aborted, and may belong to it. Within a transaction, write through the transaction. Otherwise try again.';
  return new KontikiError('TIMEOUT', 'not-applied', text, { cause });
}
