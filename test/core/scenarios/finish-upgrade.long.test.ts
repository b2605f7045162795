// The option `finishUpgrade: false`, for nodes with fixed ids and for instances. Two real releases meet in
// test/compat/released/rollback.waiting.test.ts.

import { describe, expect, test } from 'vitest';
import { FORMATS_MIN, WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import { Service } from '../../library/instances/virtual-service.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const HOLD = { finishUpgrade: false };
const LONG_MS = 20_000;

function formatsOf(nodes: Iterable<{ readonly clusterFormat: number }>): number[] {
  return [...new Set([...nodes].map(({ clusterFormat }) => clusterFormat))];
}

describe('nodes with fixed ids', () => {
  test.each([1, 3])('keep the previous format while node %d has the option', async holder => {
    const cluster = new NodeCluster({ clock: stormClock() });
    const ids = [1, 2, 3];
    const formats = () => formatsOf(cluster.nodes.values());
    for (const id of ids)
      await cluster.start(id, { with: ids, options: id === holder ? HOLD : {} });
    await cluster.leader();
    await cluster.clock.advance(LONG_MS);
    expect(formats()).toEqual([FORMATS_MIN]);
    expect(cluster.log.filter(line => line.includes('finishUpgrade: false'))).toHaveLength(1);
    await cluster.stop(holder);
    await cluster.clock.advance(LONG_MS);
    expect(formats()).toEqual([FORMATS_MIN]);
    await cluster.start(holder);
    await cluster.clock.until(() => formats().join() === `${WIRE_VERSION}`);
  });

  test('work with the option in a cluster whose upgrade is finished', async () => {
    const cluster = new NodeCluster({ clock: stormClock() });
    await cluster.found(1, 2, 3);
    await cluster.stop(3);
    cluster.wipe(3);
    const node = await cluster.start(3, { rejoin: true, options: HOLD });
    await cluster.run(node.ready, 40_000);
    expect(await cluster.run(node.propose(1))).toBe(1);
    expect(formatsOf([node])).toEqual([WIRE_VERSION]);
  });
});

describe('instances', () => {
  test('bootstrap in the newest format, which lasts report too', async () => {
    const service = new Service();
    const nodes = await service.start(6, { voters: 3 });
    expect(formatsOf(nodes)).toEqual([WIRE_VERSION]);
  });

  test('keep the previous format until the last instance with the option has left', async () => {
    const service = new Service();
    const first = await service.start(3, { voters: 3, ...HOLD });
    const later = await service.start(4, { voters: 3 });
    for (const node of first.slice(1)) await service.done(node.close());
    const [last] = await service.start(1, { voters: 3, ...HOLD });
    await service.done(first[0].close());
    await service.clock.advance(LONG_MS);
    expect(formatsOf([...later, last])).toEqual([FORMATS_MIN]);
    await service.done(last.close());
    await service.clock.until(() => formatsOf(later).join() === `${WIRE_VERSION}`, LONG_MS);
  });
});
