// The leader's choice of voters. Votes move in one joint configuration change, to learners that have caught up.

import type { ConfigChange, NodeId } from '../../raft/types.ts';
import { admit } from './entry.ts';
import type { Effect, Facts, Follower } from './io.ts';
import { byFitness, isPresent, type Placed, proposal, type Seat, seatOf, spread } from './seats.ts';
import type { Self } from './self.ts';

/** Short, because platforms kill a leaving instance whether it votes or not: PM2 after 1.6 s by default. */
const SUCCESSOR_MS = 1000;

/** Four voters tolerate no more failures than three. A second voter keeps each write on two machines. */
export function voterCount(instances: number, votersMax: number): number {
  return Math.min(instances === 4 ? 3 : instances, votersMax);
}

/** The leader's next step; null if nothing has to change. */
export function nextStep(self: Self, facts: Facts, followers: readonly Follower[]): Effect | null {
  const { page } = facts;
  const seatsOf = (some: ReadonlyMap<NodeId, unknown>) =>
    followers.filter(({ id }) => some.has(id)).map(one => seatOf(self, page, one));
  const seats = seatsOf(page.members);
  const entry = admit(self, facts, seats, seatsOf(page.guests));
  if (entry !== null || awaitsSuccessors(self, seats)) return entry;
  const nextLeader = seats.find(seat => seat.votes && seat.isCaughtUp && !seat.goes);
  const changes = moveVotes(self, seats);
  if (changes.length > 0) return proposal(page, changes);
  return self.isLeaving && nextLeader !== undefined
    ? { kind: 'transfer', to: nextLeader.id }
    : null;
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

/** The next voters. The leader keeps its vote until another instance leads. */
function nextVoters({ settings, isLeaving }: Self, seats: readonly Seat[]): Placed[] {
  const present = seats.filter(({ votes }) => votes);
  const staying = seats.filter(({ goes }) => !goes);
  const able = staying.filter(seat =>
    seat.votes ? Math.max(seat.silentMs, seat.unlinkedMs) < settings.silentMs : seat.isCaughtUp,
  );
  if (isLeaving && able.some(seat => seat.votes && seat.isCaughtUp)) return present;
  const count = voterCount(able.length + 1, settings.votersMax);
  const chosen = spread<Placed>([settings], able.sort(byFitness), count);
  // Keep a silent third voter: it may come back, and two voters alone tolerate no failure either.
  if (count === 2)
    chosen.push(...staying.filter(seat => seat.votes && !able.includes(seat)).slice(0, 1));
  // A change whose new voter set has no responsive majority would stall the cluster.
  const answering = 1 + able.filter(seat => seat.isCaughtUp && chosen.includes(seat)).length;
  return 2 * answering > chosen.length ? chosen : present;
}

/** Leaving voters stay a moment while their successors catch up. After that the cluster goes on with fewer. */
function awaitsSuccessors(self: Self, seats: readonly Seat[]): boolean {
  const voters = seats.filter(({ votes }) => votes);
  const successors = seats.filter(seat => !seat.votes && isPresent(self, seat));
  const ready = successors.filter(({ isCaughtUp }) => isCaughtUp).length;
  const canWait = ({ isCaughtUp, address }: Seat) =>
    isCaughtUp && self.others.leavingMs(address) < SUCCESSOR_MS;
  return (
    ready < Math.min(successors.length, voters.filter(({ goes }) => goes).length) &&
    voters.every(canWait)
  );
}
