// What a leader does for the instances. Each one follows the log, so a vote can go to any of them at once. Votes move
// in one joint change, and none is taken away first.

import type { ConfigChange, NodeId } from '../../raft/types.ts';
import { bookData, type Page, type Residence } from '../address-book.ts';
import type { Card } from './card.ts';
import type { Effect, Facts, Follower } from './io.ts';
import type { Self } from './self.ts';

/** Covers the tokens that another cluster gave after an instance last heard from it. */
export const TOKEN_MARGIN = 1_000_000;

type Placed = Pick<Card, 'zone' | 'address'>;

interface Seat extends Placed, Follower {
  readonly since: number;
  readonly votes: boolean;
  /** It is leaving, or has ended. */
  readonly goes: boolean;
}

export function residenceOf({ address, birth, zone, since }: Card): Residence {
  return { address, birth, instance: { zone, since } };
}

/** A fourth voter bears no more failures than three. A second one keeps each write on two machines. */
export function voterCount(instances: number, votersMax: number): number {
  return Math.min(instances === 4 ? 3 : instances, votersMax);
}

/** Fills `first` up from the zones, then the hosts, that have the fewest; of equal candidates the earlier one. */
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

/** The leader's next step; null when all is in place. */
export function nextStep(self: Self, facts: Facts, followers: readonly Follower[]): Effect | null {
  const { page } = facts;
  const seats = followers
    .filter(({ id }) => page.members.has(id))
    .map(one => seatOf(self, page, one));
  const heir = seats.find(seat => seat.votes && seat.isCaughtUp && !seat.goes);
  const changes = moveVotes(self, seats);
  if (changes.length > 0) return proposal(page, changes, []);
  if (self.isLeaving && heir !== undefined) return { kind: 'transfer', to: heir.id };
  return admit(self, facts);
}

function seatOf({ others, settings }: Self, page: Page, follower: Follower): Seat {
  const { id, silentMs } = follower;
  const { address, birth, instance = { zone: '', since: 0 } } = page.members.get(id)!;
  const card = others.lastAt(address);
  // An instance that is only busy keeps its place, and with it its locks.
  const limitMs = others.isUnlisted(address)
    ? settings.silentMs
    : Math.max(settings.silentMs, settings.lostAfterMs);
  const hasEnded = silentMs >= limitMs || others.isSucceeded({ id, birth, address });
  const goes = hasEnded || (card?.id === id && card.isLeaving);
  return { ...follower, ...instance, address, goes, votes: page.config.voters.includes(id) };
}

function moveVotes(self: Self, seats: readonly Seat[]): ConfigChange[] {
  const voters = nextVoters(self, seats);
  return seats.flatMap((seat): ConfigChange[] => {
    const node = seat.id;
    if (voters.includes(seat)) return seat.votes ? [] : [{ kind: 'addVoter', node }];
    if (seat.goes) return [{ kind: 'remove', node }];
    return seat.votes ? [{ kind: 'addLearner', node }] : [];
  });
}

/** The voters beside the leader, which keeps its vote until another one leads. */
function nextVoters({ settings, isLeaving }: Self, seats: readonly Seat[]): Placed[] {
  const present = seats.filter(({ votes }) => votes);
  const staying = seats.filter(({ goes }) => !goes);
  const able = staying.filter(seat =>
    seat.votes ? Math.max(seat.silentMs, seat.unlinkedMs) < settings.silentMs : seat.isCaughtUp,
  );
  if (isLeaving && able.some(seat => seat.votes && seat.isCaughtUp)) return present;
  const count = voterCount(able.length + 1, settings.votersMax);
  const chosen = spread<Placed>([settings], able.sort(byFitness), count);
  // A silent third voter may come back, and two alone bear no failure either.
  if (count === 2)
    chosen.push(...staying.filter(seat => seat.votes && !able.includes(seat)).slice(0, 1));
  // A change whose new half has no majority that answers would stop the cluster.
  const answering = 1 + able.filter(seat => seat.isCaughtUp && chosen.includes(seat)).length;
  return 2 * answering > chosen.length ? chosen : present;
}

/** Votes stay where they are, or go to the youngest: a rolling update then moves each once. */
function byFitness(a: Seat, b: Seat): number {
  return (
    Number(b.votes) - Number(a.votes) ||
    Number(b.isCaughtUp) - Number(a.isCaughtUp) ||
    b.since - a.since
  );
}

function admit({ others, pledge }: Self, { page, copy }: Facts): Effect | null {
  const cards = others.cards.filter(
    card => card.pledge === pledge && !card.isLeaving && !page.members.has(card.id),
  );
  if (cards.length === 0) return null;
  // Resources that have seen the tokens of a younger cluster would refuse the holders of this one.
  const token = Math.max(...cards.map(card => card.copy.token));
  if (token > copy.token) return { kind: 'lift', above: token + TOKEN_MARGIN };
  return proposal(
    page,
    cards.map(({ id }) => ({ kind: 'addLearner', node: id })),
    cards,
  );
}

function proposal(page: Page, changes: ConfigChange[], added: readonly Card[]): Effect {
  const residences = new Map<NodeId, Residence>(added.map(card => [card.id, residenceOf(card)]));
  return {
    kind: 'propose',
    changes,
    data: bookData(page, residences),
    expectedConfigIndex: page.index,
  };
}

function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':'));
}
