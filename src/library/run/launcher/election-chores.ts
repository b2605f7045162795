// The work that each launcher does for the application's election, whoever holds it: it removes the requests of dead
// launchers, and moves the Raft leadership to the active node.

import type { Candidate } from '../../node/parts/application-port.ts';
import type { RunNode } from '../state/run-state.ts';
import { ELECTION } from './epoch.ts';

export class ElectionChores {
  readonly #node: RunNode;
  /** The tokens of the requests that an earlier process or epoch of this node has left. */
  #earlier: readonly number[] = [];
  readonly #releasing = new Set<number>();
  /** The holder's request as this leader has last seen it; null on a follower. */
  #seen: string | null = null;

  constructor(node: RunNode) {
    this.#node = node;
  }

  /** Call it once the node has caught up, and before its first campaign. */
  begin(): void {
    const own = this.#node.applicationPort
      .queue(ELECTION)
      .filter(one => one.node === this.#node.id);
    this.#earlier = own.map(({ token }) => token);
  }

  /** An epoch that has lost its quorum could not release its request, which would hold the election until its lease ends. */
  ended(token: number): void {
    const queue = this.#node.applicationPort.queue(ELECTION);
    this.#earlier = [...this.#earlier, token].filter(one =>
      queue.some(({ token }) => token === one),
    );
  }

  run(): void {
    const port = this.#node.applicationPort;
    const queue = port.queue(ELECTION);
    // A hint may be false. That costs a restart of the application, but no write, because its epoch is refused (ADR 45).
    for (const one of queue.toReversed())
      if (port.isGone(one.node) || this.#earlier.includes(one.token)) this.#release(one);
    this.#moveLeadership(queue[0]);
  }

  #release(candidate: Candidate): void {
    const { token } = candidate;
    if (this.#releasing.has(token)) return;
    this.#releasing.add(token);
    const done = () => this.#releasing.delete(token);
    this.#node.applicationPort.release(ELECTION, candidate).then(done, done);
  }

  /**
   * Rule `local-leader`. A transfer to a frozen node would stop all writes for an election timeout, so the leader tries only after
   * it has seen the holder renew its request.
   */
  #moveLeadership(holder: Candidate | undefined): void {
    const node = this.#node;
    const before = this.#seen;
    this.#seen = node.isLeader && holder ? `${holder.token}/${holder.endsAt}` : null;
    if (holder === undefined || holder.node === node.id || this.#seen === null) return;
    const hasRenewed = before !== this.#seen && before?.startsWith(`${holder.token}/`);
    if (hasRenewed) node.transferLeadership(holder.node).catch(() => {});
  }
}
