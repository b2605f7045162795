// The reference model of lease expiry, both by the log's clock, which every replica shares, and by true time, which no
// node knows.

import { CommandTag } from '../../../etcd/kv/commands/command.ts';
import type { Lease } from '../../../etcd/kv/mvcc/lease-table.ts';
import type { Judge } from '../oracles/judge.ts';

/** The extra time promised to a client that renews between two steps of the clock. */
const GRACE_MS = 1000;
/** An overdue lease must be revoked within this much leadership time. */
const LATE_MS = 10_000;
const ITEM_BYTES = 8;

interface LeaseRecord {
  readonly ttlMs: number;
  /** By the log's clock. */
  endsAt: number;
  /** The true time at which the first node applied the last renewal. */
  renewedAt: number;
}

export class LeaseModel {
  readonly #judge: Judge;
  /** True time in milliseconds; null where the nodes' clocks are not to be trusted. */
  readonly #now: () => number | null;
  readonly #lives = new Map<number, LeaseRecord>();
  #clock = 0;
  /** Leases that ended because their time was over. */
  expired = 0;

  constructor(judge: Judge, now: () => number | null) {
    this.#judge = judge;
    this.#now = now;
  }

  /** Continues from the leases of an existing store. */
  restore(clock: number, leases: readonly Lease[]): void {
    this.#clock = clock;
    for (const { id, ttl, expiresAt } of leases)
      this.#lives.set(Number(id), { ttlMs: 1000 * ttl, endsAt: expiresAt, renewedAt: -Infinity });
  }

  has(lease: number): boolean {
    return this.#lives.has(lease);
  }

  grant(lease: number, ttlMs: number): void {
    const life = { ttlMs, endsAt: 0, renewedAt: 0 };
    this.#lives.set(lease, life);
    this.#renew(life);
  }

  end(lease: number): void {
    this.#lives.delete(lease);
  }

  /** Applies a lease-time command. Returns the lease that it expires, or 0. */
  apply(command: Uint8Array): number {
    const items = itemsOf(command);
    switch (command[0]) {
      case CommandTag.LEASE_CLOCK:
        this.#advance(items[0]!);
        return 0;
      case CommandTag.LEASE_RENEW:
        for (const lease of items) {
          const life = this.#lives.get(lease);
          if (life !== undefined && life.endsAt > this.#clock) this.#renew(life);
        }
        return 0;
      case CommandTag.LEASE_EXPIRE:
        return this.#expire(items[0]!, items[1]);
      default:
        throw new Error(`unknown lease command: ${command}`);
    }
  }

  #renew(life: LeaseRecord): void {
    life.endsAt = this.#clock + life.ttlMs + GRACE_MS;
    life.renewedAt = this.#now() ?? 0;
  }

  #advance(clock: number): void {
    this.#clock = Math.max(this.#clock, clock);
    for (const [lease, { endsAt }] of this.#lives) {
      this.#judge.check('A-45', 0, this.#clock - endsAt <= LATE_MS, () => {
        return `lease ${lease} was due to expire at ${endsAt} ms of leadership, but still exists at ${this.#clock}`;
      });
    }
  }

  /** `due`: the end that a leader has found to be over within its grace. */
  #expire(lease: number, due?: number): number {
    const life = this.#lives.get(lease);
    if (life === undefined || (life.endsAt > this.#clock && life.endsAt !== due)) return 0;
    const now = this.#now();
    const age = now === null ? life.ttlMs : now - life.renewedAt;
    this.#judge.check('A-44', 0, age >= life.ttlMs, () => {
      return `lease ${lease} of ${life.ttlMs} ms ends ${age} ms after it was renewed`;
    });
    this.expired += 1;
    this.#lives.delete(lease);
    return lease;
  }
}

function itemsOf(command: Uint8Array): number[] {
  const view = new DataView(command.buffer, command.byteOffset + 1, command.length - 1);
  const count = view.byteLength / ITEM_BYTES;
  return Array.from({ length: count }, (_, i) => Number(view.getBigInt64(i * ITEM_BYTES)));
}
