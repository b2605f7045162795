// Whole nodes in virtual time whose apply() answers differently, around starts and restarts.

import { describe, expect, test } from 'vitest';
import { Counter, NodeCluster } from '../support/node-cluster.ts';

const ALL = [1, 2, 3];
const ODD_STEP = 13;
const COMPARE_MS = 3000;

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
    await service.launch(ALL, id => counter(id === 3 ? extra : 0));
    const leader = await service.leader();
    await service.run(leader.propose(ODD_STEP));
    for (let i = 0; i < commandsAfter; i++) await service.run(leader.propose(1));
    await service.clock.advance(300);
    return service;
  }

  async launch(ids: number[], machine: (id: number) => Counter): Promise<void> {
    const timing = { heartbeatMs: 200, electionMs: 600, compareMs: COMPARE_MS };
    for (const id of ids) {
      await this.start(id, { with: ALL, options: { ...timing, machine: machine(id) } });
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
    await service.launch(ids, () => counter(0));
    expect(await service.stopped()).toEqual([3]);
    expect(service.log.join('\n')).toContain('1 error node 3 answered the command at index 3');
  });

  test('is noticed after a crash of all, and an update of their version', async () => {
    const service = await Service.begin(1, commandsAfter);
    await service.clock.advance(1000);
    for (const id of ALL) await service.run(service.node(id).kill());
    await service.launch(ALL, () => counter(0, 2));
    expect(await service.stopped()).toEqual([3]);
  });
});

test.each(['close', 'kill'] as const)('a replay after %s() may answer in a new way', async end => {
  const service = await Service.begin(0, 2);
  await service.run(service.node(3)[end]());
  await service.launch([3], () => counter(1));
  await service.run(service.node(3).propose(1));
  expect(await service.stopped()).toEqual([]);
  expect(service.log.filter(line => line.includes(' error '))).toEqual([]);
});
