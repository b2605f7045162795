import { expect, onTestFinished, test, vi } from 'vitest';
import { hedge } from './hedged-read.ts';

test('a process that was paused beyond the deadline asks no second server', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const first = Promise.withResolvers<string>();
  const ask = vi.fn(async () => 'second');
  const answer = hedge(first.promise, { ask, won() {} }, 1000);
  now.mockReturnValue(1044);
  await vi.advanceTimersByTimeAsync(500);
  first.resolve('first');
  expect([await answer, ask.mock.calls]).toEqual(['first', []]);
});
