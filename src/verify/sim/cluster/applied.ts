// Compares the state machines of all nodes: the state after each index, the commands of sessions, and the commands that
// a client was told would never be applied.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Entry, LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { Judge } from '../oracles/judge.ts';

export function isNotApplied(error: unknown): error is KontikiError {
  return error instanceof KontikiError && error.outcome === 'not-applied';
}

export class AppliedTable {
  readonly #judge: Judge;
  /** The hash of the state after an index, from the first node to reach it. */
  readonly #states = new Map<LogIndex, { readonly hash: number; readonly node: NodeId }>();
  /** The index at which a session's command was applied, by session and sequence. */
  readonly #sessions = new Map<number, LogIndex>();
  readonly #operations = new Map<number, LogIndex>();
  readonly #refused = new Map<number, string>();
  /** The highest index acknowledged to any client. */
  acknowledged: LogIndex = 0;

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  /** all nodes have the same state after an index. */
  state(node: NodeId, index: LogIndex, hash: number): void {
    const known = this.#states.get(index);
    if (known === undefined) this.#states.set(index, { hash, node });
    this.#judge.check('A-13', node, known === undefined || known.hash === hash, () => {
      return `after entry ${index} the states of node ${known!.node} and node ${node} differ`;
    });
  }

  /** `operation` is the client's number of the command, 0 when it has none. */
  command(
    node: NodeId,
    entry: Pick<Entry, 'session' | 'sequence' | 'index'>,
    operation: number,
  ): void {
    const { session, sequence, index } = entry;
    if (session !== 0) {
      const key = session * 2 ** 20 + sequence;
      const known = this.#sessions.get(key);
      this.#judge.check('A-23', node, known === undefined || known === index, () => {
        const name = `command ${sequence} of session ${session}`;
        return `${name} is applied at entry ${known} and again at ${index}`;
      });
      this.#sessions.set(key, index);
    }
    if (operation === 0) return;
    this.#operations.set(operation, index);
    const refusal = this.#refused.get(operation);
    this.#judge.check('A-25', node, refusal === undefined, () => {
      return `operation ${operation} is applied at entry ${index}, after its client got the refusal: ${refusal}`;
    });
  }

  /** The entry that carried out a client's operation, if any did so far. */
  indexOf(operation: number): LogIndex | undefined {
    return this.#operations.get(operation);
  }

  /** Records the refusal if the operation's only call fails with `not-applied`. Returns the call. */
  observe<T>(operation: number, call: Promise<T>): Promise<T> {
    call.catch(error => this.failed(operation, error));
    return call;
  }

  failed(operation: number, error: unknown): void {
    if (isNotApplied(error)) this.refused(operation, error.message);
  }

  /** Another call may apply an operation that was refused so far. */
  retried(operation: number): void {
    this.#refused.delete(operation);
  }

  /** A client was told for certain that this attempt is not and will not be applied. */
  refused(operation: number, reason: string): void {
    this.#refused.set(operation, reason);
    const index = this.#operations.get(operation);
    this.#judge.check('A-25', 0, index === undefined, () => {
      return `operation ${operation} is in entry ${index}, but its client got the refusal: ${reason}`;
    });
  }
}
