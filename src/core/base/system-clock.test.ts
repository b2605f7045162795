import { expect, test, vi } from 'vitest';
import { systemClock } from './system-clock.ts';

test('a timer may be longer than those of the runtime, and be cancelled at any time', () => {
  vi.useFakeTimers();
  const MONTH_MS = 30 * 24 * 3_600_000;
  const fired: string[] = [];
  systemClock.after(2 * MONTH_MS, () => fired.push('two months'));
  const cancelled = systemClock.after(2 * MONTH_MS, () => fired.push('cancelled'));
  systemClock.after(Number.POSITIVE_INFINITY, () => fired.push('never'));
  vi.advanceTimersByTime(2 * MONTH_MS - 1);
  expect(fired).toEqual([]);
  cancelled.cancel();
  vi.advanceTimersByTime(MONTH_MS);
  expect(fired).toEqual(['two months']);
  vi.useRealTimers();
});
