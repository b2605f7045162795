// The facts about a core that the followers' read leases need. The driver has those leases, with their problem and their
// safety argument (driver/leases/read-leases.ts). The core meets them only as a limit on its commits (commit-limit.ts).

import type { Core } from '../core.ts';
import { membersOf } from '../quorum.ts';
import type { LogIndex, NodeId } from '../types.ts';

/** A view of the core's state for the driver's read leases. */
export class LeaseView {
  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  get commitIndex(): LogIndex {
    return this.#core.log.commitIndex;
  }

  /** The last entry that may be committed while this node has a lease. Only a leader knows its commits at once. */
  get readIndex(): LogIndex {
    const { role, log } = this.#core;
    return role.kind === 'leader' ? log.commitIndex : log.lastIndex;
  }

  /** Whether no membership change is in progress. A cluster's first entry is never replaced, so it counts as committed. */
  get isConfigCommitted(): boolean {
    const { configIndex, commitIndex } = this.#core.log;
    return configIndex <= Math.max(1, commitIndex);
  }

  /** Whether the committed configuration has no other member, not even a learner. */
  get isAlone(): boolean {
    const { id, membership } = this.#core;
    return this.isConfigCommitted && membersOf(membership).every(member => member === id);
  }

  /** The index up to which this leader knows that the peer has its entries; 0 for a peer that is no member. */
  verifiedIndexOf(peer: NodeId): LogIndex {
    const { role } = this.#core;
    return role.kind === 'leader' ? (role.progress.get(peer)?.verifiedIndex ?? 0) : 0;
  }
}
