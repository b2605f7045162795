// Checks that acknowledgements are true and stay true. A core that breaks this stops a server long before Figure 3
// is broken, and the server that stops is not always the one with the mistake.

import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { RaftReport } from '../../src/core/engine/raft/report.ts';
import type { LogIndex, NodeId, Term } from '../../src/core/engine/raft/types.ts';
import type { Broken } from './frame.ts';
import type { Server } from './server.ts';

interface Acknowledged {
  readonly to: NodeId;
  readonly term: Term;
  readonly index: LogIndex;
}

export class Acknowledgements {
  /** The highest index that was acknowledged, by server and term. */
  readonly #highest = new Map<string, LogIndex>();
  /** The last entry that each server must still hold. */
  readonly #owed = new Map<NodeId, Acknowledged>();
  readonly #tell: (broken: Broken) => void;
  #isBroken = false;

  constructor(tell: (broken: Broken) => void) {
    this.#tell = tell;
  }

  sent(message: Message, servers: readonly Server[]): void {
    if (message.kind === 'snapshotReply') this.#raise(message, message.lastIndex);
    if (message.kind !== 'appendAccepted' || !this.#raise(message, message.match)) return;
    const { from, to, term, match: index } = message;
    const own = servers[from - 1]!.raft!;
    if (own.report().currentTerm !== term) return;
    this.#owed.set(from, { to, term, index });
    const leader = servers[to - 1]?.raft;
    if (leader?.report().currentTerm !== term || !leader.isLeader) return;
    if ([own, leader].some(raft => raft.report().compacted.index > index)) return;
    if (own.termAt(index) !== undefined && own.termAt(index) === leader.termAt(index)) return;
    this.#broke(from, `acknowledges entry ${index} to S${to}, although their logs differ there`);
  }

  /** No rule of Raft keeps the entries of a lost disk. */
  wiped(id: NodeId): void {
    this.#owed.delete(id);
  }

  /** Checks the server that a step has touched. */
  check({ id, raft, disk }: Server): void {
    const report = raft?.report();
    if (report?.role === 'leader') this.#checkCounted(id, report);
    const owed = this.#owed.get(id);
    if (owed === undefined) return;
    const last = report?.last.index ?? disk.entries.at(-1)?.index ?? disk.snapshot.last.index;
    if (report !== undefined && report.currentTerm > owed.term && report.leader !== 0) {
      // A later leader may replace the entry.
      this.#owed.delete(id);
    } else if (last < owed.index) {
      this.#broke(id, `loses entry ${owed.index}, which it has acknowledged to S${owed.to}`);
    }
  }

  /** Returns whether the message acknowledges more than the earlier ones of its term. */
  #raise({ from, term }: Message, index: LogIndex): boolean {
    const isNew = index > (this.#highest.get(`${from}/${term}`) ?? 0);
    if (isNew) this.#highest.set(`${from}/${term}`, index);
    return isNew;
  }

  #checkCounted(leader: NodeId, { progress, currentTerm }: RaftReport): void {
    for (const { id, matchIndex } of progress) {
      if (id === leader || matchIndex <= (this.#highest.get(`${id}/${currentTerm}`) ?? 0)) continue;
      this.#broke(leader, `counts entry ${matchIndex} for S${id}, which has not acknowledged it`);
    }
  }

  /** Only the first one is reported, because the later ones follow from it. */
  #broke(id: NodeId, what: string): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    this.#tell({ property: 'True Acknowledgements', server: `S${id}`, message: `S${id} ${what}` });
  }
}
