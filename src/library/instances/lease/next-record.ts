// The record that an instance writes in place of the one that it has just loaded (docs/adr/0036).

import { unreachable } from '../../../core/raft/assert.ts';
import type { LogIndex } from '../../../core/raft/types.ts';
import type { Candidate, Evidence, LeaseSettings, Member } from './io.ts';
import { journalTimes, leaseTimes } from './io.ts';
import {
  expired,
  heldBy,
  isHeldBriefly,
  isJournaled,
  type LeaseRecord,
  rankOf,
  withChallenge,
} from './record.ts';
import {
  downMs,
  type LeaseState,
  lockWaitMs,
  owns,
  reliesOnLongRenewal,
  type Seen,
  takerOf,
  usesJournal,
} from './state.ts';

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
    case 'observer': {
      if (isOwn) return { ...record, state: 'free', challenges: [] };
      // The wait for a takeover then passes while the instances agree on a proposer. A quorum that is only late gets no
      // challenge yet, because that would stop release 0.12 from continuing without the store.
      const isLate = record.holders?.length === 1 && seen.last - seen.since >= settings.askMs;
      const isSuspect = role.isCrashEvident || isLate;
      return isSuspect && isHeldBriefly(record) ? withChallenge(record, 0) : null;
    }
    case 'last': {
      if (!isOwn) return null;
      // The writes and the locks that are still held are in the last checkpoint, or else in the journal.
      const journal = record.journal === undefined || role.leavesJournal ? record.journal : 0;
      return { ...renewed(state, settings, record, role.token), state: 'free', journal };
    }
    case 'candidate':
      if (isOwn) return renewed(state, settings, started(record, role), 0);
      // A cluster that was planned without the lease may have tokens below those of the last holder.
      if (role.start !== null) return null;
      return contend(state, settings, seen, role.position, free => {
        const { id, address, withJournal } = settings;
        const taken = { ...free, holders: withJournal && [{ id, address }] };
        return {
          ...renewed(state, settings, taken, 0),
          state: 'bootstrapping',
          taker: takerOf(state, settings),
        };
      });
    case 'member': {
      // Rule 1: without a quorum the lease must expire, so that a successor can take it.
      if (!role.mayRenew) return null;
      const renew = (own: LeaseRecord) =>
        renewed(
          state,
          settings,
          withHolders(state, settings, role, withTtls(state, role, own)),
          role.token,
        );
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

/** The time without a renewal after which a standby challenges the holder. */
export function overdueMs(record: LeaseRecord, { askMs, withJournal }: LeaseSettings): number {
  return withJournal === undefined || isHeldBriefly(record)
    ? askMs
    : leaseTimes(record.durationMs).askMs;
}

/** Rule 2: takes a lease that is free or has expired, and challenges one that is held. */
function contend(
  state: LeaseState,
  settings: LeaseSettings,
  { record, since, last }: Seen,
  ownPosition: LogIndex,
  take: (free: LeaseRecord) => LeaseRecord,
): LeaseRecord | null {
  if (record.state === 'free') return take({ ...record, durationMs: 0 });
  const { role, tenure } = state;
  const readsJournal = role.kind === 'candidate' && usesJournal(state, settings);
  const evidence: Evidence | null = readsJournal && isHeldBriefly(record) ? role : null;
  const knowsLocks =
    readsJournal && (!mayHaveContinued(state, record) || evidence?.endedCluster === record.cluster);
  const takeOver = () => take({ ...expired(record, knowsLocks), durationMs: 0 });
  // J6: with two voters, the compare-and-set on the lease breaks the tie.
  if (record.state === 'running' && record.cluster === evidence?.endedCluster) return takeOver();
  // A standby leaves a holder that is on time alone: each challenge can make a renewal fail its compare-and-set.
  const isOnTime = record.challenges.length === 0 && last - since < overdueMs(record, settings);
  if (tenure.isHolderAlive && isOnTime) return null;
  const position = evidence === null || evidence.isAheadOfStore ? ownPosition : 0;
  const challenged = withChallenge(record, position);
  if (challenged !== null) return challenged;
  if (evidence !== null)
    return last - since < briefTakeoverMs(state, record, position, evidence) ? null : takeOver();
  if (last - since < takeoverMs(record, position)) return null;
  return takeOver();
}

/** J5: the holder's permission to read must have expired. The longer wait only spares a holder that is busy. */
function briefTakeoverMs(
  state: LeaseState,
  record: LeaseRecord,
  position: LogIndex,
  { isCrashEvident = false }: Evidence,
): number {
  const { durationMs } = record;
  const isQuick = isCrashEvident && !mayHaveContinued(state, record);
  const waitMs = isQuick ? journalTimes(durationMs).freshMs * (1 + MARGIN) : durationMs;
  return waitMs + MARGIN * durationMs * rankOf(record, position);
}

/** A quorum of release 0.12 may have continued through an outage of the store. It needs time to notice its end, and may hold locks. */
function mayHaveContinued(
  { time, failedAt }: LeaseState,
  { holders = [], durationMs }: LeaseRecord,
): boolean {
  return holders.length > 1 && time.elapsed - failedAt < 2 * durationMs;
}

function started(record: LeaseRecord, { start }: Candidate): LeaseRecord {
  if (start === null || record.cluster === start.cluster) return record;
  const { cluster, firstIndex, holders } = start;
  const journal = holders && cluster;
  return { ...heldBy(record, cluster, firstIndex), lockTtlMs: 0, grantTtlMs: 0, journal, holders };
}

/** Only the leader knows whether the journal is complete, and one of release 0.12 goes on without it. An instance that writes none relies on a renewal for longer. */
function withHolders(
  state: LeaseState,
  settings: LeaseSettings,
  { cluster, leader, holders, isJournalCurrent }: Member,
  record: LeaseRecord,
): LeaseRecord {
  if (holders === undefined) return { ...record, journal: undefined, holders };
  const isCurrent = isJournalCurrent ?? (isJournaled(record) && downMs(state, leader) === 0);
  const isBrief = isCurrent && !reliesOnLongRenewal(state, settings);
  return { ...record, journal: isBrief ? cluster : 0, holders };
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
    machine: record.holders && machine,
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
