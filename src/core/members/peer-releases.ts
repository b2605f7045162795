// The formats that each peer reads and agrees to, according to its last handshake. They are recorded in every state of
// the node, because the links of an instance are older than its membership, and a guest's handshake names no cluster.

import type { NodeId } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import type { Link } from './io.ts';

export type PeerRelease = Pick<Introduction, 'reads' | 'holdsUpgrade'>;

/** Beyond this many, peers without a link are forgotten. A new link begins with a new handshake. */
const UNLINKED_MAX = 256;

export class PeerReleases {
  readonly #releases = new Map<NodeId, PeerRelease>();

  of(peer: NodeId): PeerRelease | undefined {
    return this.#releases.get(peer);
  }

  record(peer: NodeId, { reads, holdsUpgrade = false }: PeerRelease, links: readonly Link[]): void {
    if (this.#releases.size > links.length + UNLINKED_MAX) this.#forgetUnlinked(links);
    this.#releases.set(peer, { reads, holdsUpgrade });
  }

  #forgetUnlinked(links: readonly Link[]): void {
    const linked = new Set(links.map(({ id }) => id));
    for (const id of this.#releases.keys()) if (!linked.has(id)) this.#releases.delete(id);
  }
}
