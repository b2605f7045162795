// The lease in the checkpoint store, as a function of its inputs (io.ts). An instance loads the record, and saves the
// next one (next-record.ts) by compare-and-set. Members that do not renew learn of renewals by asking those that do.

import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type {
  LeaseAnswer,
  LeaseEffect,
  LeaseInput,
  LeaseMessage,
  LeaseRole,
  LeaseSettings,
  LeaseTime,
  Member,
} from './io.ts';
import { nextRecord, TTL_WINDOW_RENEWALS } from './next-record.ts';
import { encodeLease, isHeldBriefly, isJournaled, type LeaseRecord, NO_LEASE } from './record.ts';
import {
  ageMs,
  hasHeld,
  initialState,
  isFresh,
  type LeaseState,
  LONG_AGO,
  lockWaitMs,
  NO_TTL_WINDOW,
  newTenure,
  owns,
} from './state.ts';
import { LeaseView } from './view.ts';

/** The list travels in each answer and handshake. The store has a longer one. */
const REPLACED_KNOWN_MAX = 4;

export class LeaseCore {
  readonly view: LeaseView;
  readonly #settings: LeaseSettings;
  readonly #state: LeaseState;
  readonly #effects: LeaseEffect[] = [];

  constructor(settings: LeaseSettings, state: LeaseState = initialState()) {
    this.#settings = settings;
    this.#state = state;
    this.view = new LeaseView(state, settings);
  }

