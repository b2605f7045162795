// Feeds every step, write and message of a run to the executable specification (check/raft-spec/model.ts). The first
// step that it forbids violates the property `spec`.

import type { RaftConfig } from '../../../core/engine/raft/config.ts';
import type { Input } from '../../../core/engine/raft/io.ts';
import type { Message } from '../../../core/engine/raft/messages.ts';
import type { RaftReport } from '../../../core/engine/raft/report.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { Entry, LogIndex, NodeId, PersistentState } from '../../../core/engine/raft/types.ts';
import type { LogBatch } from '../../../core/engine/storage/log-store.ts';
import { RaftModel } from '../../check/raft-spec/model.ts';
import type { Judge } from './judge.ts';
import type { WatchableCore } from './watched.ts';

const NONE: readonly Entry[] = [];

export class SpecChecker {
  /** Steps that the specification has judged. */
  steps = 0;
  readonly #model: RaftModel;

  constructor(judge: Judge) {
    this.#model = new RaftModel(({ server, message }) => judge.fail('spec', server, message));
  }

  /** A core begins with what its storage recovered. */
  begins(
    { id, preVote, leaseReads }: RaftConfig,
    state: PersistentState,
    commitIndex: LogIndex,
  ): void {
    this.#model.restart(id, state, commitIndex, { asks: preVote, waits: leaseReads });
  }

  step({ node, was, now, halt }: TraceEvent, input: Input, core: WatchableCore): void {
    this.steps += 1;
    const model = this.#model;
    if (input.kind === 'receive') {
      const { message } = input;
      if (halt !== null) return model.halt(node, message);
      // A follower's new entries are taken from the message.
      const isAppend = message.kind === 'append';
      const grown = !isAppend && now.last.index > was.last.index;
      const appended = grown ? between(was.last.index, now.last.index, core) : NONE;
      model.receive(node, message, now, appended);
    } else if (input.kind === 'snapshotWritten' && input.done && input.ok) {
      model.installSnapshot(node, input.meta, now);
    } else {
      const grown = now.last.index > was.last.index;
      const appended = grown ? between(was.last.index, now.last.index, core) : NONE;
      if (input.kind === 'found') model.found(node, now, appended);
      else model.step(node, now, appended);
    }
  }

  /**
   * Compares a node's configuration and a leader's match indexes with the specification. Called for a sample of the
   * steps.
   */
  checkSample({ id, config, progress }: RaftReport): void {
    this.#model.configuration(id, config);
    for (const peer of progress) this.#model.matchIndex(id, peer.id, peer.matchIndex);
  }

  /** Records that the node lost its durable entries after `last`, or all of them if `last` is null. */
  lost(node: NodeId, last: LogIndex | null): void {
    this.#model.lose(node, last);
  }

  handedOver(node: NodeId, batch: LogBatch): void {
    this.#model.write(node, batch);
  }

  durable(node: NodeId): void {
    this.#model.written(node);
  }

  sent(message: Message): void {
    this.#model.send(message);
  }

  applies(node: NodeId, entries: readonly Entry[]): void {
    if (entries.length > 0) this.#model.apply(node, entries[0]!.index, entries);
  }
}

function between(after: LogIndex, last: LogIndex, core: WatchableCore): Entry[] {
  const entries: Entry[] = [];
  for (let index = after + 1; index <= last; index++) {
    const entry = core.entryAt(index);
    if (entry !== undefined) entries.push(entry);
  }
  return entries;
}
