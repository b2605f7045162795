// Empty nodes that have probed this node in order to join.

import { majority } from '../raft/quorum.ts';
import type { NodeId } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import { lists, type Page } from './address-book.ts';
import type { Wait } from './notices.ts';

const NEWCOMERS_MAX = 64;
/** An empty node probes at least every second, so after this much silence it is gone. */
const LEFT_MS = 5000;

export class Newcomers {
  /** Ordered by the time of the last probe, oldest first. */
  readonly #asked = new Map<NodeId, { readonly theirs: Introduction; readonly at: number }>();

  get(id: NodeId): Introduction | undefined {
    return this.#asked.get(id)?.theirs;
  }

  heard(id: NodeId, theirs: Introduction, now: number): void {
    this.#asked.delete(id);
    this.#asked.set(id, { theirs, at: now });
    if (this.#asked.size <= NEWCOMERS_MAX) return;
    const [oldest] = this.#asked.keys();
    this.#asked.delete(oldest!);
  }

  /** Expires nodes that have joined. Otherwise a later pending member with that id or address would match them. */
  bookChanged(committed: Page): void {
    for (const [id, { theirs }] of this.#asked) {
      if (lists(committed, id, theirs.birth))
        this.#asked.set(id, { theirs, at: Number.NEGATIVE_INFINITY });
    }
  }

  /** The nodes that have probed within LEFT_MS. */
  present(now: number): Map<NodeId, Introduction> {
    const recent = [...this.#asked].filter(([, { at }]) => now - at < LEFT_MS);
    return new Map(recent.map(([id, { theirs }]) => [id, theirs]));
  }

  /** Set when so many voters came back empty that the others are no majority. */
  wipedQuorum({ config: { voters }, members }: Page, now: number): Wait | null {
    const present = this.present(now);
    const wiped = voters.filter(
      id => present.has(id) && present.get(id)?.birth !== members.get(id)?.birth,
    );
    // A node that has just joined knows no voters yet.
    if (wiped.length === 0 || voters.length - wiped.length >= majority(voters.length)) return null;
    return { code: 'quorumWiped', wiped };
  }
}
