// The permissions that follow from an instance's knowledge of the lease, at the time that the core was last given.

import type { LeaseSettings, LeaseStanding, LeaseWait } from './io.ts';
import { overdueMs } from './next-record.ts';
import { type Holder, isHeldBriefly, isJournaled } from './record.ts';
import { hasHeld, isFresh, type LeaseState, lockWaitMs, owns } from './state.ts';

const LOOPBACK = /^(127\.|\[::1\]:|localhost:)/;

export class LeaseView {
  readonly #state: LeaseState;
  readonly #settings: LeaseSettings;

  constructor(state: LeaseState, settings: LeaseSettings) {
    this.#state = state;
    this.#settings = settings;
  }

  /** Another candidate or cluster has got the lease. */
  get isLost(): boolean {
    return this.#state.tenure.isLost;
  }

  get mustRelease(): boolean {
    return this.#state.mustRelease;
  }

  /** The clusters that are known to be replaced. */
  get replaced(): readonly number[] {
    const { replaced, role } = this.#state;
    if (role.kind !== 'member' || this.isLost) return replaced;
    return replaced.filter(cluster => cluster !== role.cluster);
  }

  /** Why the store fails, once that has lasted for a while; otherwise null. */
  get storeProblem(): string | null {
    const { failure } = this.#state;
    const isLasting = failure !== null && failure.last - failure.since >= this.#settings.downMs;
    return isLasting ? failure.problem : null;
  }

  /** For a candidate that may not go on, or a member that may not acknowledge. */
  get wait(): LeaseWait {
    const { failure, seen, tenure, role } = this.#state;
    if (failure !== null) return { reason: 'store', detail: failure.problem };
    const isRival =
      seen !== null &&
      seen.record.state !== 'free' &&
      !owns(this.#state, this.#settings, seen.record) &&
      (role.kind !== 'member' || seen.record.challenges.length > 0 || tenure.isHolderAlive);
    if (!isRival) return { reason: 'stale', detail: '' };
    const { service, host, challenges } = seen.record;
    if (service !== this.#settings.service) return { reason: 'otherService', detail: service };
    const isLate =
      challenges.length > 0 && seen.last - seen.since >= overdueMs(seen.record, this.#settings);
    return { reason: tenure.isHolderAlive && !isLate ? 'standby' : 'takeover', detail: host };
  }

  // -------------------------------------------------------------------------- the journal

  /** Whether the store works, and shows that the rules of the journal apply to this service. */
  get seesJournal(): boolean {
    const { seen, failure } = this.#state;
    return failure === null && seen?.record.journal !== undefined;
  }

  /** Whether the last cluster may have acknowledged writes that only the journal has. */
  get needsJournal(): boolean {
    const { seen } = this.#state;
    return seen !== null && isJournaled(seen.record);
  }

  /** Whether the last record that was seen names a running cluster. */
  get isHeld(): boolean {
    return this.#state.seen?.record.state === 'running';
  }

  /** Whether the last renewal came from an instance that writes no journal at all. */
  get isHeldWithoutJournal(): boolean {
    const record = this.#state.seen?.record;
    return record?.state === 'running' && record.journal === undefined;
  }

  /** The holders of another's lease, if that has not been seen to be renewed in time and their addresses mean something here. */
  get suspects(): readonly Holder[] {
    const { seen, tenure } = this.#state;
    if (
      seen === null ||
      !isHeldBriefly(seen.record) ||
      owns(this.#state, this.#settings, seen.record)
    )
      return [];
    const { holders = [], challenges, machine } = seen.record;
    const isOnTime = challenges.length === 0 && seen.last - seen.since < this.#settings.askMs;
    const isElsewhere =
      machine !== this.#settings.machine && holders.some(({ address }) => LOOPBACK.test(address));
    return (tenure.isHolderAlive && isOnTime) || isElsewhere ? [] : holders;
  }

  /** Monotonic: when the store has last shown the record. */
  get answeredAt(): number {
    return this.#state.seen?.last ?? 0;
  }

  get renewedAt(): number {
    return this.#state.tenure.renewedAt;
  }

  /** On the elapsed clock: until when the newest known renewal can be relied on. */
  get freshUntil(): number {
    return this.#state.tenure.freshUntil;
  }

  // -------------------------------------------------------------------------- a candidate

  /** Whether a candidate may load the checkpoint and propose a cluster. */
  get mayPropose(): boolean {
    return !this.isLost && hasHeld(this.#state);
  }

  /** Whether a candidate may write its fence and start its cluster. */
  get mayStart(): boolean {
    return !this.isLost && this.isClusterRecorded;
  }

  get isClusterRecorded(): boolean {
    const { role, seen } = this.#state;
    if (role.kind !== 'candidate' || role.start === null || seen === null) return false;
    return seen.record.cluster === role.start.cluster && isFresh(this.#state);
  }

  /** No earlier holder has given out a higher fencing token. */
  get token(): number {
    return this.#state.seen?.record.token ?? 0;
  }

  // -------------------------------------------------------------------------- a member

  /** Rule `freshness`. */
  get mayAcknowledge(): boolean {
    return this.#state.role.kind === 'member' && isFresh(this.#state);
  }

  /** Rule `replacement`: the time until the locks of earlier clusters have expired. */
  get lockWaitMs(): number {
    return lockWaitMs(this.#state) ?? 0;
  }

  /** Rule `replacement`: whether a successor would wait for a lock with this TTL to expire. */
  coversLock(ttlMs: number): boolean {
    return ttlMs <= this.#state.tenure.grantTtlMs;
  }

  /** The longest TTL for which coversLock() is true. */
  get coveredTtlMs(): number {
    return this.#state.tenure.grantTtlMs;
  }

  /** Undefined unless the instance is in a cluster that uses the lease. */
  get standing(): LeaseStanding | undefined {
    if (this.#state.role.kind !== 'member') return undefined;
    if (isFresh(this.#state)) return 'fresh';
    return hasHeld(this.#state) ? 'stale' : 'unknown';
  }

  /** Whether a lost lease may belong to a cluster with lower indexes, whose checkpoints would seem older than this state. */
  get isLostToOlder(): boolean {
    const { role, seen } = this.#state;
    if (role.kind !== 'member') return false;
    const isSeen = seen?.record.replaced.includes(role.cluster) === true;
    return isSeen ? seen.record.firstIndex < role.firstIndex : !hasHeld(this.#state);
  }
}
