import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { KeepAlive } from './keep-alive.ts';

const INTERVAL_MS = 5000;
let asked: number;
let givenUp: number;
let isAwaited: boolean;
let isAlive: boolean;
let keepAlive: KeepAlive;

beforeEach(() => {
  vi.useFakeTimers();
  asked = 0;
  givenUp = 0;
  isAwaited = true;
  isAlive = true;
  const ping = () => {
    asked += 1;
    if (isAlive) keepAlive.dataReceived();
  };
  const peer = { isAwaited: () => isAwaited, ping, giveUp: () => void (givenUp += 1) };
  keepAlive = new KeepAlive(peer, INTERVAL_MS);
});
afterEach(() => {
  keepAlive.stop();
  vi.useRealTimers();
});

const pass = (intervals: number) => vi.advanceTimersByTimeAsync(intervals * INTERVAL_MS + 1);

test('a peer that has nothing to say, but is there, is asked every other interval and kept', async () => {
  await pass(100);
  expect([asked, givenUp]).toEqual([50, 0]);
});

test('a silent peer is given up one interval after it was asked', async () => {
  isAlive = false;
  await pass(2);
  expect([asked, givenUp]).toEqual([1, 0]);
  await pass(1);
  expect([asked, givenUp]).toEqual([1, 1]);
});

test('a peer for whom nobody waits is left in peace', async () => {
  isAwaited = false;
  await pass(10);
  expect([asked, givenUp]).toEqual([0, 0]);
});
