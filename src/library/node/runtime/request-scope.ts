// The reads of one web request. A linearizable read brings the node up to date, and those that directly follow it may be local:
// the node's state only moves forward, and has each of the request's writes before that is acknowledged.
//
// An overloaded node refuses a request only before it has had a result or begun a write, so that no work is left half done.

import type { Clock } from '../../../core/base/clock.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import { type Reader, type ReadOwner, TASK_MS_MAX } from '../transactions/result-queue.ts';
import { currentTask, type Task } from '../transactions/tasks.ts';
import { type Writer, writerOf } from '../transactions/writer.ts';
import type { KontikiNode } from './node.ts';

/**
 * A timer or a WebSocket inherits the scope of its request, and must not keep it. The time counts from the first result,
 * which may be late on a busy node.
 */
const AGE_MS_MAX = 1000;

interface Admission {
  /** Whether the queue of results has accepted a call of the request. */
  isAccepted: boolean;
  /** Infinity once the request has had a result or begun a write. */
  timeoutMs: number;
}

interface ScopeOptions<M extends AnyStateMachine> {
  readonly timeoutMs?: number | undefined;
  /** The enclosing scope. Without a timeout of its own, the new scope continues that request. */
  readonly outer?: RequestScope<M> | undefined;
  /** No read is local. */
  readonly isLinearizable?: boolean;
}

export class RequestScope<M extends AnyStateMachine> {
  readonly node: KontikiNode<M>;
  readonly outermost: object;
  readonly #isLinearizable: boolean;
  readonly #writer: Writer;
  readonly #clock: Clock;
  readonly #epoch: number;
  readonly #admission: Admission;
  readonly #owner: ReadOwner = {
    group: new Set(),
    barriers: new Set(),
    writes: () => this.#writes,
    hasResult: () => this.#endsAt !== Infinity,
    timeoutMs: () => this.#admission.timeoutMs,
  };
  #writes = 0;
  #endsAt = Infinity;
  /** The task that has delivered the last result. */
  #task: Task | null = null;
  #resultAt = 0;

  constructor(
    node: KontikiNode<M>,
    { timeoutMs, outer, isLinearizable = false }: ScopeOptions<M> = {},
  ) {
    this.#admission =
      timeoutMs === undefined && outer !== undefined
        ? outer.#admission
        : { isAccepted: false, timeoutMs: timeoutMs ?? Infinity };
    this.node = node;
    this.outermost = outer?.outermost ?? this;
    this.#isLinearizable = isLinearizable;
    this.#writer = writerOf(node)!;
    this.#clock = node.inspector.clock;
    this.#epoch = this.#writer.scopeEpoch;
    this.#writer.results.requestBegins();
  }

  async read<T>(query: (machine: M) => T, reader: Reader<M> = this.node): Promise<T> {
    const { results } = this.#writer;
    this.#admit();
    if (!this.#isValid)
      return this.#follow(results.read(reader, query, { ...this.#owner, group: undefined }));
    // A queue or a loader makes the reads of newer requests in this scope.
    if (!this.#isLinearizable && this.#followsResult && results.coversAllRequests)
      return this.node.localRead(query);
    return this.#follow(results.read(reader, query, this.#owner));
  }

  async write<T>(run: () => Promise<T>): Promise<T> {
    const { results } = this.#writer;
    results.checkDelay(this.#admission.timeoutMs);
    this.#admit();
    this.#admission.timeoutMs = Infinity;
    this.#writes += 1;
    // The write could otherwise be applied before the barrier of an earlier read has passed.
    const { barriers } = this.#owner;
    const inOrder = barriers.size === 0 ? run : () => Promise.all(barriers).then(run);
    return this.#follow(results.write(inOrder));
  }

  #admit(): void {
    if (!this.#admission.isAccepted) this.#writer.results.checkGrowth();
    this.#admission.isAccepted = true;
  }

  /** Lets local reads follow the result of a barrier or a commit. */
  async #follow<T>(call: Promise<T>): Promise<T> {
    const result = await call;
    this.#task = currentTask();
    this.#resultAt = this.#clock.now();
    this.#endsAt = Math.min(this.#endsAt, this.#resultAt + AGE_MS_MAX);
    this.#admission.timeoutMs = Infinity;
    return result;
  }

  /** In any other task, the request may have learned of a newer write, as through a lock of another system. */
  get #followsResult(): boolean {
    const task = this.#task;
    return (
      task !== null && task === currentTask() && this.#clock.now() - this.#resultAt <= TASK_MS_MAX
    );
  }

  get #isValid(): boolean {
    if (this.node.isClosing) return false;
    return this.#clock.now() < this.#endsAt && this.#writer.scopeEpoch === this.#epoch;
  }
}
