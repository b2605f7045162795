// The list of instances according to service discovery. Usually that is the last answer.
//
// Some resolvers cut an answer short, each time to another part of the records. Once a running instance is missing from
// such an answer, the list is everything that recent answers, the peers' lists and the peers themselves have named.

import type { InstanceSettings } from './io.ts';
import type { InstanceStatus } from './status.ts';

/** As multiples of `lostAfterMs`: how long an address stays on a merged list, and how long answers count as capped. */
const KEEP_FACTOR = { address: 4, capped: 20 };

export class DiscoveryList {
  readonly #own: string;
  readonly #lostAfterMs: number;
  /** For each address, the time since it was last in an answer or heard from. */
  readonly #absentMs = new Map<string, number>();
  #answer = new Set<string>();
  #mayBeCapped = false;
  #sinceCapSeenMs = Number.POSITIVE_INFINITY;
  #listed = new Set<string>();

  constructor({ address, lostAfterMs }: InstanceSettings) {
    this.#own = address;
    this.#lostAfterMs = lostAfterMs;
  }

  /** In sorted order. */
  get addresses(): ReadonlySet<string> {
    return this.#listed;
  }

  /** Returns whether the list changed. */
  answered(addresses: readonly string[], mayBeCapped: boolean): boolean {
    this.#answer = new Set(addresses);
    this.#mayBeCapped = mayBeCapped;
    for (const address of addresses) this.#absentMs.set(address, 0);
    this.#noteRunning(this.#own);
    return this.#update();
  }

  heard({ address, isLeaving, list }: InstanceStatus): void {
    if (isLeaving) return void this.#absentMs.set(address, this.#keepMs);
    this.#noteRunning(address);
    if (!this.#isCapped) return;
    // An address that has expired here is not taken again, or two instances would keep each other's lists alive.
    for (const named of list) if (!this.#absentMs.has(named)) this.#absentMs.set(named, 0);
    this.#update();
  }

  /** @param running Addresses that are in use by the members of a working cluster. */
  advanceTime(ms: number, running: readonly string[]): void {
    this.#sinceCapSeenMs += ms;
    for (const [address, absentMs] of this.#absentMs) {
      if (absentMs > 2 * this.#keepMs) this.#absentMs.delete(address);
      else this.#absentMs.set(address, absentMs + ms);
    }
    for (const address of running) this.#absentMs.set(address, 0);
    if (this.#mayBeCapped) this.#update();
  }

  get #keepMs(): number {
    return KEEP_FACTOR.address * this.#lostAfterMs;
  }

  get #isCapped(): boolean {
    return this.#mayBeCapped && this.#sinceCapSeenMs < KEEP_FACTOR.capped * this.#lostAfterMs;
  }

  #noteRunning(address: string): void {
    this.#absentMs.set(address, 0);
    if (this.#mayBeCapped && !this.#answer.has(address)) this.#sinceCapSeenMs = 0;
  }

  #update(): boolean {
    const recent = this.#isCapped ? [...this.#absentMs].filter(([, ms]) => ms < this.#keepMs) : [];
    const before = [...this.#listed].join();
    this.#listed = new Set([...this.#answer, ...recent.map(([address]) => address)].sort());
    return [...this.#listed].join() !== before;
  }
}
