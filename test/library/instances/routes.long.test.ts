// The limits, deadlines and outcomes of a call are the same on each route to the leader.

import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../../src/core/engine/driver/driver-types.ts';
import { JournaledService, type Replica } from './leased-service.ts';
import type { Node } from './virtual-service.ts';

/** With a single voter, an outage of the store holds up every call. The public type starts at three. */
const voters = 1 as 3;
const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY };
const ROUTES: Record<string, (service: JournaledService, leader: Replica) => Promise<Node>> = {
  leader: async (_, leader) => leader,
  follower: async (service, { list }) => (await service.cluster(1, { voters }, list))[0],
  client: service => service.done(service.client()),
  'client with only a store': service => service.storeClient(),
  standby: async service => (await service.cluster(1))[0],
};

describe.each(Object.entries(ROUTES))('a call of a %s', (_, open) => {
  async function setUp() {
    const service = new JournaledService();
    const [leader] = await service.cluster(1, { voters });
    const node = await open(service, leader);
    await service.done(node.ready);
    const failure = (call: Promise<unknown>) => service.done(call).catch(error => error);
    /** After five seconds, each route knows of the outage. */
    const stopStore = (ms = 5000) => {
      service.store.fault = 'down';
      return service.clock.advance(ms);
    };
    return { service, leader, node, failure, stopStore };
  }

  test('may have no time limit', async () => {
    const { service, node } = await setUp();
    service.store.delay = () => service.pause(50);
    expect(await service.done(node.propose(1, FOREVER))).toBe(1);
  });

  test.each([600, 5000])('waits in order, %i ms into an outage of the store', async ms => {
    const { service, node, stopStore } = await setUp();
    await stopStore(ms);
    const calls = Promise.all([node.propose(1), node.propose(2, FOREVER), node.propose(4)]);
    await service.clock.advance(1500);
    service.store.fault = null;
    expect(await service.done(calls)).toEqual([1, 3, 7]);
  });

  test('that was never sent fails at its own timeout, and is never applied', async () => {
    const { service, leader, node, failure, stopStore } = await setUp();
    await stopStore(6000);
    const from = service.clock.now();
    expect(await failure(node.propose(1, { timeoutMs: 700 }))).toMatchObject({
      code: 'NO_LEADER',
      outcome: 'not-applied',
    });
    expect(service.clock.now() - from).toBeCloseTo(700, -2);
    service.store.fault = null;
    await service.clock.advance(3000);
    expect(await service.sumOn(leader)).toBe(0);
  });

  test.each(['TIMEOUT', 'STOPPED'])(
    'that was stored has an unknown outcome after %s',
    async code => {
      const { service, node, failure } = await setUp();
      service.store.fault = 'slow to confirm';
      if (code === 'STOPPED') service.clock.after(500, () => void node.kill());
      expect(await failure(node.propose(1, { timeoutMs: 700 }))).toMatchObject({
        code,
        outcome: 'unknown',
      });
    },
  );

  test('is refused while too many wait', async () => {
    const { node, failure, stopStore } = await setUp();
    const { pendingMax } = LIMITS;
    await stopStore();
    Object.assign(LIMITS, { pendingMax: 10 });
    const calls = Promise.race(Array.from({ length: 11 }, () => node.propose(1)));
    const error = await failure(calls).finally(() => Object.assign(LIMITS, { pendingMax }));
    expect(error).toMatchObject({ code: 'OVERLOADED', outcome: 'not-applied' });
  });
});
