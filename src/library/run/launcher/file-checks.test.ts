import { expect, test } from 'vitest';
import { FileChecks } from './file-checks.ts';

function setUp() {
  const clock = { at: 5000, now: () => clock.at };
  const logged: string[] = [];
  const stop = new AbortController();
  let running = Promise.withResolvers<void>();
  const check = () => {
    running = Promise.withResolvers();
    return running.promise;
  };
  const log = (_: string, text: string) => void logged.push(text);
  const checks = new FileChecks({ check } as never, { clock, log } as never);
  const begins = (afterMs: number, isUrgent = false) => {
    clock.at += afterMs;
    return checks.beginIfDue(isUrgent, stop.signal);
  };
  const ends = async (error?: string) => {
    if (error === undefined) running.resolve();
    else running.reject(new Error(error));
    await checks.pending;
  };
  return { checks, clock, logged, stop, begins, ends };
}

test('checks come one at a time and a second apart, unless one is urgent and the last has not failed', async () => {
  const { checks, stop, begins, ends } = setUp();
  expect([begins(0), begins(5000, true)]).toEqual([true, false]);
  await ends();
  expect([begins(999), begins(0, true)]).toEqual([false, true]);
  await ends('failed');
  expect([begins(999, true), begins(1)]).toEqual([false, true]);
  await ends();
  checks.restart();
  expect(begins(0)).toBe(true);
  await ends();
  stop.abort();
  expect(begins(1000)).toBe(false);
});

test('an error is logged once in a row, and not during a stop', async () => {
  const { logged, stop, begins, ends } = setUp();
  for (const error of ['a', 'a', 'b', undefined, 'b']) {
    begins(1000);
    await ends(error);
  }
  begins(1000);
  stop.abort();
  await ends('stopped');
  expect(logged).toEqual(['a', 'b', 'b']);
});

test('rule unfit-standby: a copy counts for ten seconds from the beginning of the last good check', async () => {
  const { checks, clock, begins, ends } = setUp();
  clock.at += 60_000;
  expect(checks.unreadyText).toBeNull();
  begins(0);
  clock.at += 9999;
  expect(checks.unreadyText).toBeNull();
  clock.at += 1;
  await ends();
  expect(checks.unreadyText).toContain('more than 10 s');
  begins(1000);
  expect(checks.unreadyText).not.toBeNull();
  await ends();
  expect(checks.unreadyText).toBeNull();
  begins(1000);
  await ends('EIO');
  expect(checks.unreadyText).toBe('Its last check has failed: EIO.');
  clock.at += 60_000;
  checks.restart();
  expect(checks.unreadyText).toBeNull();
});
