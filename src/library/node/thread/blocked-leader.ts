// A leader whose service is blocked hands over to a node that still applies entries. Its thread could keep leading, but
// backups and the snapshots for new members need the service, and its backlog would stop the writes of all nodes.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Replica, ReplicaParts } from '../../../core/replica/replica.ts';
import type { DurableMachineProxy } from './durable-machine-proxy.ts';

/** A leader hands over when its service has made no progress for this many election timeouts. */
const BLOCKED_ELECTIONS = 10;
/** It does so earlier when its backlog has this share of the limit at which it refuses writes. */
const BACKLOG_SHARE = 0.5;

export class BlockedLeader {
  readonly #replica: Replica;
  readonly #machine: DurableMachineProxy;
  readonly #heartbeatMs: number;
  readonly #blockedMs: number;
  #isHandingOver = false;

  constructor(
    replica: Replica,
    machine: DurableMachineProxy,
    { raft, tickMs }: ReplicaParts['driver'],
  ) {
    this.#replica = replica;
    this.#machine = machine;
    this.#heartbeatMs = raft.heartbeatTicks * tickMs;
    this.#blockedMs = BLOCKED_ELECTIONS * raft.electionTicks * tickMs;
  }

  /** Call this at each tick. */
  check(): void {
    const { driver } = this.#replica;
    if (this.#isHandingOver || !driver.isLeader) return;
    const limitMs = driver.backlogShare < BACKLOG_SHARE ? this.#blockedMs : this.#heartbeatMs;
    if (this.#machine.silentMs < limitMs) return;
    const successor = this.#successor();
    if (successor === undefined) return;
    const done = () => {
      this.#isHandingOver = false;
    };
    this.#isHandingOver = true;
    driver.transferLeadership(successor, { ready: done, failed: done });
  }

  /** A voter that has applied the entries which wait here. There is none while one slow statement blocks all nodes. */
  #successor(): NodeId | undefined {
    const { driver, statuses } = this.#replica;
    const { raft, links } = driver.report();
    const canLead = (id: NodeId) =>
      raft.config.voters.includes(id) &&
      links.some(link => link.id === id && link.state === 'connected');
    return statuses
      .all()
      .map(({ status }) => status)
      .filter(({ id, appliedIndex }) => canLead(id) && appliedIndex >= this.#machine.sentIndex)
      .sort((a, b) => b.appliedIndex - a.appliedIndex)[0]?.id;
  }
}
