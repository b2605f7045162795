// Leadership transfer before shutdown, so that writes continue without an election timeout (dissertation §3.10).

import type { KontikiError } from '../base/errors.ts';
import type { Driver } from '../engine/driver/driver.ts';
import type { NodeId } from '../engine/raft/types.ts';
import { NO_NODE } from '../engine/raft/types.ts';

export interface HandOver {
  /** NO_NODE when this node did not lead, or no other voter is connected. */
  readonly to: NodeId;
  /** Null if the transfer succeeded, or none was attempted. */
  readonly error: KontikiError | null;
}

/** Resolves once another node leads or the transfer has failed, after at most two election timeouts. */
export function handOver(
  driver: Pick<Driver, 'isLeader' | 'report' | 'transferLeadership'>,
): Promise<HandOver> {
  if (!driver.isLeader) return Promise.resolve({ to: NO_NODE, error: null });
  const { raft, links } = driver.report();
  const connected = new Set(links.filter(link => link.state === 'connected').map(({ id }) => id));
  const best = raft.progress
    .filter(({ id }) => raft.config.voters.includes(id) && connected.has(id))
    .sort((a, b) => b.matchIndex - a.matchIndex)[0];
  if (best === undefined) return Promise.resolve({ to: NO_NODE, error: null });
  const to = best.id;
  return new Promise(resolve => {
    driver.transferLeadership(to, {
      ready: () => resolve({ to, error: null }),
      failed: error => resolve({ to, error }),
    });
  });
}
