import { expect, onTestFinished, test, vi } from 'vitest';
import { freeBuffersInTime } from './free-buffers.ts';

const MB = 1e6;

test('dead buffers stay few, and those that stay alive cause one collection', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const bytes = { live: 30 * MB, dead: 0 };
  const collect = vi.fn(() => (bytes.dead = 0));
  freeBuffersInTime(collect, () => bytes.live + bytes.dead);
  for (let ms = 0; ms < 1000; ms++) {
    bytes.dead += MB / 2;
    expect(bytes.dead).toBeLessThan(30 * MB);
    vi.advanceTimersByTime(1);
  }
  collect.mockClear();
  bytes.live += 100 * MB;
  vi.advanceTimersByTime(10_000);
  expect(collect).toHaveBeenCalledOnce();
});
