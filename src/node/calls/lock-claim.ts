// A place in the line for a lock, kept from this node: renewed in time, and given up here before the others may
// think that it has ended.

import { type Clock, pause, type Timer } from '../../base/clock.ts';
import { KontikiError } from '../../base/errors.ts';
import { HeldTime } from '../../duties/held-time.ts';
import type { LockOrder, LockTable } from '../../duties/lock-table.ts';
import { PASSING } from './session-client.ts';

const RENEWALS = 3;
const RETRY_MS = 50;

/** What a claim needs of its node. */
export interface ClaimHost {
  readonly clock: Clock;
  readonly table: LockTable;
  /** Resolves to the token of the claim. */
  order(order: LockOrder, timeoutMs: number): Promise<number>;
  ended(claim: LockClaim): void;
}

export class LockClaim {
  readonly name: string;
  readonly #id: string;
  readonly #ttlMs: number;
  readonly #host: ClaimHost;
  /** 0 while there is no place in the line. */
  token = 0;
  /** The claim has held the lock; from then on it has nothing to gain from a new place. */
  #isHolder = false;
  readonly #time: HeldTime;
  #error: KontikiError | null = null;
  #isReleased = false;
  #obstacle: unknown = null;
  #renewal: Timer | null = null;
  #wake: () => void = () => {};
  readonly #lost = new AbortController();

  constructor(host: ClaimHost, name: string, id: string, ttlMs: number) {
    this.#host = host;
    this.name = name;
    this.#id = id;
    this.#ttlMs = ttlMs;
    this.#time = new HeldTime(host.clock, () => this.fail(this.#over()));
  }

  /** Why there is no place in the line yet; null when there is one. */
  get obstacle(): unknown {
    return this.token === 0 ? (this.#obstacle ?? unanswered()) : null;
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** Something has changed that the claim may have waited for. */
  nudge(): void {
    this.#wake();
  }

  /**
   * Resolves once the claim holds the lock, or to false when it has given up. Rejects when the node
   * has ended.
   */
  async take(mayWait: () => boolean): Promise<boolean> {
    for (;;) {
      if (this.#error === null && this.token === 0) await this.#enter(mayWait);
      if (this.#error !== null) throw this.#error;
      const isFirst = this.token !== 0 && this.#host.table.isHeldBy(this);
      if (isFirst && !this.#time.isOver) {
        this.#isHolder = true;
        this.#time.watch();
        return true;
      }
      if (!mayWait()) return false;
      if (this.token !== 0) await this.#change();
    }
  }

  /**
   * Throws when the claim is over by the clock, which also knows when the process, or the machine,
   * stood still.
   */
  check(): void {
    if (this.#error === null && this.#time.isOver) this.fail(this.#over());
    if (this.#error !== null) throw this.#error;
    if (this.#isReleased) throw lost(this.name, 'was released');
  }

  /** Timers stand still with a machine that is suspended, and are late afterwards. */
  look(): void {
    if (this.#isHolder && this.#time.isOver) this.fail(this.#over());
  }

  /** Whoever works under the lock must stop; the claim stays until it is released or its time is over. */
  fail(error: KontikiError): void {
    if (this.#error !== null || this.#isReleased) return;
    this.#error = error;
    this.#stopTimers();
    this.#lost.abort(error);
    this.#wake();
  }

  /** Resolves once the next in the line can have the lock, or this claim ends by itself. Never rejects. */
  async release(): Promise<void> {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#stopTimers();
    const { clock } = this.#host;
    const until = clock.now() + this.#ttlMs;
    while (clock.now() < until) {
      try {
        await this.#order('release');
        break;
      } catch (error) {
        if (!isPassing(error)) break;
        await pause(clock, RETRY_MS);
      }
    }
    this.#host.ended(this);
  }

  async #enter(mayWait: () => boolean): Promise<void> {
    try {
      await this.#confirm('claim');
      this.#renewAfter(this.#ttlMs / RENEWALS);
    } catch (error) {
      if (!isPassing(error) || !mayWait()) throw error;
      this.#obstacle = error;
      await pause(this.#host.clock, RETRY_MS);
    }
  }

  async #renew(): Promise<void> {
    const { token } = this;
    try {
      await this.#confirm('renew');
    } catch (error) {
      // Others may answer in time; if none does, the end comes by the clock.
      if (isPassing(error)) this.#renewAfter(RETRY_MS);
      return;
    }
    if (this.#isReleased || this.#error !== null) return;
    if (this.#isHolder && this.token !== token) return this.fail(this.#over());
    if (this.token !== 0) this.#renewAfter(this.#ttlMs / RENEWALS);
    if (this.#isHolder) this.#time.watch();
    this.#wake();
  }

  async #confirm(what: 'claim' | 'renew'): Promise<void> {
    const asked = this.#time.moment;
    this.token = await this.#order(what);
    this.#time.begin(asked, this.#ttlMs);
  }

  #order(what: 'claim' | 'renew' | 'release'): Promise<number> {
    const { name } = this;
    const id = this.#id;
    const order =
      what === 'claim' ? { do: what, name, id, ttlMs: this.#ttlMs } : { do: what, name, id };
    return this.#host.order(order, this.#ttlMs / RENEWALS);
  }

  #renewAfter(ms: number): void {
    this.#renewal?.cancel();
    if (this.#isReleased || this.#error !== null) return;
    this.#renewal = this.#host.clock.after(ms, () => void this.#renew());
  }

  #change(): Promise<void> {
    return new Promise(resolve => {
      this.#wake = resolve;
    });
  }

  #stopTimers(): void {
    this.#renewal?.cancel();
    this.#time.stopWatching();
  }

  #over(): KontikiError {
    return lost(this.name, `was not renewed within ${this.#ttlMs} ms`);
  }
}

function isPassing(error: unknown): boolean {
  return error instanceof KontikiError && PASSING.has(error.code);
}

function unanswered(): KontikiError {
  const text = 'the cluster did not answer in time. Check that a majority of the nodes runs.';
  return new KontikiError('TIMEOUT', 'not-applied', text);
}

function lost(name: string, why: string): KontikiError {
  const text = `the lock ${JSON.stringify(name)} ${why}: somebody else may have it.`;
  return new KontikiError('LOCK_LOST', 'not-applied', `${text} Stop what was done under it.`);
}
