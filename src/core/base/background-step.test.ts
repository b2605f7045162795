import { expect, test, vi } from 'vitest';
import { BackgroundStep } from './background-step.ts';

test('the caller continues during a step, and the next step waits for it', async () => {
  const steps = new BackgroundStep();
  const first = Promise.withResolvers<void>();
  const second = vi.fn(async () => {});
  await steps.start(() => first.promise);
  const started = steps.start(second);
  await new Promise(setImmediate);
  expect(second).not.toHaveBeenCalled();
  first.resolve();
  await started;
  expect(second).toHaveBeenCalledOnce();
});

test('a failure is reported by every later call, and no step follows it', async () => {
  const steps = new BackgroundStep();
  const next = vi.fn(async () => {});
  await steps.start(() => Promise.reject(new Error('EIO')));
  await new Promise(setImmediate);
  await expect(steps.start(next)).rejects.toThrow('EIO');
  await expect(steps.finished()).rejects.toThrow('EIO');
  expect(next).not.toHaveBeenCalled();
});
