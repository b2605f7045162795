// Which formats the members of a cluster read. What all of them read may be written once an upgrade is
// finished; until then each member can go back to the release before.

import type { NodeId } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import { FORMATS_UNSAID, WIRE_VERSION, WIRE_VERSION_MIN } from '../wire/message.ts';
import type { Page } from './address-book.ts';

/** How far an upgrade is. */
export interface UpgradeState {
  /** What the cluster uses. */
  readonly formats: number;
  /** What the release of this member could use. */
  readonly newest: number;
  /** Members of an older release, and those that are out of reach, so that nobody knows theirs. */
  readonly behind: readonly NodeId[];
}

export class Formats {
  readonly #self: NodeId;
  readonly #isLinked: (member: NodeId) => boolean;
  readonly #reads = new Map<NodeId, number>();

  constructor(self: NodeId, isLinked: (member: NodeId) => boolean) {
    this.#self = self;
    this.#isLinked = isLinked;
  }

  /** Each new connection says it anew: a member may come back with another release. */
  heard(member: NodeId, { reads }: Introduction): void {
    this.#reads.set(member, reads);
  }

  state({ formats, members }: Page): UpgradeState {
    const behind = [...members.keys()].filter(id => id !== this.#self && !this.#isUpdated(id));
    return { formats, newest: WIRE_VERSION, behind };
  }

  #isUpdated(member: NodeId): boolean {
    return this.#isLinked(member) && (this.#reads.get(member) ?? 0) >= WIRE_VERSION;
  }
}

/** What a new cluster uses: the least of what its founders read. */
export function foundingFormats(others: readonly Introduction[]): number {
  const reads = others.map(other => other.reads);
  return Math.max(FORMATS_UNSAID, Math.min(WIRE_VERSION, ...reads));
}

/** What a member asks of those that want to talk to it. */
export function askedFormats({ formats }: Page): number {
  return formats === FORMATS_UNSAID ? WIRE_VERSION_MIN : formats;
}
