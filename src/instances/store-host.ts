// Connects an instance to its checkpoint store: the checkpoints, the lease, and the gate that the lease opens.

import type { Clock } from '../base/clock.ts';
import type { LockDelay } from '../base/lock-delay.ts';
import type { Log } from '../base/log.ts';
import type { LocalProblem } from '../base/member-status.ts';
import { localProblem } from '../health/problems.ts';
import { supports } from '../members/features.ts';
import type { CheckpointSettings } from '../stores/checkpoint-options.ts';
import { Checkpoints } from './checkpoints.ts';
import type { InstanceCore } from './core/core.ts';
import type { InstanceSettings } from './core/io.ts';
import type { LockTerms } from './guests/messages.ts';
import type { Incarnation } from './incarnation.ts';
import type { KeptState } from './kept-state.ts';
import { LeaseGate } from './lease/gate.ts';
import { LeaseHost } from './lease/host.ts';
import { LEASE_EXPIRED, LEASE_UNUSED, leaseWaitText, lockWaitText } from './lease/texts.ts';

export interface StoreHostParts {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly settings: Pick<InstanceSettings, 'name' | 'id' | 'lease'>;
  readonly checkpoint: CheckpointSettings;
  readonly machine: KeptState;
  readonly log: Log;
  alarm(text: string): void;
  core(): InstanceCore;
  incarnation(): Incarnation;
  /** Whether the replica runs, as opposed to being replaced or having ended. */
  isRunning(): boolean;
  tickWithin(ms: number): void;
}

/** The other voters get the news of a lost lease before this instance closes its links. */
const LOST_LEASE_MS = 100;

export class StoreHost {
  readonly checkpoints: Checkpoints;
  /** Null, like the gate, unless the store has a lease. */
  readonly lease: LeaseHost | null = null;
  readonly gate: LeaseGate | null = null;
  readonly #host: StoreHostParts;

  constructor(host: StoreHostParts) {
    const { settings, checkpoint, core, incarnation } = host;
    this.#host = host;
    const saving = {
      service: settings.name,
      cluster: () => ({
        cluster: incarnation().cluster,
        formats: Math.max(incarnation().membership.formats, core().stateFormats),
      }),
      holdsLease: () => this.lease?.view.standing === 'fresh',
      raiseTokens: (above: number) => incarnation().raiseTokens(above),
    };
    this.checkpoints = new Checkpoints({ ...host, ...saving }, checkpoint);
    if (settings.lease === undefined) return;
    this.lease = new LeaseHost({
      ...host,
      store: checkpoint.store,
      durationMs: settings.lease.durationMs,
      core: () => core().lease!,
      send: (to, message) => incarnation().post(to, message),
      changed: () => host.tickWithin(core().lease!.view.isLost ? LOST_LEASE_MS : 0),
    });
    this.gate = new LeaseGate({
      ...host,
      isOpen: () => this.mayAcknowledge,
      problem: () => {
        const { wait } = core();
        return wait?.code === 'lease' ? leaseWaitText(wait.lease) : null;
      },
      isStandby: () => this.isStandby,
    });
  }

  /** True without a lease, and while no replica of a cluster runs: that has no results to hold up. */
  get mayAcknowledge(): boolean {
    return this.lease === null || this.lease.view.mayAcknowledge || !this.#usesLease;
  }

  get isStandby(): boolean {
    const core = this.#host.core();
    const wait = core.status.promisedCluster === 0 ? core.wait : null;
    return wait?.code === 'lease' && wait.lease.reason === 'standby';
  }

  get problems(): LocalProblem[] {
    const { settings, core } = this.#host;
    const lockWaitMs = this.#usesLease ? this.lease!.view.lockWaitMs : 0;
    const isUnused = settings.lease?.isRequired && core().status.founded !== 0 && !this.#usesLease;
    const isExpired = !this.mayAcknowledge && this.#host.incarnation().replica.driver.isLeader;
    return [
      ...localProblem('CHECKPOINT_FAILING', this.checkpoints.problem),
      ...localProblem('LEASE_FAILING', this.lease?.alarm),
      ...localProblem('LEASE_EXPIRED', isExpired && LEASE_EXPIRED),
      ...localProblem('LOCKS_DELAYED', lockWaitMs > 0 && lockWaitText(lockWaitMs)),
      ...localProblem('LEASE_UNUSED', isUnused && this.#host.isRunning() && LEASE_UNUSED),
    ];
  }

  /** The facts from which a client computes its own lockDelay(). */
  get lockTerms(): LockTerms | undefined {
    if (!this.#usesLease) return undefined;
    const { lockWaitMs, coveredTtlMs } = this.lease!.view;
    return { waitMs: lockWaitMs, ttlMsMax: coveredTtlMs };
  }

  lockDelay(ttlMs: number): LockDelay | null {
    return this.#usesLease ? this.lease!.lockDelay(ttlMs) : null;
  }

  /**
   * The only voter takes the start of a run with it when it fails, and its successor would run that again as a first
   * attempt. For a run from before this cluster, that might go on for ever: the run itself may end each holder.
   */
  saveRunStart(due: number, isAtMostOnce: boolean): Promise<void> | null {
    const { isOnlyVoter, firstIndex } = this.#host.incarnation();
    const isInherited = due * 1000 < firstIndex;
    if (!this.#usesLease || !isOnlyVoter || !(isAtMostOnce || isInherited)) return null;
    this.#host.tickWithin(0);
    return this.checkpoints.saveSoon();
  }

  /** Called after each tick of the instance's core, which sets the role for the lease. */
  tick(): void {
    const { core, incarnation, isRunning } = this.#host;
    this.lease?.step({ kind: 'tick' });
    if (!isRunning()) return;
    this.gate?.advance();
    const { status, maySaveState, savesForLeader } = core();
    const isLeader = status.founded !== 0 && incarnation().replica.driver.isLeader;
    const duty = isLeader ? 'leader' : 'substitute';
    this.checkpoints.tick(maySaveState && (isLeader || savesForLeader) ? duty : null, status);
  }

  /**
   * Called once the replica has stopped. Rule 1: only the last instance releases the lease, after its final save.
   * @param mayBeLast No other instance may have the state.
   */
  async close(mayBeLast: boolean): Promise<void> {
    const { core, incarnation, machine } = this.#host;
    const { cluster, isOnlyVoter } = incarnation();
    const isSaved =
      mayBeLast && core().maySaveState && (await this.checkpoints.saveLast()) === 'saved';
    const isLast = isSaved && isOnlyVoter && this.lease?.view.standing !== undefined;
    const token = machine.locks.tokenAt(machine.applied.index);
    await this.lease?.close(isLast ? { kind: 'last', cluster, token } : { kind: 'idle' });
    await this.checkpoints.close();
  }

  /** Ends all store calls at once. */
  stop(): void {
    this.checkpoints.stop();
    this.lease?.stop();
  }

  get #usesLease(): boolean {
    if (this.lease === null || !this.#host.isRunning()) return false;
    const { firstIndex, membership } = this.#host.incarnation();
    return firstIndex !== 0 && supports(membership.formats, 'storeLease');
  }
}
