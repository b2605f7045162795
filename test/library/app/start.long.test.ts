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
    const host = { release: 'r1', holdMs: 60_000, log() {}, isListening: () => false };
    const start = new Start({ ...host, node, fail });
    onTestFinished(() => start.abandon());
    start.whenAdmitted(() => {});
  });
  expect(await run(failure)).toContain('has lost the migration lock');
});
