// The peer scope: a name for one deployment. A copy of the volumes and credentials has the original's cluster id,
// replica ids and secret, so only a setting can tell the two apart (docs/reference/tls.md).

import type { Hello } from '../../engine/wire/handshake.ts';
import type { Introduction } from '../../engine/wire/introduction.ts';
import type { Self } from './handshake.ts';

/** The reason why nothing from this peer may be used, or null. Both sides of a connection reach the same verdict. */
export function scopeProblem(
  { nodeId, introduction: theirs }: Pick<Hello, 'nodeId' | 'introduction'>,
  self: Self,
): string | null {
  // A probe without an introduction changes nothing here, and its sender checks the answer.
  if (theirs === null || theirs.scope === self.scope) return null;
  if (theirs.scope !== undefined && self.scope !== undefined)
    return `it has the peer scope ${JSON.stringify(theirs.scope)}, and this node has "${self.scope}". If both belong to one deployment, give them the same scope`;
  // One side has no scope, as during the rolling update that introduces it. A copy runs at another address.
  const own = self.doorkeeper?.introduction;
  if (own === undefined || !(hasMoved(nodeId, theirs, own) || hasMoved(self.nodeId, own, theirs)))
    return null;
  return 'only one side has a peer scope, and one has a new address, so it may be a copy. If both belong to one deployment, give them the same scope';
}

function hasMoved(id: number, node: Introduction, observer: Introduction): boolean {
  const recorded = observer.members.find(member => member.id === id)?.address ?? '';
  return observer.cluster !== 0 && recorded !== '' && recorded !== node.address;
}
