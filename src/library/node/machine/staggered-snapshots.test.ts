import { expect, test, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import type { Lock } from '../../../shared/coordination/locks/lock.ts';
import { StaggeredSnapshots } from './staggered-snapshots.ts';

test('a node whose snapshot is no longer due passes its turn on', async () => {
  const clock = new VirtualClock();
  const lock: Partial<Lock> = { release: vi.fn(), signal: new AbortController().signal };
  const turn = new StaggeredSnapshots({
    clock,
    electionMs: 1000,
    expectedMs: () => 1000,
    canTakeTurns: () => true,
    isLeader: () => false,
    handOver: async () => {},
    catchUp: async () => {},
    lock: async () => lock as Lock,
  });
  expect(turn.maySnapshotNow()).toBe(false);
  await clock.advance(1000);
  expect(lock.release).not.toHaveBeenCalled();
  await clock.advance(20_000);
  expect(lock.release).toHaveBeenCalledOnce();
  expect(turn.maySnapshotNow()).toBe(false);
});
