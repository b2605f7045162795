// Random lease commands in any order, as two leaders' late proposals would give, against a model of the lease table.

import { expect, test } from 'vitest';
import { etcdErrors } from '../../../src/etcd/api/errors.ts';
import { encodeLeaseGrantRequest } from '../../../src/etcd/api/lease-codec.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { EMPTY } from '../../../src/etcd/kv/bytes.ts';
import { CommandTag, encodeCommand } from '../../../src/etcd/kv/commands/command.ts';
import {
  encodeClock,
  encodeExpiry,
  encodePromptExpiry,
  encodeRenewal,
} from '../../../src/etcd/kv/commands/lease-commands.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import {
  endingAfter,
  GRACE_MS,
  type Lease,
  leasesFrom,
  remainingMs,
  TTL_MAX,
} from '../../../src/etcd/kv/mvcc/lease-table.ts';
import { Dice } from '../../support/dice.ts';
import { apply, install } from '../../support/kv-commands.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { StrictBackend } from './strict-backend.ts';

const IDS = [1n, 2n, 3n, 4n, 2n ** 62n];
/** Times are multiples of this, so that the clock often equals an expiry time. */
const STEP_MS = 250;

class Run {
  #kv = new KvMachine(new StrictBackend());
  readonly #dice: Dice;
  readonly #leases = new Map<bigint, Lease>();
  readonly #counts = { leasesGranted: 0, leasesRenewed: 0, leasesExpired: 0 };
  #clock = 0;

  constructor(seed: number) {
    this.#dice = new Dice(seed);
  }

  async play(): Promise<void> {
    const dice = this.#dice;
    for (let step = 0; step < 200; step++) {
      const id = dice.pick(IDS);
      dice.pick([
        () => this.#grant(id, dice.pick([0, 1, 1, 2, 3, TTL_MAX + 1])),
        () => this.#renew([id, ...dice.some(IDS)].slice(0, 3)),
        () => this.#advance(this.#clock + STEP_MS * dice.between(-2, 8)),
        () => this.#expire(id),
      ])();
      this.#compare();
    }
    expect(this.#kv.store.counts).toMatchObject(this.#counts);
    const follower = new KvMachine(new MemoryBackend());
    await install(this.#kv, follower);
    this.#kv = follower;
    this.#compare();
  }

  #grant(id: bigint, ttl: number): void {
    const request = toBytes(encodeLeaseGrantRequest, { id, ttl });
    const [result] = apply(this.#kv, encodeCommand(CommandTag.LEASE_GRANT, request));
    if (ttl > TTL_MAX) return expect(result).toBe(etcdErrors.leaseTtlTooLarge);
    if (this.#leases.has(id)) return expect(result).toBe(etcdErrors.leaseExists);
    expect(result).toEqual({ revision: 1, id, ttl });
    this.#restart(id, ttl);
    this.#counts.leasesGranted++;
  }

  /** A lease whose time is over stays over, although no command has revoked it yet. */
  #renew(ids: readonly bigint[]): void {
    const ttls = ids.map(id => {
      const lease = this.#leases.get(id);
      if (lease === undefined || lease.expiresAt <= this.#clock) return 0;
      this.#restart(id, lease.ttl);
      return lease.ttl;
    });
    expect(apply(this.#kv, encodeRenewal(ids))).toEqual([{ revision: 1, ttls }]);
    this.#counts.leasesRenewed += ttls.filter(ttl => ttl > 0).length;
  }

  #advance(clock: number): void {
    apply(this.#kv, encodeClock(clock));
    this.#clock = Math.max(this.#clock, clock);
  }

  /** A prompt expiry names the time that the leader saw, which a renewal may have changed. */
  #expire(id: bigint): void {
    const { ttl, expiresAt } = this.#leases.get(id) ?? { ttl: 0, expiresAt: 0 };
    const seen = this.#dice.pick([null, null, expiresAt - STEP_MS, expiresAt]);
    const command =
      seen === null ? encodeExpiry(id) : encodePromptExpiry({ id, ttl, expiresAt: seen });
    expect(apply(this.#kv, command)).toEqual([{ revision: 1 }]);
    const isOver = expiresAt <= this.#clock || seen === expiresAt;
    if (isOver && this.#leases.delete(id)) this.#counts.leasesExpired++;
  }

  #restart(id: bigint, ttl: number): void {
    this.#leases.set(id, { id, ttl, expiresAt: this.#clock + ttl * 1000 + GRACE_MS });
  }

  #compare(): void {
    const { leases } = this.#kv.store;
    const clock = this.#clock;
    expect([leases.clock, ...IDS.map(id => leases.get(id))]).toEqual([
      clock,
      ...IDS.map(id => this.#leases.get(id)),
    ]);
    const all = [...this.#leases.values()].sort(
      (a, b) => a.expiresAt - b.expiresAt || Number(a.id - b.id),
    );
    const idsOf = (some: readonly Lease[]) => some.map(({ id }) => id);
    expect([this.#list(EMPTY, clock), this.#list(endingAfter(clock))]).toEqual([
      idsOf(all.filter(({ expiresAt }) => expiresAt <= clock)),
      idsOf(all.filter(({ expiresAt }) => expiresAt > clock)),
    ]);
    expect(all.map(lease => remainingMs(lease, clock))).toEqual(
      all.map(({ expiresAt }) => Math.max(0, expiresAt - GRACE_MS - clock)),
    );
  }

  /** Lists leases in pages of two. */
  #list(from: Uint8Array, until?: number): bigint[] {
    const { ids, next } = leasesFrom(this.#kv.view, from, 2, until);
    if (next === null) return ids;
    expect(ids).toHaveLength(2);
    return [...ids, ...this.#list(next, until)];
  }
}

test.each(seedsIn(seedRange({ ci: '1-4', proof: '1-300' })))(
  'leases are granted, renewed, listed and expired as in the model, seed %i',
  seed => new Run(seed).play(),
);
