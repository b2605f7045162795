// The leader's view of the other instances, and the membership changes that it proposes.

import type { ConfigChange, NodeId } from '../../raft/types.ts';
import { bookData, type Page, type Residence } from '../address-book.ts';
import type { Card } from './card.ts';
import type { Effect, Follower } from './io.ts';
import type { Self } from './self.ts';

export type Placed = Pick<Card, 'zone' | 'address'>;

export interface Seat extends Placed, Follower {
  readonly since: number;
  readonly votes: boolean;
  /** The instance is leaving, or has stopped. */
  readonly goes: boolean;
}

export function residenceOf({ address, birth, zone, since, version }: Card): Residence {
  return { address, birth, instance: { zone, since, version } };
}

/** Extends `first` to `count`, preferring the least used zone, then the least used host, then the earlier candidate. */
export function spread<T extends Placed>(
  first: readonly T[],
  candidates: readonly T[],
  count: number,
): T[] {
  const chosen = [...first];
  const inZone = ({ zone }: T) => chosen.filter(other => other.zone === zone).length;
  const onHost = ({ address }: T) =>
    chosen.filter(other => hostOf(other.address) === hostOf(address)).length;
  while (chosen.length < Math.min(count, first.length + candidates.length)) {
    const left = candidates.filter(candidate => !chosen.includes(candidate));
    chosen.push(left.sort((a, b) => inZone(a) - inZone(b) || onHost(a) - onHost(b))[0]!);
  }
  return chosen;
}

export function seatOf({ others, settings }: Self, page: Page, follower: Follower): Seat {
  const { id, silentMs } = follower;
  const {
    address,
    birth,
    instance = { zone: '', since: 0 },
  } = page.members.get(id) ?? page.guests.get(id)!;
  const card = others.lastAt(address);
  // An instance that is only busy keeps its membership, and with it its locks.
  const limitMs = others.isUnlisted(address)
    ? settings.silentMs
    : Math.max(settings.silentMs, settings.lostAfterMs);
  const hasEnded = silentMs >= limitMs || others.isSucceeded({ id, birth, address });
  const goes = hasEnded || (card?.id === id && card.isLeaving);
  return { ...follower, ...instance, address, goes, votes: page.config.voters.includes(id) };
}

/**
 * Whether an instance is staying and responsive. The limit is half of `silentMs`, which leaves the other half for a
 * successor to catch up before the voter is replaced.
 */
export function isPresent({ settings }: Self, { goes, silentMs, unlinkedMs }: Seat): boolean {
  return !goes && Math.max(silentMs, unlinkedMs) < settings.silentMs / 2;
}

/** Prefers current voters, then caught-up instances, then the youngest, so a rolling update moves each vote once. */
export function byFitness(a: Seat, b: Seat): number {
  return (
    Number(b.votes) - Number(a.votes) ||
    Number(b.isCaughtUp) - Number(a.isCaughtUp) ||
    b.since - a.since
  );
}

export function proposal(
  page: Page,
  changes: ConfigChange[],
  added?: ReadonlyMap<NodeId, Residence>,
): Effect {
  return { kind: 'propose', changes, data: bookData(page, added), expectedConfigIndex: page.index };
}

function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':'));
}
