// The write lock moves between nodes without waiting for a timer. In virtual time.

import { expect, test } from 'vitest';
import { database } from '../../../src/library/sqlite/index.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { virtualCluster } from './virtual-cluster.ts';

const MESSAGE_MS = 0.25;

test.skipIf(!hasSqlite()).each([
  ['the leader', 3],
  ['another follower', 4],
])('a waiting follower gets the lock from %s after %i message delays', async (role, delays) => {
  const { clock, cluster, run } = await virtualCluster(MESSAGE_MS);
  const leader = await run(cluster.leader());
  for (const node of cluster.nodes) await run(database(node).transaction(() => {}));
  const [waiter, other] = cluster.nodes.filter(node => node !== leader);
  const ended = database(role === 'the leader' ? leader : other!).transaction(
    () => new Promise<number>(end => clock.after(15, () => end(clock.now()))),
  );
  await clock.advance(8);
  const begun = database(waiter!).transaction(() => clock.now());
  const [endedAt, begunAt] = await run(Promise.all([ended, begun]));
  expect(begunAt - endedAt).toBeCloseTo(delays * MESSAGE_MS);
});
