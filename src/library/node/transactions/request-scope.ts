// The reads of one web request. A linearizable read brings the node up to date, and those that directly follow it are local:
// the node's state only moves forward, and has each of the request's writes before that is acknowledged.

import type { Clock } from '../../../core/base/clock.ts';
import type { AnyStateMachine } from '../machine/state-machine.ts';
import type { KontikiNode } from '../node.ts';
import type { QueryGroup, Reader } from './result-queue.ts';
import { currentTask, type Task } from './tasks.ts';
import { type Writer, writerOf } from './writer.ts';

/** A timer or a WebSocket inherits the scope of its request, and must not keep it. */
const AGE_MS_MAX = 1000;
/** Local reads resolve at once, so a loop over them would keep the node from its timers and messages. */
const TASK_MS_MAX = 20;

export class RequestScope<M extends AnyStateMachine> {
  readonly node: KontikiNode<M>;
  readonly #writer: Writer;
  readonly #clock: Clock;
  readonly #endsAt: number;
  readonly #epoch: number;
  readonly #parallel: QueryGroup = new Set();
  /** The task that has delivered the last result. */
  #task: Task | null = null;
  #resultAt = 0;

  constructor(node: KontikiNode<M>) {
    this.node = node;
    this.#writer = writerOf(node)!;
    this.#clock = node.inspector.clock;
    this.#endsAt = this.#clock.now() + AGE_MS_MAX;
    this.#epoch = this.#writer.scopeEpoch;
    this.#writer.results.requestBegins();
  }

  async read<T>(query: (machine: M) => T, reader: Reader<M> = this.node): Promise<T> {
    const { results } = this.#writer;
    if (!this.#isValid) return results.read(reader, query);
    // A queue or a loader makes the reads of newer requests in this scope.
    if (this.#followsResult && results.coversAllRequests) return this.node.localRead(query);
    return this.follow(results.read(reader, query, this.#parallel));
  }

  /** Lets local reads follow the result of a barrier or a commit. */
  async follow<T>(call: Promise<T>): Promise<T> {
    const result = await call;
    this.#task = currentTask();
    this.#resultAt = this.#clock.now();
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
