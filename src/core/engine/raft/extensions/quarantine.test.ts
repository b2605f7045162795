import { expect, test } from 'vitest';
import { bytes, CoreCluster, voters } from '../../../../../test/support/core-cluster.ts';
import { DEFAULTS } from '../config.ts';

const TIMEOUT = DEFAULTS.electionTicks;
const QUARANTINE = { kind: 'quarantine', isQuarantined: true } as const;

function ledByFirst(...ids: number[]): CoreCluster {
  const cluster = new CoreCluster(ids);
  cluster.elect(1);
  return cluster;
}

test('a quarantined leader hands over at once, and declines a transfer back', () => {
  const cluster = ledByFirst(1, 2, 3);
  cluster.step(1, QUARANTINE);
  cluster.run(1);
  expect(cluster.report(2).role).toBe('leader');
  const { currentTerm } = cluster.report(2);
  cluster.step(2, { kind: 'transfer', to: 1 });
  cluster.run(3 * TIMEOUT);
  expect(cluster.report(2)).toMatchObject({ role: 'leader', currentTerm });
});

test('a quarantined node lets another voter campaign first, and votes for it', () => {
  const cluster = ledByFirst(1, 2, 3);
  cluster.step(2, QUARANTINE);
  cluster.crash(1);
  cluster.run(3 * TIMEOUT);
  expect(cluster.report(3)).toMatchObject({ role: 'leader', currentTerm: 2 });
});

test('a quarantined node with the only complete log passes its entries on', () => {
  const cluster = ledByFirst(1, 2, 3);
  cluster.step(2, QUARANTINE);
  cluster.cut(1, 3);
  cluster.propose(1, 'acknowledged');
  cluster.deliverAll();
  cluster.crash(1);
  cluster.run(10 * TIMEOUT);
  expect(cluster.report(3).role).toBe('leader');
  expect(cluster.node(3).applied.map(({ data }) => data)).toContainEqual(bytes('acknowledged'));
});

test.each(['down', 'quarantined'])('another voter leads if the chosen successor is %s', how => {
  const cluster = ledByFirst(1, 2, 3, 4, 5);
  if (how === 'down') cluster.crash(2);
  else cluster.step(2, QUARANTINE);
  cluster.step(1, QUARANTINE);
  cluster.run(5 * TIMEOUT);
  expect(cluster.report(3).role).toBe('leader');
});

test('a snapshot transfer pauses for as long as the leader is quarantined', () => {
  const cluster = new CoreCluster([1, 2]);
  const meta = { last: { term: 1, index: 9 }, config: voters(1, 2), configIndex: 0 };
  const hardState = { currentTerm: 1, votedFor: 0, commitIndex: 9 };
  const { snapshotReads } = cluster.add(1, meta.config, { snapshot: meta, hardState });
  cluster.elect(1);
  expect(snapshotReads.splice(0)).toHaveLength(1);
  cluster.step(1, QUARANTINE);
  cluster.step(1, { kind: 'snapshotChunk', to: 2, meta, offset: 0, data: bytes('x'), done: true });
  cluster.run(3 * TIMEOUT);
  expect([...snapshotReads, ...cluster.node(2).snapshotWrites]).toEqual([]);
  cluster.step(1, { ...QUARANTINE, isQuarantined: false });
  cluster.run(TIMEOUT);
  expect(snapshotReads).toHaveLength(1);
});
