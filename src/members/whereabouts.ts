// Where members live by their own words, until the leader has brought that into the address book.

import type { NodeId } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import type { Residence } from './address-book.ts';

export class Whereabouts {
  readonly #isLinked: (member: NodeId) => boolean;
  /** Members that introduced themselves from elsewhere than the book says. */
  readonly #moved = new Map<NodeId, Residence>();
  /** What was said in the name of members that are connected where the book says. */
  readonly #claims = new Map<NodeId, Residence>();

  constructor(isLinked: (member: NodeId) => boolean) {
    this.#isLinked = isLinked;
  }

  /** A member introduced itself; `known` is where the book has it. */
  heard(member: NodeId, { birth, address }: Introduction, known: Residence | undefined): void {
    if (known?.address === address) this.#moved.delete(member);
    else if (known?.birth === birth) {
      // While it is connected, somebody with a copy of its data speaks, or its old connection is dead.
      const places = this.#isLinked(member) ? this.#claims : this.#moved;
      places.set(member, { birth, address });
    }
  }

  /** A member that is not connected any more may be where somebody has said: `moved` hears of each. */
  followClaims(moved: () => void): void {
    for (const [member, claim] of this.#claims) {
      if (this.#isLinked(member)) continue;
      this.#claims.delete(member);
      this.#moved.set(member, claim);
      moved();
    }
  }

  /** Where a member is, if the book has it at `known`. */
  of(member: NodeId, known: Residence): Residence {
    const moved = this.#moved.get(member);
    // Another replica of this id may have come since, and lives elsewhere.
    return moved?.birth === known.birth ? moved : known;
  }
}
