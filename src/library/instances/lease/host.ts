// Hosts the rules of the lease (instances/lease/io.ts). It has a timer of its own, because the lease must be
// renewed while the instance replaces its replica, and released after the instance has ended.

import { type Clock, type Timer, waitAtMost, wallOf } from '../../../core/base/clock.ts';
import type { LockDelay } from '../../../core/base/lock-delay.ts';
import type { Log } from '../../../core/base/log.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import type { LeaseCore } from './core.ts';
import type { LeaseEffect, LeaseInput, LeaseMessage, LeaseRole } from './io.ts';
import { isJournaled } from './record.ts';
import { LeaseStore } from './store.ts';
import { leaseError, leaseWaitText, lockWaitError, outageText, takeoverText } from './texts.ts';
import type { LeaseView } from './view.ts';

export interface LeaseHostParts {
  readonly clock: Clock;
  readonly store: CheckpointStore;
  readonly durationMs: number;
  core(): LeaseCore;
  send(to: readonly NodeId[], message: LeaseMessage): void;
  /** A permission has changed. */
  changed(): void;
  /** The lease is being read. A store may answer other calls of this turn in the same round trip. */
  loading(): void;
  storeLostData(): void;
  readonly log: Log;
  alarm(text: string): void;
}

/** The two clocks are not read at the same instant, and the wall clock counts whole milliseconds. */
const CLOCK_NOISE_MS = 20;
const ALARM_EVERY_MS = 60_000;
const LOCK_RETRY_MS = 20;
const RELEASE_MS_MAX = 5000;

export class LeaseHost {
  /** The cluster that was last seen to release the lease with its state in the journal; otherwise 0. */
  handedOverBy = 0;
  readonly #parts: LeaseHostParts;
  readonly #store: LeaseStore;
  #next: { readonly at: number; readonly timer: Timer } | null = null;
  /** The wall clock minus the monotonic one, and the sum of the increases of that difference. */
  #wallOffsetMs: number;
  #suspendedMs = 0;
  #permissions = '';
  #alarmedAt = Number.NEGATIVE_INFINITY;
  #released: (() => void) | null = null;
  #isStopped = false;

  constructor(parts: LeaseHostParts) {
    this.#parts = parts;
    this.#store = new LeaseStore(parts.store, parts.clock, parts.durationMs);
    this.#wallOffsetMs = wallOf(parts.clock) - parts.clock.now();
  }

  /** Reads the clocks, so the result is right directly after a pause too. */
  get view(): LeaseView {
    return this.sync().view;
  }

  /** The text for health(); null while the store works. */
  get alarm(): string | null {
    const { storeProblem, standing } = this.view;
    return storeProblem === null || standing === undefined ? null : outageText(storeProblem);
  }

  /** Gives the core the present time. */
  sync(): LeaseCore {
    const { clock } = this.#parts;
    const monotonic = clock.now();
    const jumpMs = wallOf(clock) - monotonic - this.#wallOffsetMs;
    if (Math.abs(jumpMs) > CLOCK_NOISE_MS) {
      this.#wallOffsetMs += jumpMs;
      this.#suspendedMs += Math.max(0, jumpMs);
    }
    const core = this.#parts.core();
    core.advanceTo({ monotonic, elapsed: monotonic + this.#suspendedMs });
    return core;
  }

  step(input: LeaseInput): void {
    if (this.#isStopped) return;
    const core = this.sync();
    core.step(input);
    const record = input.kind === 'loaded' && input.record !== 'damaged' ? input.record : null;
    if (record !== null && record.state !== 'bootstrapping')
      this.handedOverBy = record.state === 'free' && isJournaled(record) ? record.cluster : 0;
    if (input.kind !== 'tick') core.step({ kind: 'tick' });
    for (const effect of core.ready()) this.#perform(effect);
    this.#tickWithin(core.tickWithinMs);
    this.#report(core.view);
  }

  /** Why a lock with this TTL may not be granted yet; null if it may. */
  lockDelay(ttlMs: number): LockDelay | null {
    const { view } = this;
    const { lockWaitMs } = view;
    if (lockWaitMs > 0)
      return { ms: lockWaitMs, graceMs: 0, error: () => lockWaitError(this.view.lockWaitMs) };
    if (view.mayAcknowledge && view.coversLock(ttlMs)) return null;
    if (!view.coversLock(ttlMs)) this.step({ kind: 'lockWanted', ttlMs });
    const error = () => leaseError('not-applied', leaseWaitText(this.view.wait));
    return { ms: LOCK_RETRY_MS, graceMs: this.#parts.durationMs, error };
  }

  /** Releases the lease if this role has to, and stops. If the store fails, the lease expires instead. */
  async close(role: LeaseRole & { readonly kind: 'idle' | 'last' }): Promise<void> {
    const { clock, durationMs } = this.#parts;
    this.sync().setRole(role);
    if (!this.#isStopped && this.view.mustRelease) {
      const released = new Promise<void>(resolve => {
        this.#released = resolve;
        this.step({ kind: 'tick' });
      });
      await waitAtMost(clock, Math.min(durationMs / 2, RELEASE_MS_MAX), released);
    }
    this.stop();
  }

  stop(): void {
    this.#isStopped = true;
    this.#next?.timer.cancel();
    this.#store.stop();
    this.#released?.();
  }

  #perform(effect: LeaseEffect): void {
    if (effect.kind === 'send') this.#parts.send(effect.to, effect.message);
    else if (effect.kind === 'storeLostData') this.#parts.storeLostData();
    else if (effect.kind !== 'tookOver')
      void this.#store.perform(effect).then(input => this.step(input));
    else if (effect.isJournaled) this.#parts.log('warn', takeoverText(effect));
    else this.#parts.alarm(takeoverText(effect));
    if (effect.kind === 'load') this.#parts.loading();
  }

  #tickWithin(ms: number | null): void {
    const { clock } = this.#parts;
    if (ms === null || (this.#next !== null && this.#next.at <= clock.now() + ms + 1)) return;
    this.#next?.timer.cancel();
    const timer = clock.after(ms, () => {
      this.#next = null;
      this.step({ kind: 'tick' });
    });
    this.#next = { at: clock.now() + ms, timer };
  }

  #report(view: LeaseView): void {
    const { clock, changed } = this.#parts;
    const { alarm } = this;
    if (alarm !== null && clock.now() - this.#alarmedAt >= ALARM_EVERY_MS) {
      this.#alarmedAt = clock.now();
      this.#parts.alarm(alarm);
    }
    if (!view.mustRelease) this.#released?.();
    const before = this.#permissions;
    this.#permissions = [
      view.mayPropose,
      view.mayStart,
      view.mayAcknowledge,
      view.isLost,
      view.seesJournal,
      view.suspects.length,
    ].join();
    if (this.#permissions !== before) changed();
  }
}
