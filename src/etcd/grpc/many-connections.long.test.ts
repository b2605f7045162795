// Clients that come in numbers: what one of them costs, in bytes and in requests that reach a handler.

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { frame, Harness, headers, u32 } from '../../../test/support/grpc-harness.ts';
import { ErrorCode } from './http2/frames.ts';

/** Opened and given up at once: it costs the client a few bytes. */
const givenUp = (id: number) => [headers(id, '/t.T/Hold'), frame(3, 0, id, u32(8))];

test('who floods and comes again is thrown out each time at the same point, and leaves nothing', () => {
  const ends: number[] = [];
  for (let times = 0; times < 20; times++) {
    const attacker = new Harness({ idleFramesMax: 1000 });
    let streams = 0;
    while (!attacker.ended && streams < 10_000) attacker.say(...givenUp(1 + 2 * streams++));
    expect(attacker.goaway()).toBe(ErrorCode.ENHANCE_YOUR_CALM);
    attacker.say(...givenUp(1 + 2 * streams));
    expect([attacker.connection.heldBytes, attacker.connection.streams.size]).toEqual([0, 0]);
    expect(attacker.calls).toHaveLength(0);
    ends.push(streams);
  }
  expect(new Set(ends).size).toBe(1);
  expect(ends[0]).toBeLessThan(2000);
});

test('a connection that says nothing more after its greeting takes less than 24 kB', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const used = () => {
    collect();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  // The first ones fill what all connections share.
  const silent = Array.from({ length: 100 }, () => new Harness());
  const before = used();
  const count = 1000;
  for (let i = 0; i < count; i++) silent.push(new Harness());
  expect((used() - before) / count).toBeLessThan(24 * 1024);
  expect(silent.every(({ ended }) => !ended)).toBe(true);
});
