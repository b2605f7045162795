// Synchronous queries to the replica's thread. They have a port of their own, and the calling thread blocks until the
// answer has come or the query has timed out.

import type { Clock } from '../../../core/base/clock.ts';
import type { ReplicaThread, SyncQueries } from './calls.ts';
import type { SharedStatus } from './shared-status.ts';

/** The timeout of a query. The worker answers between two turns of its event loop. */
const ANSWER_MS = 500;

export type Question = readonly [number: number, name: keyof SyncQueries, args: readonly unknown[]];
export type Answer = readonly [number: number, value: unknown];

export interface QueryPort {
  post(question: Question): void;
  /** The oldest answer that has arrived; undefined if there is none. */
  receive(): Answer | undefined;
}

/** The sending side, in the service's thread. */
export function querySender(
  status: Pick<SharedStatus, 'answers' | 'awaitAnswer'>,
  clock: Pick<Clock, 'now'>,
  port: QueryPort,
): ReplicaThread['querySync'] {
  let lastNumber = 0;
  return (name, ...args) => {
    const number = ++lastNumber;
    const until = clock.now() + ANSWER_MS;
    port.post([number, name, args]);
    for (let leftMs = ANSWER_MS; leftMs > 0; leftMs = until - clock.now()) {
      const { answers } = status;
      const next = port.receive();
      if (next === undefined) {
        status.awaitAnswer(answers, leftMs);
        continue;
      }
      // The port may still hold answers to earlier queries that timed out.
      const [answered, answer] = next;
      if (answered === number) return answer as never;
    }
    return undefined;
  };
}

/** Answers a synchronous query from the other thread. `queries` is undefined until the replica exists. */
export function answerTo([number, name, args]: Question, queries: SyncQueries | undefined): Answer {
  const query = queries?.[name] as ((...args: unknown[]) => unknown) | undefined;
  return [number, query?.(...args)];
}
