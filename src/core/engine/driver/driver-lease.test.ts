// Leases and pauses of the process: ticks that nobody stepped still count for a lease.

import assert from 'node:assert/strict';
import { afterEach, describe, test, vi } from 'vitest';
import { DriverCluster, ReadOutcome } from '../../../../test/support/driver-cluster.ts';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { Raft } from '../raft/raft.ts';

const originalAfter = VirtualClock.prototype.after;

/** Holds back a node's tick timer, as a stopped process does; the others go on. */
class Pauses {
  readonly #timers: (() => void)[] = [];
  readonly #paused = new Set<() => void>();
  readonly #held: (() => void)[] = [];

  constructor() {
    const pauses = this;
    VirtualClock.prototype.after = function (delayMs, fire) {
      if (!pauses.#timers.includes(fire)) pauses.#timers.push(fire);
      const maybe = () => (pauses.#paused.has(fire) ? void pauses.#held.push(fire) : fire());
      return originalAfter.call(this, delayMs, maybe);
    };
  }

  pause(nodeIndex: number): void {
    this.#paused.add(this.#timers[nodeIndex]!);
  }

  resume(fireHeld: boolean): void {
    this.#paused.clear();
    if (fireHeld) for (const fire of this.#held) fire();
  }
}

afterEach(() => {
  VirtualClock.prototype.after = originalAfter;
  vi.restoreAllMocks();
});

describe('A lease', () => {
  test.each([
    { ticksFirst: true, what: 'its timer comes first' },
    { ticksFirst: false, what: 'a read comes before its timer' },
  ])('does not outlive a pause of the process when $what', async ({ ticksFirst }) => {
    const pauses = new Pauses();
    const c = await DriverCluster.start(3, { raft: { leaseReads: true } });
    const leader = await c.awaitLeader();
    await c.write(leader, 'a');
    pauses.pause(leader.id - 1);
    const others = c.members.filter(m => m !== leader);
    for (const { id } of others) {
      c.network.stall(id, leader.id, 'messages');
      c.network.stall(leader.id, id, 'messages');
    }
    await c.clock.until(() => others.some(m => m.driver.isLeader));
    const written = await c.write(others.find(m => m.driver.isLeader)!, 'b');
    await c.clock.advance(5000);
    pauses.resume(ticksFirst);
    const read = new ReadOutcome();
    let applied = 0;
    read.onReady = () => {
      applied = leader.driver.appliedIndex;
    };
    leader.driver.read(read);
    await c.clock.settle();
    assert.ok(read.answers === 0 || applied >= written.index);
    await c.stop();
  });

  // Dropping parts of ticks slows the leader's clock, and its lease would outlast the voters' election timeout.
  test('is counted in all ticks that passed, also when a pause ends between two of them', async () => {
    const steps = vi.spyOn(Raft.prototype, 'step');
    const c = await DriverCluster.start(1, { raft: { leaseReads: true } });
    await c.clock.until(() => c.leader !== undefined);
    steps.mockClear();
    const tickMs = 10;
    const pauseTicks = 4.9;
    const pauses = 100;
    for (let i = 0; i < pauses; i++) {
      c.clock.skip(pauseTicks * tickMs);
      await c.clock.advance(0);
    }
    let ticks = 0;
    for (const [input] of steps.mock.calls)
      if (input.kind === 'tick') ticks += 1 + (input.missed ?? 0);
    assert.ok(Math.abs(ticks - pauses * pauseTicks) <= 1, `${ticks} ticks`);
    await c.stop();
  });
});

describe('A leader', () => {
  test('is none after its event loop stood still, until a quorum has confirmed it again', async () => {
    const c = await DriverCluster.start(3);
    const leader = await c.awaitLeader();
    await c.write(leader, 'a');
    c.clock.skip(10_000);
    assert.equal(leader.driver.isLeader, false, 'another may lead by now');
    await c.clock.until(() => c.leader !== undefined, 1000);
    await c.stop();
  });

  test('is none after its machine was suspended, whose monotonic clock tells nothing', async () => {
    const c = await DriverCluster.start(3, { raft: { leaseReads: true } });
    const leader = await c.awaitLeader();
    await c.write(leader, 'a');
    const others = c.members.filter(m => m !== leader);
    for (const { id } of others) c.network.stall(id, leader.id, 'messages');
    c.clock.suspend(10_000);
    assert.equal(leader.driver.isLeader, false);
    const read = new ReadOutcome();
    leader.driver.read(read);
    await c.clock.advance(50);
    assert.equal(read.done, false, 'the read asks a quorum');
    await c.stop();
  });
});
