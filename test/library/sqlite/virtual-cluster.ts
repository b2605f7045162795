// Three nodes in virtual time, whose messages take a given time.

import { onTestFinished } from 'vitest';
import { DevCluster } from '../../../src/library/node/dev/dev-cluster.ts';
import { systemSurroundings } from '../../../src/library/node/open/system-surroundings.ts';
import { sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { runOn, seededRandom, VirtualClock } from '../../support/virtual-clock.ts';
import { openInVirtualThread, testMode } from '../../support/virtual-thread.ts';

export async function virtualCluster(
  messageMs: number | (() => number),
  machine = () => sqliteDatabase(),
) {
  const clock = new VirtualClock();
  const schedule = (run: () => void) =>
    messageMs === 0
      ? clock.endOfTurn(run)
      : void clock.after(typeof messageMs === 'number' ? messageMs : messageMs(), run);
  const options = {
    machine,
    electionMs: 1000,
    heartbeatMs: 200,
    logger: { warn() {} },
  };
  const cluster = new DevCluster(3, options, {
    ...systemSurroundings,
    clock,
    random: seededRandom(1),
    schedule,
    ...(testMode.usesThread && { open: openInVirtualThread }),
  });
  const run = <T>(promise: Promise<T>) => runOn(clock, promise, 100_000);
  await run(cluster.start());
  onTestFinished(() => run(cluster.close()));
  return { clock, cluster, run };
}
