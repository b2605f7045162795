// The part of a node that only `kontiki run` uses: the queue of its election, the hint that a peer's process has ended,
// and a place for the application in the node's reports.

import type { LocalProblem } from '../../../core/base/member-status.ts';
import type { AbsentPeers } from '../../../core/engine/driver/driver-types.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Propose } from '../../../shared/coordination/host.ts';
import { ELECTION_PREFIX, requestInfo } from '../../../shared/coordination/locks/lock-list.ts';
import type { LockTable, QueuedRequest } from '../../../shared/coordination/locks/lock-table.ts';
import type { ApplicationReporter } from '../observed/application-reporter.ts';

export interface Candidate extends Readonly<QueuedRequest> {
  readonly node: NodeId;
}

export interface HostedApplication {
  readonly reporter: ApplicationReporter;
  /** The problems of this node's launcher. */
  readonly problems: readonly LocalProblem[];
  /** The launcher's election while no other node could win it, and otherwise null. */
  readonly uncontested: string | null;
}

export class ApplicationPort {
  application: HostedApplication | null = null;
  /** Empty unless this node leads. */
  absent: AbsentPeers = new Map();
  readonly nameOf: (id: NodeId) => string;
  readonly #table: LockTable;
  readonly #propose: Propose;

  constructor(table: LockTable, propose: Propose, nameOf: (id: NodeId) => string) {
    this.#table = table;
    this.#propose = propose;
    this.nameOf = nameOf;
  }

  /** The holder of an election and then its waiters, as far as this node has applied the log. */
  queue(election: string): Candidate[] {
    const requests = this.#table.queues.get(ELECTION_PREFIX + election) ?? [];
    return requests.map(one => ({ ...one, node: requestInfo(this.#table, one).node }));
  }

  /** Ends another process's request before its time. That is safe only if the token fences all its work. */
  async release(election: string, { id }: Candidate): Promise<void> {
    const order = { do: 'release', name: ELECTION_PREFIX + election, id } as const;
    await this.#propose({ kind: 'lock', order }, {});
  }

  isUncontested(lock: string): boolean {
    const election = this.application?.uncontested ?? null;
    return election !== null && lock === ELECTION_PREFIX + election;
  }

  isGone(node: NodeId): boolean {
    return this.absent.get(node)?.isGone === true;
  }
}
