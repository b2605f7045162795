// The leader's proposals for leases, while many expire at once, proposals fail or are slow, and the leadership changes.

import { expect, test } from 'vitest';
import { encodeLeaseGrantRequest } from '../../../src/etcd/api/lease-codec.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { CommandTag, encodeCommand } from '../../../src/etcd/kv/commands/command.ts';
import { itemsOf } from '../../../src/etcd/kv/commands/lease-commands.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { LeaseTime } from '../../../src/etcd/kv/lease-time.ts';
import { Dice } from '../../support/dice.ts';
import { apply } from '../../support/kv-commands.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { StrictBackend } from './strict-backend.ts';

const TICK_MS = 100;
/** A batch of 64, which begins when at most half of the last one is left. */
const EXPIRIES_IN_FLIGHT_MAX = 96;

class Leader {
  readonly backend = new StrictBackend();
  readonly kv = new KvMachine(this.backend);
  readonly inFlight: { command: Uint8Array; sink: { applied(): void; failed(): void } }[] = [];
  /** The time of each living lease's grant. */
  readonly granted = new Map<bigint, number>();
  isLeader = true;
  now = 0;
  /** The time for which this member has led. */
  ledMs = 0;
  readonly #time: LeaseTime;

  constructor() {
    const { kv } = this;
    const now = () => this.now;
    this.#time = new LeaseTime({ kv, driver: this, now });
  }

  propose(command: Uint8Array, sink: { applied(): void; failed(): void }): void {
    expect(this.isLeader).toBe(true);
    this.inFlight.push({ command, sink });
  }

  grant(id: bigint): void {
    const request = toBytes(encodeLeaseGrantRequest, { id, ttl: 1 });
    apply(this.kv, encodeCommand(CommandTag.LEASE_GRANT, request));
    this.granted.set(id, this.ledMs);
  }

  tick(): void {
    this.now += TICK_MS;
    if (this.isLeader) this.ledMs += TICK_MS;
    this.#time.tick();
  }

  /** Ends the oldest proposal. */
  answer(isApplied: boolean): void {
    const { command, sink } = this.inFlight.shift()!;
    if (!isApplied) return sink.failed();
    apply(this.kv, command);
    const [id] = itemsOf(command.subarray(1))!;
    if (command[0] === CommandTag.LEASE_EXPIRE && !this.kv.store.leases.has(id)) {
      expect(this.ledMs - (this.granted.get(id) ?? 0)).toBeGreaterThanOrEqual(1000);
      this.granted.delete(id);
    }
    sink.applied();
  }

  checkBounds(): void {
    const itemsFor = (tag: CommandTag) =>
      this.inFlight
        .filter(({ command }) => command[0] === tag)
        .map(({ command }) => itemsOf(command.subarray(1))![0]);
    const expiring = itemsFor(CommandTag.LEASE_EXPIRE);
    expect(itemsFor(CommandTag.LEASE_CLOCK).length).toBeLessThanOrEqual(1);
    expect(expiring.length).toBeLessThanOrEqual(EXPIRIES_IN_FLIGHT_MAX);
    expect(new Set(expiring).size).toBe(expiring.length);
    expect(this.kv.store.leases.clock).toBeLessThanOrEqual(this.ledMs);
  }
}

test.each(seedsIn(seedRange({ ci: '1-4', proof: '1-300' })))(
  'each lease ends, none early, with few proposals in flight and none in the end, seed %i',
  seed => {
    const dice = new Dice(seed);
    const leader = new Leader();
    let id = 0n;
    for (let step = 0; step < 150; step++) {
      if (step % 50 === 0 || dice.chance(0.2))
        for (let left = step % 50 === 0 ? 200 : 1; left > 0; left--) leader.grant(++id);
      if (dice.chance(leader.isLeader ? 0.03 : 0.2)) leader.isLeader = !leader.isLeader;
      leader.tick();
      for (let left = dice.between(0, 30); left > 0 && leader.inFlight.length > 0; left--)
        leader.answer(dice.chance(0.95));
      leader.checkBounds();
    }
    leader.isLeader = true;
    // The TTL and the full grace period, after the tick that finds the leadership.
    for (let ms = 0; ms <= 2000; ms += TICK_MS) {
      leader.tick();
      while (leader.inFlight.length > 0) leader.answer(true);
    }
    leader.tick();
    expect([leader.granted.size, leader.inFlight.length, leader.backend.open.size]).toEqual([
      0, 0, 0,
    ]);
  },
);
