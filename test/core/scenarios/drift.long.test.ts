// Whole nodes in virtual time whose apply() answers differently, around starts and restarts.

import { describe, expect, test } from 'vitest';
import { Counter, NodeCluster, type Start } from '../../support/node-cluster.ts';

const ALL = [1, 2, 3];
const ODD_STEP = 13;
const COMPARE_MS = 3000;
const WHOLE_LOG = { snapshotCount: 1000 };

/** Answers one command with something of its own. */
function counter(extra: number, commandVersion = 1): Counter {
  const machine = Object.assign(new Counter(), { commandVersion });
  const { apply } = machine;
  machine.apply = step => apply(step) + (step === ODD_STEP ? extra : 0);
  return machine;
}

class Service extends NodeCluster {
  /** Node 3 adds `extra` to one answer in the first moments of the cluster. */
  static async begin(extra: number, commandsAfter: number): Promise<Service> {
    const service = new Service();
    await service.startAll(ALL, id => counter(id === 3 ? extra : 0));
    const leader = await service.leader();
    await service.run(leader.propose(ODD_STEP));
    for (let i = 0; i < commandsAfter; i++) await service.run(leader.propose(1));
    await service.clock.advance(300);
    return service;
  }

  async startAll(
    ids: number[],
    machine: (id: number) => Counter,
    more: Start['options'] = {},
  ): Promise<void> {
    const timing = { heartbeatMs: 200, electionMs: 600, compareMs: COMPARE_MS };
    for (const id of ids) {
      await this.start(id, { with: ALL, options: { ...timing, ...more, machine: machine(id) } });
    }
  }

  /** The nodes that have stopped once all had time to compare. */
  async stopped(): Promise<number[]> {
    await this.clock.advance(3 * COMPARE_MS);
    return ALL.filter(id => this.node(id).report().error?.code === 'NON_DETERMINISTIC_APPLY');
  }
}

describe.each([
  ['in the log', 2],
  ['behind a snapshot', 30],
])('a command %s that one node answered differently', (_, commandsAfter) => {
  test('is noticed right after the first start', async () => {
    const service = await Service.begin(1, commandsAfter);
    expect(await service.stopped()).toEqual([3]);
  });

  test.each([[ALL], [[3]], [[1]], [[1, 2]]])('is noticed after a restart of %j', async ids => {
    const service = await Service.begin(1, commandsAfter);
    await service.stop(...ids);
    // The replay agrees with the others: only the kept answer can tell.
    await service.startAll(ids, () => counter(0));
    expect(await service.stopped()).toEqual([3]);
    expect(service.log.join('\n')).toContain('1 error node 3 answered the command at index 3');
  });

  test('is noticed after a crash of all, and an update of their version', async () => {
    const service = await Service.begin(1, commandsAfter);
    await service.clock.advance(1000);
    for (const id of ALL) await service.run(service.node(id).kill());
    await service.startAll(ALL, () => counter(0, 2));
    expect(await service.stopped()).toEqual([3]);
  });
});

test.each(['close', 'kill'] as const)('a replay after %s() may answer in a new way', async end => {
  const service = await Service.begin(0, 2);
  await service.run(service.node(3)[end]());
  await service.startAll([3], () => counter(1));
  await service.run(service.node(3).propose(1));
  expect(await service.stopped()).toEqual([]);
  expect(service.log.filter(line => line.includes(' error '))).toEqual([]);
});

test('a node that catches up is compared with the nodes that still run', async () => {
  const service = await Service.begin(0, 0);
  await service.stop(3);
  await service.run((await service.leader()).propose(ODD_STEP));
  await service.startAll([3], () => counter(1));
  expect(await service.stopped()).toEqual([3]);
});

describe('a node that catches up is not held to what earlier programs answered', () => {
  async function expectPeace(service: Service): Promise<void> {
    const value = await service.run(service.node(1).propose(1));
    expect(await service.stopped()).toEqual([]);
    expect(service.log.filter(line => line.includes(' error '))).toEqual([]);
    expect(await service.run(service.node(3).read(state => state.value))).toBe(value);
  }

  /** Node 3 is away while the others answer; then they stop too. */
  async function missed(): Promise<{ service: Service; index: number }> {
    const service = await Service.begin(0, 0);
    await service.stop(3);
    const leader = await service.leader();
    await service.run(leader.propose(ODD_STEP));
    const { index } = leader.report().raft.last;
    await service.run(leader.propose(1));
    await service.clock.advance(300);
    await service.stop(1, 2);
    return { service, index };
  }

  test('with an empty disk, after apply() was mended on all', async () => {
    const service = await Service.begin(0, 0);
    await service.stop(...ALL);
    await service.startAll(ALL, () => counter(1), WHOLE_LOG);
    expect(await service.stopped()).toEqual([]);
    await service.stop(3);
    service.wipe(3);
    await service.startAll([3], () => counter(1), { ...WHOLE_LOG, rejoin: true });
    await service.run(service.node(3).ready);
    await expectPeace(service);
  });

  test('after it was away, and apply() was mended on all', async () => {
    const { service } = await missed();
    await service.startAll(ALL, () => counter(1), WHOLE_LOG);
    await expectPeace(service);
  });

  test('after it was away, and all skip a command', async () => {
    const { service, index } = await missed();
    await service.startAll(ALL, () => counter(0), { ...WHOLE_LOG, skipCommands: [index] });
    await expectPeace(service);
  });
});
