// The write lock moves between nodes without waiting for a timer. In virtual time.

import { expect, test } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { database } from '../../../src/library/sqlite/index.ts';
import { oneWriterDatabase } from '../../../src/library/sqlite/machine/sqlite-database.ts';
import { testMode } from '../../support/virtual-thread.ts';
import { virtualCluster } from './virtual-cluster.ts';

const MESSAGE_MS = 0.25;

test.each([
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

// Otherwise its next statement would run on an old version of the lock, and be refused.
test('a third node learns of a commit as soon as its proposer', async () => {
  const { clock, cluster, run } = await virtualCluster(MESSAGE_MS);
  const leader = await run(cluster.leader());
  const [proposer, third] = cluster.nodes.filter(node => node !== leader);
  await run(database(leader).run('CREATE TABLE t (n)'));
  const inserted = database(proposer!).run('INSERT INTO t VALUES (1)');
  const rows = inserted.then(async () => {
    await pause(clock, MESSAGE_MS / 2);
    return third!.localRead(({ db }) => db.prepare('SELECT n FROM t').all());
  });
  expect(await run(rows)).toEqual([{ n: 1 }]);
});

test('with one writer, a commit waits for the next append, and others can still write', async () => {
  const { clock, cluster, run } = await virtualCluster(MESSAGE_MS, oneWriterDatabase);
  const leader = await run(cluster.leader());
  const follower = cluster.nodes.find(node => node !== leader)!;
  await run(database(leader).run('CREATE TABLE t (n)'));
  await run(database(follower).run('INSERT INTO t VALUES (1)'));
  const rows = () => follower.localRead(({ db }) => db.prepare('SELECT n FROM t').all());
  const seen = async () => {
    await database(leader).run('INSERT INTO t VALUES (2)');
    await pause(clock, MESSAGE_MS + 1);
    const early = rows();
    await database(follower).run('INSERT INTO t SELECT sum(n) FROM t');
    return [early, rows()];
  };
  // A node's thread sends each commit at once. Only `kontiki run` has one writer, and it has no thread.
  const early = testMode.usesThread ? [{ n: 1 }, { n: 2 }] : [{ n: 1 }];
  expect(await run(seen())).toEqual([early, [{ n: 1 }, { n: 2 }, { n: 3 }]]);
});
