// Slower heartbeats at rest (src/core/engine/raft/extensions/rest.ts), on nodes with the default timing.

import { expect, onTestFinished, test, vi } from 'vitest';
import type { Message } from '../../../src/core/engine/raft/messages.ts';
import type { Settings } from '../../../src/core/replica/settings.ts';
import { MemoryTransport } from '../../../src/core/transport/memory-transport.ts';
import { Counter, NodeCluster } from '../../support/node-cluster.ts';
import { seededRandom } from '../../support/virtual-clock.ts';

const IDS = [1, 2, 3];

class RestingCluster extends NodeCluster {
  /** The times at which appends were sent to node 3. */
  appends: number[] = [];
  /** Changes a message on its way, or loses it. */
  deliver: (message: Message) => Message | null = message => message;

  constructor() {
    super();
    const { send } = MemoryTransport.prototype;
    const onTheWay = (message: Message) => {
      if (message.kind === 'append' && message.to === 3) this.appends.push(this.clock.now());
      return this.deliver(message) ?? [];
    };
    const spy = vi.spyOn(MemoryTransport.prototype, 'send');
    spy.mockImplementation(function (this: MemoryTransport, messages) {
      send.call(this, messages.flatMap(onTheWay));
    });
    onTestFinished(() => spy.mockRestore());
  }

  protected override defaults() {
    return { machine: new Counter(), compareMs: 3_600_000 };
  }

  /** Starts three nodes, of which node 1 leads. */
  async rest(ofThird: Settings = {}): Promise<void> {
    for (const id of IDS) await this.start(id, { with: IDS, options: id === 3 ? ofThird : {} });
    const leader = await this.leader();
    await this.clock.advance(1000);
    if (leader.id !== 1) await this.run(leader.transferLeadership(1));
    await this.clock.advance(5000);
  }

  /** The longest time between two appends, while nothing else changes. No node may lose its leader meanwhile. */
  async longestGap(ms: number): Promise<number> {
    const { term } = this.node(1).driver;
    this.appends = [];
    for (let passed = 0; passed < ms; passed += 100) {
      await this.clock.advance(100);
      expect(IDS.map(id => this.node(id).driver.leader)).toEqual([1, 1, 1]);
    }
    expect(this.node(1).driver.term).toBe(term);
    return Math.round(Math.max(...this.appends.slice(1).map((at, i) => at - this.appends[i]!)));
  }
}

test.each([
  [{}, 320],
  [{ electionMs: 5000 }, 320],
  [{ electionMs: 600 }, 200],
  [{ electionMs: 250 }, 100],
  [{ heartbeatMs: 100 }, 100],
])('beside a follower with %j, heartbeats come every %i ms', async (settings, ms) => {
  const cluster = new RestingCluster();
  await cluster.rest(settings);
  expect(await cluster.longestGap(3000)).toBe(ms);
  expect(cluster.node(1).isLeader).toBe(true);
});

test('a follower that names no interval, as one of release 0.13, gets the usual heartbeats', async () => {
  const cluster = new RestingCluster();
  cluster.deliver = message => {
    if (message.kind !== 'appendAccepted' || message.from !== 3) return message;
    const { restMs: _, ...older } = message;
    return older;
  };
  await cluster.rest();
  expect(await cluster.longestGap(3000)).toBe(100);
});

test('a follower that restarts with a short election timeout gets the usual heartbeats', async () => {
  const cluster = new RestingCluster();
  await cluster.rest();
  await cluster.stop(3);
  await cluster.start(3, { with: IDS, options: { electionMs: 250 } });
  await cluster.clock.advance(200);
  expect(await cluster.longestGap(3000)).toBe(100);
});

test('a lost heartbeat is repeated after the usual interval, so a fifth of all messages may be lost', async () => {
  const cluster = new RestingCluster();
  await cluster.rest();
  const random = seededRandom(1);
  cluster.deliver = message => (random() < 0.2 ? null : message);
  expect(await cluster.longestGap(60_000)).toBe(320);
  expect(cluster.appends.length).toBeGreaterThan(60_000 / 250);
});

test.each(IDS)('a pause of node %i for 650 ms causes no election, whenever it begins', async id => {
  const cluster = new RestingCluster();
  await cluster.rest();
  for (let offsetMs = 0; offsetMs < 320; offsetMs += 45) {
    cluster.appends = [];
    await cluster.clock.until(() => cluster.appends.length > 0);
    await cluster.clock.advance(offsetMs);
    cluster.clockOf(id).freeze(650);
    await cluster.longestGap(1500);
  }
});
