import { expect, test } from 'vitest';
import { VirtualClock } from '../../../verify/testing/virtual-clock.ts';
import type { NodeWork } from './node-priority.ts';
import { ResultQueue } from './result-queue.ts';

const PAGE_MS = 10;

/** Resolves to the wait of a result that follows a caller of this duration, while the node has this work. */
async function serve(callerMs: number, workOf: (clock: VirtualClock) => Partial<NodeWork>) {
  const clock = new VirtualClock();
  let work: Partial<NodeWork> | undefined;
  const queue = new ResultQueue({
    clock,
    machine() {},
    epoch: () => 0,
    hasWork: () => work?.hasWork?.() ?? false,
    logWritten: () => work?.logWritten?.() ?? null,
    isAwaitedByNone: () => work?.isAwaitedByNone?.() ?? false,
  });
  const times: number[] = [];
  const render = () => {
    times.push(clock.now());
    clock.skip(callerMs);
  };
  await queue.write(async () => {}).then(render);
  await clock.settle();
  work = workOf(clock);
  for (let i = 0; i < 2; i++) void queue.write(async () => {}).then(render);
  await clock.until(() => times.length === 3);
  return times[1]! - times[0]! - callerMs;
}

/** A chain of callbacks that take a quarter of a millisecond each. */
function chain(clock: VirtualClock, length: number): Partial<NodeWork> {
  let left = length;
  const step = () => {
    clock.skip(0.25);
    if (--left > 0) clock.endOfTurn(step);
  };
  clock.endOfTurn(step);
  return { hasWork: () => left > 0 };
}

function logWrite(clock: VirtualClock, ms: number): Partial<NodeWork> {
  let written: Promise<void> | null = new Promise(resolve =>
    clock.after(ms, () => {
      written = null;
      resolve();
    }),
  );
  return { logWritten: () => written };
}

test.each([4, 12])('a slow caller waits for all %i steps of the node', async steps => {
  expect(await serve(PAGE_MS, clock => chain(clock, steps))).toBe(steps / 4);
});

test('a node that always has work delays a result by a few milliseconds only', async () => {
  expect(await serve(PAGE_MS, clock => chain(clock, 1000))).toBeLessThan(7);
});

test("a slow caller waits for the log's write", async () => {
  expect(await serve(PAGE_MS, clock => logWrite(clock, 1))).toBe(1);
});

test('a slow disk delays a result by two milliseconds only', async () => {
  expect(await serve(PAGE_MS, clock => logWrite(clock, 1000))).toBe(2);
});

test('a quick caller does not wait for the disk', async () => {
  expect(await serve(0.25, clock => logWrite(clock, 1))).toBe(0);
});

test('a result does not wait for a node that nobody waits for', async () => {
  const workOf = (clock: VirtualClock) => ({ ...logWrite(clock, 1), isAwaitedByNone: () => true });
  expect(await serve(PAGE_MS, workOf)).toBe(0);
});