  /** The wait after an evident crash is short, so its end should not be noticed late. */
  get #pollMs(): number {
    return this.#settings.pollMs / (isCrashEvident(this.#state.role) ? 3 : 1);
  }

  /** Sets the time at which the next inputs happen and the view is read. */
  advanceTo(time: LeaseTime): void {
    this.#state.time = time;
  }

  step(input: LeaseInput): void {
    switch (input.kind) {
      case 'tick':
        return this.#tick();
      case 'loaded':
        this.#checkRevision(input.revision);
        return this.#loaded(input.revision, this.#interpret(input.record));
      case 'saved':
        return this.#saved(input.isSaved);
      case 'failed':
        return this.#failed(input.problem);
      case 'received':
        return this.#received(input.from, input.message);
      case 'lockWanted':
        this.#state.tenure.wantedTtlMs = Math.max(this.#state.tenure.wantedTtlMs, input.ttlMs);
        return;
      default:
        return unreachable(input);
    }
  }

  /** The effects since the last call. */
  ready(): LeaseEffect[] {
    return this.#effects.splice(0);
  }

  /** The longest that the next tick may take; null if nothing is due until the role changes. */
  get tickWithinMs(): number | null {
    const { role, mustRelease, tenure } = this.#state;
    const { id, renewMs, askMs, retryMs } = this.#settings;
    if (role.kind === 'idle' || role.kind === 'last') return mustRelease ? retryMs : null;
    if (isCrashEvident(role)) return Math.min(retryMs, this.#pollMs);
    if (this.#wantsCall || tenure.isLost) return retryMs;
    const dueMs = role.kind === 'member' && role.leader !== id ? askMs : renewMs;
    return Math.max(retryMs, dueMs - ageMs(this.#state, this.#settings));
  }

  setRole(role: LeaseRole): void {
    const state = this.#state;
    const before = state.role;
    const isFollower = role.kind === 'member' && role.leader !== this.#settings.id;
    state.role = role;
    if (isCrashEvident(role) && !isCrashEvident(before)) state.nextCallAt = LONG_AGO;
    if (isFollower) state.tenure.ttlWindow = NO_TTL_WINDOW;
    if (role.kind === 'last') Object.assign(state, { mustRelease: true, nextCallAt: LONG_AGO });
    if (before.kind === 'candidate' && role.kind === 'member' && isSameCluster(before, role)) {
      state.bootstraps += 1;
      state.mustRelease = false;
      if (state.seen?.record.cluster !== role.cluster) state.tenure.freshUntil = LONG_AGO;
    } else if ('cluster' in role ? !isSameCluster(before, role) : role.kind !== before.kind) {
      state.tenure = newTenure();
      // The leader's answer usually makes a store call needless.
      state.nextCallAt = isFollower ? state.time.monotonic + this.#settings.pollMs : LONG_AGO;
    }
  }

  /** Another instance knows that these clusters are replaced. */
  heardOfReplaced(clusters: readonly number[]): void {
    const { role } = this.#state;
    if (role.kind === 'member' && clusters.includes(role.cluster)) this.#replaced(role);
  }

  #tick(): void {
    const state = this.#state;
    const { role, time } = state;
    if (role.kind === 'member' && !state.tenure.isLost) this.#askIfDue(role);
    if (state.call !== null) return;
    if (this.#wantsCall) {
      if (time.monotonic < state.nextCallAt) return;
      state.call = { sentAt: time, record: null };
      this.#effects.push({ kind: 'load' });
    } else if (role.kind !== 'member' || role.leader !== this.#settings.id) this.#storeWorks();
  }

  get #wantsCall(): boolean {
    const state = this.#state;
    const { role, tenure } = state;
    const { id, renewMs, stepInMs, pollMs } = this.#settings;
    if (role.kind === 'idle' || role.kind === 'last') return state.mustRelease;
    if (role.kind === 'observer') return true;
    if (tenure.isLost) return false;
    const age = ageMs(state, this.#settings);
    if (role.kind === 'candidate')
      return age >= renewMs || (role.start !== null && !this.view.isClusterRecorded);
    const votes = role.voters.includes(id);
    if (tenure.wantedTtlMs > tenure.grantTtlMs) return true;
    if (role.leader === id) return age >= renewMs || this.#isJournalUnrecorded(role);
    // Rule `renewal`: another voter renews if the leader does not. Non-voters come last, for voters that have no store yet.
    return age >= stepInMs + (votes ? 0 : pollMs);
  }

  #isJournalUnrecorded({ isJournalCurrent = false, mayRenew }: Member): boolean {
    const { seen } = this.#state;
    return mayRenew && isJournalCurrent && seen !== null && !isJournaled(seen.record);
  }

  // -------------------------------------------------------------------------- the store

  #checkRevision(revision: number): void {
    const { seen, role } = this.#state;
    const isOwn =
      role.kind === 'member' && seen !== null && owns(this.#state, this.#settings, seen.record);
    if (isOwn && revision < seen.revision) this.#effects.push({ kind: 'storeLostData' });
  }

  /** A record that has vanished or is damaged does not prove that its holder has stopped. */
  #interpret(loaded: LeaseRecord | 'damaged' | null): LeaseRecord {
    if (loaded !== null && loaded !== 'damaged') return loaded;
    const known = { ...(this.#state.seen?.record ?? NO_LEASE), challenges: [] };
    const isOwn = isFresh(this.#state) && owns(this.#state, this.#settings, known);
    if (loaded === null || isOwn) return known;
    const durationMs = Math.max(known.durationMs, this.#settings.durationMs);
    const lockWaitMs = Math.max(known.lockWaitMs, known.lockTtlMs, durationMs);
    const { service } = this.#settings;
    return { ...known, state: 'bootstrapping', taker: '', durationMs, lockWaitMs, service };
  }

  #loaded(revision: number, record: LeaseRecord): void {
    const state = this.#state;
    const { role, time, tenure, seen: before } = state;
    const isOwn = owns(state, this.#settings, record);
    state.call = null;
    state.nextCallAt = time.monotonic + this.#pollMs;
    // An outage lasts until a save works, or the store shows a rival.
    const showsChange = state.failure?.isOfSave !== true || revision !== before?.revision;
    const renews = isOwn && (role.kind !== 'member' || role.mayRenew);
    if (showsChange && !renews) this.#storeWorks();
    this.#see(revision, record);
    if (!isOwn) {
      const isAnswered = before !== null && clearsChallenge(before.record, record);
      const isRenewed =
        before !== null && revision > before.revision && isBriefRenewal(before.record, record);
      tenure.isHolderAlive ||= isAnswered || isRenewed;
      state.mustRelease = false;
      if (role.kind === 'candidate' && hasHeld(state)) tenure.isLost = true;
      if (role.kind === 'member' && this.#showsSuccessor(role, record, isAnswered))
        return this.#replaced(role);
    }
    const next = this.#wantsCall ? nextRecord(state, this.#settings, state.seen!) : null;
    if (next === null) return;
    if (role.kind === 'candidate') state.mustRelease = owns(state, this.#settings, next);
    state.call = { sentAt: time, record: next };
    this.#effects.push({ kind: 'save', revision: revision + 1, record: next });
  }

  /** Rule `replacement`. A cluster that has never held the lease yields only to a holder that is running. */
  #showsSuccessor(own: Member, record: LeaseRecord, isAnswered: boolean): boolean {
    if (record.cluster === own.cluster) return false;
    return (
      record.replaced.includes(own.cluster) ||
      (hasHeld(this.#state) && record.firstIndex > own.firstIndex) ||
      (isAnswered && record.state === 'running')
    );
  }

  #see(revision: number, record: LeaseRecord): void {
    const state = this.#state;
    const { seen } = state;
    const last = state.time.monotonic;
    const isUnchanged =
      seen?.revision === revision &&
      last - seen.last <= this.#settings.gapMs &&
      encodeLease(seen.record) === encodeLease(record);
    if (record.grantTtlMs !== seen?.record.grantTtlMs || record.lockTtlMs !== seen.record.lockTtlMs)
      state.tenure.ttlWindow = NO_TTL_WINDOW;
    state.seen = { revision, record, since: isUnchanged ? seen.since : last, last };
    this.#noteReplaced(record.replaced);
  }

  #saved(isSaved: boolean): void {
    const state = this.#state;
    const { role, tenure, time } = state;
    const { sentAt } = state.call!;
    const record = state.call!.record!;
    const { revision, record: before } = state.seen!;
    state.call = null;
    this.#storeWorks();
    if (!isSaved) {
      state.nextCallAt = time.monotonic + this.#settings.retryMs;
      return;
    }
    this.#see(revision + 1, record);
    if (record.state === 'free') state.mustRelease = false;
    // A challenge is no renewal, also if the instance has joined the holder since it sent the challenge.
    if (!owns(state, this.#settings, record) || record.challenges.length > 0) return;
    state.nextCallAt = LONG_AGO;
    if (tenure.isLost || role.kind === 'observer') return;
    tenure.renewedAt = sentAt.monotonic;
    // Rule `freshness`: a candidate may have begun to count at any time after the renewal was sent.
    const { freshMs } = this.#settings;
    this.#learn(Math.max(tenure.freshUntil, sentAt.elapsed + freshMs), record.grantTtlMs);
    this.#learnLockWait(sentAt.monotonic + record.lockWaitMs);
    if (role.kind === 'member' && role.leader === this.#settings.id) this.#countRenewal(role);
    if (before.state === 'running' && !owns(state, this.#settings, before))
      this.#effects.push({
        kind: 'tookOver',
        from: before.host,
        lockWaitMs: record.lockWaitMs,
        isJournaled: isJournaled(before),
      });
  }

  #countRenewal({ lockTtlMs }: Member): void {
    const { tenure } = this.#state;
    const { renewals, peakMs } =
      tenure.ttlWindow.renewals < TTL_WINDOW_RENEWALS ? tenure.ttlWindow : NO_TTL_WINDOW;
    tenure.ttlWindow = { renewals: renewals + 1, peakMs: Math.max(peakMs, lockTtlMs) };
  }

  #failed(problem: string): void {
    const state = this.#state;
    const { time, seen, failure } = state;
    const { pollMs, gapMs } = this.#settings;
    const { sentAt, record } = state.call!;
    const isOfSave = record !== null;
    state.call = null;
    state.nextCallAt = time.monotonic + pollMs / 2;
    // Rule `takeover`: the holder may have been unable to renew as well, so the wait for a takeover starts again.
    if (seen !== null) state.seen = { ...seen, last: LONG_AGO };
    // After a pause, the first calls often fail on connections that have ended meanwhile.
    const wasPaused = time.elapsed - (failure?.last ?? sentAt.elapsed) > gapMs;
    const since = wasPaused ? time.elapsed : (failure?.since ?? sentAt.elapsed);
    state.failure = { since, last: time.elapsed, isOfSave, problem };
  }

  #storeWorks(): void {
    this.#state.failure = null;
  }

  // -------------------------------------------------------------------------- the peers

  #askIfDue({ leader, linked }: Member): void {
    const { tenure, time } = this.#state;
    const { id, askMs, stepInMs, pollMs, retryMs } = this.#settings;
    const age = ageMs(this.#state, this.#settings);
    const lacksTtl = tenure.wantedTtlMs > tenure.grantTtlMs;
    if (age < askMs && !lacksTtl) return;
    if (time.elapsed - tenure.askedAt < (age >= stepInMs ? retryMs : pollMs)) return;
    tenure.askedAt = time.elapsed;
    const to = linked.filter(voter => voter !== id && (voter === leader || age >= stepInMs));
    this.#send(to, { kind: 'leaseQuestion', askedAt: time.elapsed });
  }

  #received(from: NodeId, message: LeaseMessage): void {
    const { role, tenure, time } = this.#state;
    if (role.kind !== 'member') return;
    const { askedAt } = message;
    if (message.kind === 'leaseQuestion') return this.#send([from], this.#answer(askedAt));
    this.heardOfReplaced(message.replaced);
    if (tenure.isLost) return;
    this.#noteReplaced(message.replaced);
    // A peer with other settings may rely on a renewal for longer than a successor waits.
    const freshMs = Math.min(message.freshMs, this.#settings.freshMs);
    if (freshMs > 0 && askedAt + freshMs > tenure.freshUntil)
      this.#learn(askedAt + freshMs, message.grantTtlMs);
    if (message.lockWaitMs !== null) this.#learnLockWait(time.monotonic + message.lockWaitMs);
  }

  #answer(askedAt: number): LeaseAnswer {
    const state = this.#state;
    return {
      kind: 'leaseAnswer',
      askedAt,
      freshMs: Math.max(0, state.tenure.freshUntil - state.time.elapsed),
      downMs: 0,
      grantTtlMs: state.tenure.grantTtlMs,
      lockWaitMs: lockWaitMs(state),
      replaced: this.view.replaced,
    };
  }

  #send(to: readonly NodeId[], message: LeaseMessage): void {
    if (to.length > 0) this.#effects.push({ kind: 'send', to, message });
  }

  // -------------------------------------------------------------------------- knowledge

  #learn(freshUntil: number, grantTtlMs: number): void {
    const { tenure } = this.#state;
    Object.assign(tenure, { freshUntil, grantTtlMs, isHolderAlive: false });
    if (grantTtlMs >= tenure.wantedTtlMs) tenure.wantedTtlMs = 0;
  }

  #learnLockWait(locksFrom: number): void {
    const { tenure } = this.#state;
    tenure.locksFrom = Math.min(tenure.locksFrom ?? locksFrom, locksFrom);
  }

  #noteReplaced(clusters: readonly number[]): void {
    const all = new Set([...clusters, ...this.#state.replaced]);
    this.#state.replaced = [...all].slice(0, REPLACED_KNOWN_MAX);
  }

  /** No takeover happens under a fresh lease, so news of one then comes from an instance that has another store. */
  #replaced({ cluster, linked }: Member): void {
    const { tenure } = this.#state;
    if (tenure.isLost || isFresh(this.#state)) return;
    tenure.isLost = true;
    this.#noteReplaced([cluster]);
    // Voters that can't reach the store would go on waiting for it.
    const others = linked.filter(voter => voter !== this.#settings.id);
    this.#send(others, this.#answer(LONG_AGO));
  }
}

function clusterOf(role: LeaseRole): number | undefined {
  if (role.kind === 'idle' || role.kind === 'observer') return undefined;
  return (role.kind === 'candidate' ? role.start : role)?.cluster;
}

function isCrashEvident(role: LeaseRole): boolean {
  return 'isCrashEvident' in role && role.isCrashEvident === true;
}

function isSameCluster(a: LeaseRole, b: LeaseRole): boolean {
  return clusterOf(a) === clusterOf(b);
}

function clearsChallenge(before: LeaseRecord, after: LeaseRecord): boolean {
  return before.challenges.length > 0 && after.challenges.length === 0 && after.state !== 'free';
}

function isBriefRenewal(before: LeaseRecord, after: LeaseRecord): boolean {
  return isHeldBriefly(after) && after.challenges.length === 0 && before.cluster === after.cluster;
}
