// The record that an instance writes in place of the one that it has just loaded (docs/adr/0036).

import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { Candidate, Evidence, LeaseSettings, Member } from './io.ts';
import { leaseTimes } from './io.ts';
import {
  expired,
  heldBy,
  isHeldBriefly,
  isJournaled,
  type LeaseRecord,
  rankOf,
  withChallenge,
} from './record.ts';
import { type LeaseState, lockWaitMs, owns, type Seen, takerOf } from './state.ts';

/** As a fraction of the duration. It covers clock drift, and a holder's delay between its check and its answer. */
const MARGIN = 0.2;
/**
 * The number of renewals after which the lease's TTLs may shrink. They take five times as long as a renewal is fresh, so
 * that no instance still relies on a `grantTtlMs` from before.
 */
export const TTL_WINDOW_RENEWALS = 15;
/** As a fraction of the duration: a holder without a journal may leave this much time between its renewals. */
const SLOW_RENEWAL = 0.3;

/** The lease record that this instance should write next. Null if the instance has to wait, or has nothing to write. */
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
    case 'observer': {
      if (isOwn) return { ...record, state: 'free', challenges: [] };
      // The wait for a takeover then passes while the instances agree on a proposer.
      const isSuspect = role.isCrashEvident || seen.last - seen.since >= settings.askMs;
      return isSuspect && isHeldBriefly(record) ? withChallenge(record, 0) : null;
    }
    case 'last': {
      if (!isOwn) return null;
      // The writes and the locks that are still held are in the last checkpoint, or else in the journal.
      const journal = role.leavesJournal ? record.journal : 0;
      return { ...renewed(state, settings, record, role.token), state: 'free', journal };
    }
    case 'candidate':
      if (isOwn) return renewed(state, settings, started(record, role), 0);
      // The plan's tokens may be below those of a holder that has come since.
      if (role.start !== null) return null;
      return contend(state, settings, seen, role.position, free => {
        const { id, address } = settings;
        const taken = { ...free, holders: [{ id, address }] };
        return {
          ...renewed(state, settings, taken, 0),
          state: 'bootstrapping',
          taker: takerOf(state, settings),
        };
      });
    case 'member': {
      // Rule `renewal`: without a quorum the lease must expire, so that a successor can take it.
      if (!role.mayRenew) return null;
      const renew = (own: LeaseRecord) =>
        renewed(state, settings, withHolders(role, withTtls(state, role, own)), role.token);
      if (isOwn) return renew(record);
      return contend(state, settings, seen, role.firstIndex, free =>
        renew({ ...heldBy(free, role.cluster, role.firstIndex), taker: '' }),
      );
    }
    default:
      return unreachable(role);
  }
}

/** How long a challenge to a holder without a journal must stand. Each candidate with a newer state gets one more margin to go first. */
function takeoverMs(record: LeaseRecord, position: LogIndex): number {
  return record.durationMs * (1 + MARGIN * (1 + rankOf(record, position)));
}

/** The time without a renewal after which a standby challenges the holder. */
export function overdueMs(record: LeaseRecord, { askMs }: LeaseSettings): number {
  return isHeldBriefly(record) ? askMs : SLOW_RENEWAL * record.durationMs;
}

/** Rule `takeover`: takes a lease that is free or has expired, and challenges one that is held. */
function contend(
  state: LeaseState,
  settings: LeaseSettings,
  { record, since, last }: Seen,
  ownPosition: LogIndex,
  take: (free: LeaseRecord) => LeaseRecord,
): LeaseRecord | null {
  if (record.state === 'free') return take({ ...record, durationMs: 0 });
  const { role, tenure } = state;
  const readsJournal = role.kind === 'candidate';
  const evidence: Evidence | null = readsJournal && isHeldBriefly(record) ? role : null;
  const takeOver = () => take({ ...expired(record, readsJournal), durationMs: 0 });
  // J6: with two voters, the compare-and-set on the lease breaks the tie.
  if (record.state === 'running' && record.cluster === evidence?.endedCluster) return takeOver();
  // A standby leaves a holder that is on time alone: each challenge can make a renewal fail its compare-and-set.
  const isOnTime = record.challenges.length === 0 && last - since < overdueMs(record, settings);
  if (tenure.isHolderAlive && isOnTime) return null;
  const position = evidence === null ? ownPosition : 0;
  const challenged = withChallenge(record, position);
  if (challenged !== null) return challenged;
  const waitMs =
    evidence === null ? takeoverMs(record, position) : briefTakeoverMs(record, evidence);
  return last - since < waitMs ? null : takeOver();
}

/** J5: the holder's permission to read must have expired. The longer wait only spares a holder that is busy. */
function briefTakeoverMs(record: LeaseRecord, { isCrashEvident = false }: Evidence): number {
  const { durationMs } = record;
  const waitMs = isCrashEvident ? leaseTimes(durationMs).freshMs * (1 + MARGIN) : durationMs;
  return waitMs + MARGIN * durationMs * rankOf(record, 0);
}

function started(record: LeaseRecord, { start }: Candidate): LeaseRecord {
  if (start === null || record.cluster === start.cluster) return record;
  const { cluster, firstIndex, holders } = start;
  return {
    ...heldBy(record, cluster, firstIndex),
    lockTtlMs: 0,
    grantTtlMs: 0,
    journal: cluster,
    holders,
  };
}

/** A cluster that gains its store in a rolling update has a complete journal only once an instance with the store leads. */
function withHolders(
  { cluster, holders, isJournalCurrent = false }: Member,
  record: LeaseRecord,
): LeaseRecord {
  return { ...record, journal: isJournalCurrent || isJournaled(record) ? cluster : 0, holders };
}

function renewed(
  state: LeaseState,
  { durationMs, service, host, machine }: LeaseSettings,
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
    machine,
  };
}

/**
 * Rule `replacement`: the record covers each lock before it is granted. A TTL that is no longer used leaves the record in two steps:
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
