// Batches the lock renewals of a node, so that a thousand idle locks need about as many log entries as ten.

import type { Clock, Timer } from '../../base/clock.ts';
import { KontikiError } from '../../base/errors.ts';
import type { Give } from '../host.ts';
import { RENEWALS } from './claim.ts';
import type { LockClaim } from './lock-claim.ts';

/** A larger batch would take more than a few milliseconds to apply. */
const CLAIMS_AN_ENTRY_MAX = 500;
/** A renewal waits for a batch for up to this fraction of its TTL, counted from when the last batch was sent. */
const WAITING_PART = 1 / 20;

export interface RenewalParts {
  readonly clock: Clock;
  readonly give: Give;
  /** False while a member may run a release that would pass over `renewMany`. */
  canBatch(): boolean;
}

interface Waiting {
  readonly claim: LockClaim;
  resolve(hasPlace: boolean): void;
  reject(error: unknown): void;
}

export class Renewals {
  readonly #parts: RenewalParts;
  readonly #waiting: Waiting[] = [];
  #sentAt = Number.NEGATIVE_INFINITY;
  #next: { readonly at: number; readonly timer: Timer } | null = null;

  constructor(parts: RenewalParts) {
    this.#parts = parts;
  }

  /** Resolves to whether the lock request is still queued or granted. */
  renew(claim: LockClaim): Promise<boolean> {
    if (!this.#parts.canBatch()) return this.#renewAlone(claim);
    return new Promise((resolve, reject) => {
      if (this.#waiting.push({ claim, resolve, reject }) === CLAIMS_AN_ENTRY_MAX) this.#send();
      else this.#sendBy(this.#sentAt + claim.ttlMs * WAITING_PART);
    });
  }

  stop(): void {
    this.#next?.timer.cancel();
    this.#next = null;
  }

  async #renewAlone({ name, id, token, ttlMs }: LockClaim): Promise<boolean> {
    const order = { do: 'renew', name, id } as const;
    const options = { timeoutMs: ttlMs / RENEWALS };
    return (await this.#parts.give({ kind: 'lock', order }, options)) === token;
  }

  #sendBy(at: number): void {
    if (this.#next !== null && this.#next.at <= at) return;
    const { clock } = this.#parts;
    const inMs = at - clock.now();
    if (inMs <= 0) return this.#send();
    this.stop();
    this.#next = { at, timer: clock.after(inMs, () => this.#send()) };
  }

  #send(): void {
    this.stop();
    this.#sentAt = this.#parts.clock.now();
    void this.#renewMany(this.#waiting.splice(0));
  }

  async #renewMany(batch: readonly Waiting[]): Promise<void> {
    const order = { do: 'renewMany', tokens: batch.map(({ claim }) => claim.token) } as const;
    const timeoutMs = Math.max(...batch.map(patienceMs));
    const timers = batch.filter(one => patienceMs(one) < timeoutMs).map(one => this.#limit(one));
    try {
      const ended = new Set(
        await this.#parts.give<number[]>({ kind: 'lock', order }, { timeoutMs }),
      );
      for (const { claim, resolve } of batch) resolve(!ended.has(claim.token));
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
    for (const timer of timers) timer.cancel();
  }

  /** Times out one renewal of a batch. A lock with a short TTL must retry early, without failing the others. */
  #limit(waiting: Waiting): Timer {
    return this.#parts.clock.after(patienceMs(waiting), () =>
      waiting.reject(new KontikiError('TIMEOUT', 'unknown', 'a renewal was not answered in time.')),
    );
  }
}

function patienceMs({ claim }: Waiting): number {
  return claim.ttlMs / RENEWALS;
}
