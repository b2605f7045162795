// Counts the messages between a node's two threads that a write waits for. In virtual time, nothing else takes any time.

import { expect, onTestFinished, test } from 'vitest';
import { DevCluster } from '../../../../src/library/node/dev/dev-cluster.ts';
import { systemSurroundings } from '../../../../src/library/node/open/system-surroundings.ts';
import { database, sqliteDatabase } from '../../../../src/library/sqlite/index.ts';
import { runOn, seededRandom, VirtualClock } from '../../../support/virtual-clock.ts';
import { openInVirtualThread } from '../../../support/virtual-thread.ts';

const MESSAGE_MS = 4;
const INSERT = 'INSERT INTO t VALUES (1)';

test('an insert waits for two messages, and a transaction for four', async () => {
  const clock = new VirtualClock();
  const post = (deliver: () => void) => void clock.after(MESSAGE_MS, deliver);
  const cluster = new DevCluster(
    3,
    { machine: () => sqliteDatabase() },
    {
      ...systemSurroundings,
      clock,
      random: seededRandom(1),
      schedule: deliver => clock.endOfTurn(deliver),
      open: (options, surroundings) =>
        openInVirtualThread(options, surroundings, { toService: post, toWorker: post }),
    },
  );
  await runOn(clock, cluster.start());
  onTestFinished(() => runOn(clock, cluster.close()));
  const messagesOf = async (write: () => Promise<unknown>): Promise<number> => {
    await clock.advance(200);
    const from = clock.now();
    const to = await runOn(
      clock,
      write().then(() => clock.now()),
    );
    return Math.round((to - from) / MESSAGE_MS);
  };
  const all = cluster.nodes.map(node => database(node));
  for (const db of all) await messagesOf(() => db.run('CREATE TABLE IF NOT EXISTS t (n)'));
  for (const db of all) {
    expect(await messagesOf(() => db.run(INSERT))).toBe(2);
    expect(await messagesOf(() => db.transaction(tx => tx.run(INSERT)))).toBe(4);
  }
});
