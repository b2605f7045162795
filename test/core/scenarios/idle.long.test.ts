// Idle nodes with the default timing, in virtual time: how often they wake, and that sleep moves no election.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { isStatusMessage } from '../../../src/core/replica/status/status-message.ts';
import { MemoryTransport } from '../../../src/core/transport/memory-transport.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
import { sampledInCi } from '../../support/proof.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const IDS = [1, 2, 3];
const TIMING = { heartbeatMs: 100, electionMs: 1000 };
let cluster: NodeCluster;

beforeEach(async () => {
  cluster = new NodeCluster({ clock: stormClock() });
  for (const id of IDS) await cluster.start(id, { with: IDS, options: TIMING });
  const leader = await cluster.leader();
  await cluster.run(leader.schedules.upsert('later', { handler: 'job', at: new Date(2e12) }));
  await cluster.clock.advance(6000);
});

afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.close();
});

test('in an idle minute, the timers of three nodes wake them fewer than 1,800 times', async () => {
  const { clock } = cluster;
  const after = clock.after.bind(clock);
  let fired = 0;
  vi.spyOn(clock, 'after').mockImplementation((ms, fire) =>
    after(ms, () => {
      // The network delivers its messages by timers too.
      if (ms > 5) fired += 1;
      fire();
    }),
  );
  await clock.advance(60_000);
  // The leader's heartbeats take 600. A timer for each tick would take 9,000.
  expect(fired).toBeGreaterThan(600);
  expect(fired).toBeLessThan(1800);
});

test('the periodic statuses travel with heartbeats and their answers', async () => {
  const { mock } = vi.spyOn(MemoryTransport.prototype, 'send');
  await cluster.clock.advance(60_000);
  const batches = mock.calls.map(([messages]) => messages).filter(all => all.some(isStatusMessage));
  expect(batches.length).toBeGreaterThan(40);
  expect(batches.filter(all => all.every(isStatusMessage))).toEqual([]);
});

test.each(sampledInCi([0, 30, 60, 90], ms => ms === 0 || ms === 90))(
  'a follower campaigns one to two election timeouts after the last message, which came %i ms into its sleep',
  async sleptMs => {
    const { clock, network } = cluster;
    const leader = await cluster.leader();
    const { mock } = vi.spyOn(MemoryTransport.prototype, 'send');
    await clock.until(() => mock.calls.length > 0);
    await clock.advance(sleptMs);
    await cluster.run(leader.read(() => null));
    const heardAt = clock.now();
    const first = mock.calls.length;
    network.isolate(leader.id);
    const sent = () => mock.calls.slice(first).flatMap(([messages]) => messages);
    await clock.until(() => sent().some(({ kind }) => /vote/i.test(kind)));
    // The first tick after a message may be short.
    expect(clock.now() - heardAt).toBeGreaterThan(TIMING.electionMs - 25);
    expect(clock.now() - heardAt).toBeLessThan(2 * TIMING.electionMs);
  },
);
