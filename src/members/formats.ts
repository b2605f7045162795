// Which formats the members of a cluster read. What all of them read may be written once an upgrade is
// finished; until then each member can go back to the release before.

import type { NodeId } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import { FORMATS_UNSAID, WIRE_VERSION, WIRE_VERSION_MIN } from '../wire/message.ts';
import type { Page } from './address-book.ts';
import { type Context, isConnected } from './context.ts';
import type { Link } from './io.ts';

/** How far an upgrade is. */
export interface UpgradeState {
  /** What the cluster uses. */
  readonly formats: number;
  /** What the release of this member could use. */
  readonly newest: number;
  /** Members that run an older release, or are out of reach. */
  readonly behind: readonly NodeId[];
}

/** A member that is not connected counts as behind, as does one that is expected: it may come with another release. */
export function upgradeState(
  { book, settings }: Context,
  links: readonly Link[],
  formatsRead: ReadonlyMap<NodeId, number>,
): UpgradeState {
  const { formats, members, wishes } = book.newest;
  const isUpdated = (id: NodeId): boolean =>
    isConnected(links, id) && (formatsRead.get(id) ?? 0) >= WIRE_VERSION;
  const all = new Set([...members.keys(), ...wishes.keys()]);
  const behind = [...all].filter(id => id !== settings.id && !isUpdated(id));
  return { formats, newest: WIRE_VERSION, behind };
}

/** What a new cluster uses: the least of what its founders read. */
export function foundingFormats(others: readonly Introduction[]): number {
  const reads = others.map(other => other.reads);
  return Math.max(FORMATS_UNSAID, Math.min(WIRE_VERSION, ...reads));
}

/** The formats that a peer has to read to be let in. */
export function askedFormats({ formats }: Page): number {
  return formats === FORMATS_UNSAID ? WIRE_VERSION_MIN : formats;
}
