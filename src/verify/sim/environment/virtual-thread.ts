// Opens a node as with `thread`, but with both sides on one event loop. Their messages are copied and delayed, so the
// node works in virtual time and on a memory network.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import type { AnyStateMachine } from '../../../library/node/interfaces/state-machine.ts';
import type { OpenOptions, Surroundings } from '../../../library/node/open/open-node.ts';
import type { KontikiNode } from '../../../library/node/runtime/node.ts';
import type {
  NodeCalls,
  ReplicaCalls,
  ReplicaThread,
  SyncQueries,
} from '../../../library/node/thread/calls.ts';
import { openWithThread } from '../../../library/node/thread/open-with-thread.ts';
import {
  type Answer,
  answerTo,
  type Question,
  querySender,
} from '../../../library/node/thread/queries.ts';
import { ReplicaOpener } from '../../../library/node/thread/replica-opener.ts';
import { RpcChannel } from '../../../library/node/thread/rpc.ts';
import { SharedStatus } from '../../../library/node/thread/shared-status.ts';

declare function structuredClone<T>(value: T): T;

/** The means by which a test blocks either side. */
export interface ThreadControls {
  /** The worker's clock. Default: the service's. */
  readonly clock?: Clock;
  toWorker?(deliver: () => void): void;
  toService?(deliver: () => void): void;
  /** While this is false, queries time out. Their answers arrive late, before that of the next query. */
  answersQueries?(): boolean;
  publishesStatus?(): boolean;
}

export function openInVirtualThread<M extends AnyStateMachine>(
  options: OpenOptions<M>,
  surroundings: Surroundings,
  controls: ThreadControls = {},
): Promise<KontikiNode<M>> {
  const { clock = surroundings.clock, answersQueries, publishesStatus } = controls;
  const soon = (deliver: () => void) => clock.endOfTurn(deliver);
  const { toWorker = soon, toService = soon } = controls;
  let hasEnded = false;
  const channel = <Calls>(own: Clock, post: typeof soon, receive: (copy: unknown[]) => void) =>
    new RpcChannel<Calls>(
      messages => {
        const copy = structuredClone([...messages]);
        post(() => hasEnded || receive(copy));
      },
      run => own.endOfTurn(run),
    );
  const service: RpcChannel<ReplicaCalls> = channel(surroundings.clock, toWorker, copy =>
    worker.receive(copy),
  );
  const worker: RpcChannel<NodeCalls> = channel(clock, toService, copy => service.receive(copy));
  const status = new SharedStatus({ now: () => clock.now(), wall: () => wallOf(clock) });
  const publish = status.publish.bind(status);
  status.publish = next => void (publishesStatus?.() === false || publish(next));
  const { storage, transport } = options;
  return openWithThread(options, surroundings, (settings): ReplicaThread => {
    const opener = new ReplicaOpener({
      rpc: worker,
      status,
      settings: structuredClone(settings),
      surroundings: { ...surroundings, clock },
      kinds: () => ({ storage, transport }),
    });
    return {
      rpc: service,
      status,
      failed: new Promise(() => {}),
      querySync: virtualQueries(
        () => opener.server?.queries,
        () => !hasEnded && answersQueries?.() !== false,
      ),
      async end() {
        hasEnded = true;
      },
    };
  });
}

/** The worker answers one question in each wait of the service. A wait takes no time on the node's clock. */
function virtualQueries(
  queries: () => SyncQueries | undefined,
  isAnswering: () => boolean,
): ReplicaThread['querySync'] {
  const questions: Question[] = [];
  const answers: Answer[] = [];
  let waitedMs = 0;
  const awaitAnswer = (_before: number, timeoutMs: number) => {
    if (questions.length === 0 || !isAnswering()) waitedMs += timeoutMs;
    else answers.push(structuredClone(answerTo(questions.shift()!, queries())));
  };
  return querySender(
    { answers: 0, awaitAnswer },
    { now: () => waitedMs },
    { post: question => void questions.push(question), receive: () => answers.shift() },
  );
}
