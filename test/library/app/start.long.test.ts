// The start of an unedited application, on a cluster in virtual time.

import { expect, onTestFinished, test, vi } from 'vitest';
import { Start } from '../../../src/library/app/preload/start.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { virtualCluster } from '../sqlite/virtual-cluster.ts';

test.runIf(hasSqlite())('a start that has lost the migration lock ends the process', async () => {
  const { cluster, run } = await virtualCluster(1);
  // The lock is never renewed, as in a frozen process.
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const failure = new Promise<string>(fail => {
    const node = Promise.resolve(cluster.node(1));
    const host = { release: 'r1', holdMs: 60_000, log() {}, listenedMs: () => null };
    const start = new Start({ ...host, node, fail });
    onTestFinished(() => start.abandon());
    start.whenAdmitted(() => {});
  });
  expect(await run(failure)).toContain('has lost the migration lock');
});

test.runIf(hasSqlite()).each([
  [5000, 'the application is starting.'],
  [7000, null],
])('a start that begins %i ms after listen() has the obstacle %j', async (ms, obstacle) => {
  const { cluster, run } = await virtualCluster(1);
  const node = Promise.resolve(cluster.node(1));
  const host = { release: undefined, holdMs: 60_000, log() {}, fail() {}, listenedMs: () => ms };
  const start = new Start({ ...host, node });
  onTestFinished(() => start.abandon());
  await run(new Promise<void>(resume => start.whenAdmitted(resume)));
  expect(start.obstacle).toBe(obstacle);
});
