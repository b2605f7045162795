// A standby that takes over knows nothing of the other standbys until they call it, and must not take them for gone.

import { NO_NODE, type NodeId } from '../../../core/engine/raft/types.ts';
import { FORGET_MS } from './server.ts';

export class Takeover {
  #previousLeader: NodeId = NO_NODE;
  #since: number | null = null;

  followed(leader: NodeId): void {
    if (leader === NO_NODE) return;
    this.#previousLeader = leader;
    this.#since = null;
  }

  /** Call this periodically while the instance is in a cluster. */
  tick(now: number, leader: NodeId): void {
    this.#since ??= now;
    const hasJoined = leader === this.#previousLeader;
    if (hasJoined || now - this.#since > FORGET_MS) this.#previousLeader = NO_NODE;
  }

  mayBeStandby(node: NodeId): boolean {
    return this.#previousLeader !== NO_NODE && node !== this.#previousLeader;
  }
}
