import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { PingPacer } from './ping-pacer.ts';

let answers: number[];
let pings: PingPacer;
beforeEach(() => {
  vi.useFakeTimers();
  answers = [];
  pings = new PingPacer(payload => answers.push(payload[0]!));
});
afterEach(() => void vi.useRealTimers());

test('a peer that pings after each answer gets about a hundred a second', () => {
  for (let ms = 0, sent = 0; ms < 1000; ms++) {
    if (sent === answers.length) pings.pinged(Uint8Array.of(sent++));
    vi.advanceTimersByTime(1);
  }
  expect(answers.length).toBeGreaterThan(90);
  expect(answers.length).toBeLessThan(120);
});

test('every ping of a burst is answered in order, and one after a pause at once', () => {
  const reused = new Uint8Array(1);
  for (; reused[0]! < 50; reused[0]!++) pings.pinged(reused);
  vi.advanceTimersByTime(100);
  pings.pinged(reused);
  expect(answers).toEqual(Array.from({ length: 51 }, (_, i) => i));
});
