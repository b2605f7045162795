import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { Readiness, readiness } from './system-readiness.ts';

function service(waitMs = 5000) {
  const clock = new VirtualClock();
  const health = { isLive: true, isReady: false, problem: null };
  const node = { closed: new Promise<void>(() => {}), health: () => health };
  return { clock, health, node, signal: new Readiness(node, waitMs, clock) };
}

test('a service is ready after the first join, whatever happens to the cluster later', async () => {
  const { clock, health, signal } = service();
  await clock.advance(1000);
  expect(signal.isReady).toBe(false);
  health.isReady = true;
  await clock.advance(100);
  health.isReady = false;
  await clock.advance(100);
  expect([signal.isReady, await signal.whenReady]).toEqual([true, true]);
  health.isLive = false;
  expect(signal.isReady).toBe(false);
});

test('a service whose node cannot join is ready after waitMs', async () => {
  const { clock, signal } = service();
  await clock.advance(4900);
  expect(signal.isReady).toBe(false);
  await clock.advance(100);
  expect(signal.isReady).toBe(true);
});

test('a service whose node fails first never becomes ready', async () => {
  const { clock, health, signal } = service();
  health.isLive = false;
  await clock.advance(6000);
  expect([signal.isReady, await signal.whenReady]).toEqual([false, false]);
});

test('wrong arguments are refused', () => {
  const { node } = service();
  expect(() => readiness(Promise.resolve(node) as never)).toThrow('await joinCluster()');
  expect(() => readiness(node, { waitMs: Number.NaN })).toThrow('0 or more');
  expect(() => readiness(node, { wait: 1 } as never)).toThrow('Did you mean waitMs?');
});
