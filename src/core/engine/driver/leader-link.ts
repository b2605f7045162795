// Explains why a node can't reach a leader. Links are one-way, so it may hear from a leader that it can't send to.

import { KontikiError } from '../../base/errors.ts';
import { NO_NODE, type NodeId } from '../raft/types.ts';
import type { PeerLink } from '../wire/transport.ts';

/** The reason why no leader is reachable; null if one is, or if this node leads. */
export function leaderProblem(
  self: NodeId,
  leader: NodeId,
  links: readonly PeerLink[],
  labelOf: (id: NodeId) => string = id => `node ${id}`,
): string | null {
  if (leader === NO_NODE) return `no leader is known${unreachablePeers(links, labelOf)}`;
  if (leader === self) return null;
  const link = links.find(({ id }) => id === leader);
  if (link?.state === 'connected') return null;
  const why = link?.problem ?? 'not connected yet';
  return `the leader, ${labelOf(leader)}, can't be reached from here: ${why}`;
}

/** Lists the peers that have no link. One of them may be the leader, for example if the secrets differ. */
function unreachablePeers(links: readonly PeerLink[], labelOf: (id: NodeId) => string): string {
  const down = links.filter(({ state, problem }) => state !== 'connected' && problem !== null);
  if (down.length === 0) return '';
  return `, and this node cannot reach ${down.map(({ id, problem }) => `${labelOf(id)} (${problem})`).join(', ')}`;
}

/** The error for a call that could not reach a leader in time; null if the leader is reachable. */
export function leaderUnreachableError(
  self: NodeId,
  leader: NodeId,
  links: readonly PeerLink[],
): KontikiError | null {
  const problem = leaderProblem(self, leader, links);
  if (problem === null) return null;
  const next =
    leader === NO_NODE
      ? 'Try again; if this persists, check that a majority is running, and that its nodes can connect to each other.'
      : 'Ask another node, and check that these two can connect to each other.';
  return new KontikiError('NO_LEADER', 'not-applied', `${problem}. ${next}`);
}
