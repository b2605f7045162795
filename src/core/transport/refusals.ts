// The messages that a node logs when a peer refuses its handshake.

import type { NodeId } from '../engine/raft/types.ts';
import type { HelloRefusal } from '../engine/wire/handshake.ts';

export function refusalMessage(refusal: HelloRefusal, peer: NodeId, self: NodeId): string {
  switch (refusal) {
    case 'unknownPeer':
      return `node ${peer} does not know node ${self} as a member of its cluster. That is usual while members join or leave`;
    case 'aside':
      return `node ${peer} or this node is fenced: two processes claim to be it. Stop one of them`;
    case 'undecided':
      return `node ${peer} or this node has no data yet, and is waiting to join a cluster`;
    case 'removed':
      return `node ${self} or node ${peer} was removed from the cluster`;
    case 'twin':
      return (
        `two processes claim to be node ${self}: another one with a copy of this data is connected. ` +
        'Stop one of them'
      );
    default:
      return `it refuses this node (${refusal})`;
  }
}

/** Advice to append when two different clusters have the same configured id; empty if their ids differ. */
export function sameIdAdvice(theirs: number, mine: number): string {
  if (theirs !== mine) return '';
  return (
    ': two clusters with the same id, bootstrapped separately or made by a recovery or from a backup. ' +
    'Check the address, and which data each node was started with'
  );
}

/**
 * Whether two cluster ids match. An id of 0 matches any other: a node that only probes, or is about to join, need not know
 * the cluster's id.
 */
export function isSameClusterId(theirs: number, mine: number): boolean {
  return theirs === mine || theirs === 0 || mine === 0;
}
