// Counts the clients of a node that refuse writes, because their shared transaction has failed and has had no ROLLBACK.

import type { LocalProblem } from '../../../core/base/member-status.ts';
import { localProblem } from '../../../shared/health/problems.ts';

interface Connection {
  readonly hasFailed: boolean;
}

export class FailedTransactions {
  /** The references are weak, because a program may drop a client without closing it. */
  #connections: WeakRef<Connection>[] = [];

  add(connection: Connection): void {
    this.#prune(connection);
    this.#connections.push(new WeakRef(connection));
  }

  get problems(): LocalProblem[] {
    this.#prune();
    const { length } = this.#connections;
    return localProblem('ROLLBACK_MISSING', length > 0 && `Affected clients: ${length}.`);
  }

  #prune(also?: Connection): void {
    this.#connections = this.#connections.filter(
      one => one.deref()?.hasFailed && one.deref() !== also,
    );
  }
}
