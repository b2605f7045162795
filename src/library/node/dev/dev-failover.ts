// Moves the calls of a devCluster() to another node when their node stops or is cut off from the leader.

import type { CallOptions } from '../../../core/base/call.ts';
import type { Clock, Timer } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import type { SessionId } from '../../../core/engine/raft/types.ts';
import type { SessionTarget } from '../calls/session-client.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import type { KontikiNode } from '../runtime/node.ts';

interface Nodes<M extends AnyStateMachine> {
  /** Returns the best node for a call, or throws a KontikiError if there is none. */
  pick(): KontikiNode<M>;
  isCutOff(node: KontikiNode<M>): boolean;
  /** Returns the error that keeps all nodes from answering, if one is known. */
  problem(): KontikiError | null;
}

const POLL_MS = 50;

export class Failover<M extends AnyStateMachine> implements SessionTarget {
  readonly #clock: Clock;
  readonly #nodes: Nodes<M>;

  constructor(clock: Clock, nodes: Nodes<M>) {
    this.#clock = clock;
    this.#nodes = nodes;
  }

  get problem(): KontikiError | null {
    return this.#nodes.problem();
  }

  openSession(sink: ProposalSink): void {
    this.#attempt(sink, (node, answer) => node.openSession(answer));
  }

  proposeInSession(id: SessionId, sequence: number, data: Uint8Array, sink: ProposalSink): void {
    this.#attempt(sink, (node, answer) => node.proposeInSession(id, sequence, data, answer));
  }

  closeSession(id: SessionId, sink: ProposalSink): void {
    this.#attempt(sink, (node, answer) => node.closeSession(id, answer));
  }

  /** Runs the query at most once. All attempts share one timeout. */
  read<T>(query: (machine: M) => T, options: CallOptions, defaultMs: number): Promise<T> {
    const deadline = this.#clock.now() + (options.timeoutMs ?? defaultMs);
    const node = this.#nodes.pick();
    return new Promise((resolve, reject) => {
      let state: 'waiting' | 'queried' | 'moved' = 'waiting';
      const move = (error: unknown) => {
        state = 'moved';
        const timeoutMs = Math.ceil(deadline - this.#clock.now());
        try {
          if (timeoutMs <= 0 || this.#nodes.pick().isClosing) return reject(error);
          resolve(this.read(query, { ...options, timeoutMs }, defaultMs));
        } catch (noNode) {
          reject(noNode);
        }
      };
      const queryUnlessMoved = (machine: M) => {
        if (state === 'moved') throw cutOffError();
        state = 'queried';
        return query(machine);
      };
      const reading = node.read(queryUnlessMoved, options);
      const watch = this.#whenCutOff(node, () => {
        if (state === 'waiting') move(cutOffError().withOutcome('not-applied'));
      });
      reading.finally(watch.cancel).then(resolve, error => {
        if (state === 'waiting' && hasLeft(error)) move(error);
        else reject(error);
      });
    });
  }

  /** Reports errors through the sink: sessions retry from a timer, where nobody would catch an exception. */
  #attempt(sink: ProposalSink, send: (node: SessionTarget, answer: ProposalSink) => void): void {
    let node: KontikiNode<M>;
    try {
      node = this.#nodes.pick();
    } catch (error) {
      return sink.failed(error as KontikiError);
    }
    // A node that was given up still answers later, but a sink takes only one answer.
    let isAnswered = false;
    const once = (report: () => void) => {
      if (isAnswered) return;
      isAnswered = true;
      watch.cancel();
      report();
    };
    const answer: ProposalSink = {
      applied: (result, index, term) => once(() => sink.applied(result, index, term)),
      failed: error => once(() => sink.failed(this.problem ?? asTransient(error))),
    };
    const watch = this.#whenCutOff(node, () => answer.failed(cutOffError()));
    send(node.commands, answer);
  }

  /** A node without a leader holds a call for its whole timeout, which would leave no time for another node. */
  #whenCutOff(node: KontikiNode<M>, run: () => void): Timer {
    const check = () => {
      if (this.#nodes.isCutOff(node)) run();
      else timer = this.#clock.after(POLL_MS, check);
    };
    let timer = this.#clock.after(POLL_MS, check);
    return { cancel: () => timer.cancel() };
  }
}

function hasLeft(error: unknown): boolean {
  return error instanceof KontikiError && (error.code === 'STOPPED' || error.code === 'REMOVED');
}

function cutOffError(): KontikiError {
  const text = 'the node that was handling the call was cut off from the leader.';
  return new KontikiError('LEADER_CHANGED', 'unknown', text);
}

function asTransient(error: KontikiError): KontikiError {
  if (!hasLeft(error)) return error;
  const text = 'the node that was handling the command stopped.';
  return new KontikiError('LEADER_CHANGED', error.outcome, text, { cause: error });
}
