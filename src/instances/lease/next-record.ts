// The record that an instance writes in place of the one that it has just loaded (docs/adr/0036).

import { unreachable } from '../../raft/assert.ts';
import type { LogIndex } from '../../raft/types.ts';
import type { Candidate, LeaseSettings, Member } from './io.ts';
import { expired, heldBy, type LeaseRecord, rankOf, withChallenge } from './record.ts';
import { type LeaseState, lockWaitMs, owns, type Seen, takerOf } from './state.ts';

/** As a fraction of the duration. It covers clock drift, and a holder's delay between its check and its answer. */
const MARGIN = 0.2;
/** Three durations' worth, so that no instance still relies on a `grantTtlMs` from before. */
export const TTL_WINDOW_RENEWALS = 15;

/** Null if the instance has to wait, or has nothing to write. */
export function nextRecord(
  state: LeaseState,
  settings: LeaseSettings,
  seen: Seen,
): LeaseRecord | null {
  const { role } = state;
  const { record } = seen;
  const isOwn = owns(state, settings, record);
  switch (role.kind) {
    case 'idle':
      return isOwn ? { ...record, state: 'free', challenges: [] } : null;
    case 'last':
      // The locks that are still held are in the last checkpoint.
      return isOwn ? { ...renewed(state, settings, record, role.token), state: 'free' } : null;
    case 'candidate':
      if (isOwn) return renewed(state, settings, started(record, role), 0);
      // A cluster that was planned without the lease may have tokens below those of the last holder.
      if (role.start !== null) return null;
      return contend(state, settings, seen, role.position, free => ({
        ...renewed(state, settings, free, 0),
        state: 'bootstrapping',
        taker: takerOf(state, settings),
      }));
    case 'member': {
      // Rule 1: without a quorum the lease must expire, so that a successor can take it.
      if (!role.mayRenew) return null;
      const renew = (own: LeaseRecord) =>
        renewed(state, settings, withTtls(state, role, own), role.token);
      if (isOwn) return renew(record);
      return contend(state, settings, seen, role.firstIndex, free =>
        renew({ ...heldBy(free, role.cluster, role.firstIndex), taker: '' }),
      );
    }
    default:
      return unreachable(role);
  }
}

/** How long a challenge must stand. Each candidate with a newer state gets one more margin to go first. */
export function takeoverMs(record: LeaseRecord, position: LogIndex): number {
  return record.durationMs * (1 + MARGIN * (1 + rankOf(record, position)));
}

/** Rule 2: takes a lease that is free or has expired, and challenges one that is held. */
function contend(
  { tenure }: LeaseState,
  { askMs }: LeaseSettings,
  { record, since, last }: Seen,
  position: LogIndex,
  take: (free: LeaseRecord) => LeaseRecord,
): LeaseRecord | null {
  if (record.state === 'free') return take({ ...record, durationMs: 0 });
  // A standby leaves a holder that is on time alone: each challenge can make a renewal fail its compare-and-set.
  if (tenure.isHolderAlive && record.challenges.length === 0 && last - since < askMs) return null;
  const challenged = withChallenge(record, position);
  if (challenged !== null) return challenged;
  if (last - since < takeoverMs(record, position)) return null;
  return take({ ...expired(record), durationMs: 0 });
}

function started(record: LeaseRecord, { start }: Candidate): LeaseRecord {
  if (start === null || record.cluster === start.cluster) return record;
  return { ...heldBy(record, start.cluster, start.firstIndex), lockTtlMs: 0, grantTtlMs: 0 };
}

function renewed(
  state: LeaseState,
  { durationMs, service, host }: LeaseSettings,
  record: LeaseRecord,
  token: number,
): LeaseRecord {
  // Locks with the usual TTL need no store call of their own.
  const grantTtlMs = Math.max(record.grantTtlMs, durationMs);
  return {
    ...record,
    // Another instance may still rely on a renewal with a longer duration.
    durationMs: Math.max(record.durationMs, durationMs),
    token: Math.max(record.token, token),
    lockTtlMs: Math.max(record.lockTtlMs, grantTtlMs),
    grantTtlMs,
    lockWaitMs: Math.min(record.lockWaitMs, lockWaitMs(state) ?? record.lockWaitMs),
    challenges: [],
    service,
    host,
  };
}

/**
 * Rule 4: the record covers each lock before it is granted. A TTL that is no longer used leaves the record in two steps:
 * first instances stop granting it, and a window later the leader's lock table has all that they granted.
 */
function withTtls({ tenure }: LeaseState, role: Member, record: LeaseRecord): LeaseRecord {
  const { renewals, peakMs } = tenure.ttlWindow;
  const neededMs = Math.ceil(Math.max(role.lockTtlMs, tenure.wantedTtlMs));
  if (renewals < TTL_WINDOW_RENEWALS)
    return { ...record, grantTtlMs: Math.max(record.grantTtlMs, neededMs) };
  const grantTtlMs = Math.max(Math.ceil(peakMs), neededMs);
  return { ...record, lockTtlMs: record.grantTtlMs, grantTtlMs };
}
