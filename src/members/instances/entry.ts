// The leader's admission of new instances. The state is replicated to the voters, a spare, and instances that ask for
// it. All others are guests (docs/adr/0031).

import type { ConfigChange, NodeId } from '../../raft/types.ts';
import type { Page, Residence } from '../address-book.ts';
import type { Card } from './card.ts';
import type { Effect, Facts } from './io.ts';
import {
  byFitness,
  isPresent,
  type Placed,
  proposal,
  residenceOf,
  type Seat,
  spread,
} from './seats.ts';
import type { Self } from './self.ts';

/** Covers the fencing tokens that another cluster issued after an instance last heard from it. */
export const TOKEN_MARGIN = 1_000_000;
/** With a spare, the vote of an instance that stops can move at once. */
const SPARES = 1;
/** A new instance waits at most this long for others to catch up. */
const PACED_MS_MAX = 60_000;

type Candidate = Seat | Card;

/** The next effect that admits or removes a guest or adds a learner; null if nothing has to change. */
export function admit(
  self: Self,
  facts: Facts,
  members: readonly Seat[],
  guests: readonly Seat[],
): Effect | null {
  const cards = newcomers(self, facts.page);
  // Resources that have seen the fencing tokens of a younger cluster would reject this cluster's lock holders.
  const token = Math.max(...cards.map(card => card.copy.token));
  if (token > facts.copy.token) return { kind: 'lift', above: token + TOKEN_MARGIN };
  const candidates = [...guests.filter(seat => isPresent(self, seat)), ...cards];
  const keepers = keepersOf(self, members, candidates);
  // An older release may fail on the state. It must fail before it reports ready, because its platform then stops the
  // instances that hold the state.
  const older: Candidate[] = cards.filter(({ version }) => version < self.settings.version);
  const invited = candidates.filter(
    one => keepers.includes(one) || older.includes(one) || asksForState(self, one),
  );
  // A new guest is ready at once, and its platform then stops the next old instance.
  const areInPlace = keepers.every(
    one => one === self.settings || members.some(seat => seat === one && seat.isCaughtUp),
  );
  const welcome = cards.filter(({ since }) => areInPlace || facts.wall - since >= PACED_MS_MAX);
  return change(facts.page, invited, [...guests.filter(({ goes }) => !goes), ...welcome]);
}

function newcomers({ others, pledge }: Self, { members, guests }: Page): Card[] {
  const isNew = ({ id }: Card) => !members.has(id) && !guests.has(id);
  return others.cards.filter(card => card.pledge === pledge && !card.isLeaving && isNew(card));
}

/** The instances that should hold the state: current holders are preferred, then the youngest. */
function keepersOf(
  self: Self,
  members: readonly Seat[],
  candidates: readonly Candidate[],
): Placed[] {
  const present = members.filter(seat => isPresent(self, seat)).sort(byFitness);
  const youngest = candidates.toSorted((a, b) => b.since - a.since);
  return spread<Placed>(
    self.isLeaving ? [] : [self.settings],
    [...present, ...youngest],
    self.settings.votersMax + SPARES,
  );
}

function asksForState({ others }: Self, { id, address }: Candidate): boolean {
  const card = others.lastAt(address);
  return card?.id === id && card.state !== 'unwanted';
}

function change(
  page: Page,
  invited: readonly Candidate[],
  staying: readonly Candidate[],
): Effect | null {
  const guests = residencesOf(
    page,
    staying.filter(one => !invited.includes(one)),
  );
  const areSame =
    guests.size === page.guests.size && [...guests.keys()].every(id => page.guests.has(id));
  if (invited.length === 0 && areSame) return null;
  const changes = invited.map(({ id }): ConfigChange => ({ kind: 'addLearner', node: id }));
  return proposal({ ...page, guests }, changes, residencesOf(page, invited));
}

function residencesOf({ guests }: Page, some: readonly Candidate[]): Map<NodeId, Residence> {
  return new Map(
    some.map(one => [one.id, 'birth' in one ? residenceOf(one) : guests.get(one.id)!]),
  );
}
