// Empty nodes that have probed this node in order to join.

import { majority } from '../engine/raft/quorum.ts';
import type { NodeId } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import { listsReplica, type MembershipVersion } from './address-book.ts';
import type { WaitReason } from './notices.ts';

const NEWCOMERS_MAX = 64;
/** An empty node probes at least every second, so after this much silence it is gone. */
const EXPIRY_MS = 5000;

export class Newcomers {
  /** Ordered by the time of the last probe, oldest first. */
  readonly #probes = new Map<NodeId, { readonly theirs: Introduction; readonly at: number }>();

  get(id: NodeId): Introduction | undefined {
    return this.#probes.get(id)?.theirs;
  }

  recordProbe(id: NodeId, theirs: Introduction, now: number): void {
    this.#probes.delete(id);
    this.#probes.set(id, { theirs, at: now });
    if (this.#probes.size <= NEWCOMERS_MAX) return;
    const [oldest] = this.#probes.keys();
    this.#probes.delete(oldest!);
  }

  /** Expires nodes that have joined. Otherwise a later pending member with that id or address would match them. */
  bookChanged(committed: MembershipVersion): void {
    for (const [id, { theirs }] of this.#probes) {
      if (listsReplica(committed, id, theirs.birth))
        this.#probes.set(id, { theirs, at: Number.NEGATIVE_INFINITY });
    }
  }

  /** The nodes that have probed within LEFT_MS. */
  present(now: number): Map<NodeId, Introduction> {
    const recent = [...this.#probes].filter(([, { at }]) => now - at < EXPIRY_MS);
    return new Map(recent.map(([id, { theirs }]) => [id, theirs]));
  }

  /** Set when so many voters came back empty that the others are no majority. */
  wipedQuorum({ config: { voters }, members }: MembershipVersion, now: number): WaitReason | null {
    const present = this.present(now);
    const wiped = voters.filter(
      id => present.has(id) && present.get(id)?.birth !== members.get(id)?.birth,
    );
    // A node that has just joined knows no voters yet.
    if (wiped.length === 0 || voters.length - wiped.length >= majority(voters.length)) return null;
    return { code: 'quorumWiped', wiped };
  }
}
