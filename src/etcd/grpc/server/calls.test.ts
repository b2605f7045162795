// Stream messages that are sent in pieces, on a connection in memory.

import { expect, test, vi } from 'vitest';
import { frame, Harness, headers, u32 } from '../../../../test/support/grpc-harness.ts';
import type { StreamCall } from '../calls.ts';
import { FrameType } from '../http2/frames.ts';

function openStream(): { harness: Harness; call: StreamCall } {
  const harness = new Harness({ sendQueueBytesMax: 10_000 });
  harness.say(headers(1, '/t.T/Bidi'));
  return { harness, call: harness.streams[0]! };
}

test('sendJoined() gives the frames and the backpressure of send(), also beyond a frame and a window', () => {
  function sentBy(send: (call: StreamCall, pieces: Uint8Array[]) => boolean) {
    const { harness, call } = openStream();
    const results = [0, 300, 20_000, 300, 50_000, 300, 9000].map((size, i) =>
      send(call, [Uint8Array.of(1, 2), new Uint8Array(size).fill(i)]),
    );
    for (const id of [0, 1]) harness.say(frame(FrameType.WINDOW_UPDATE, 0, id, u32(100_000)));
    const frames = harness
      .heard()
      .map(({ type, payload }) => `${type} ${Buffer.from(payload).toString('hex')}`);
    return { results, frames };
  }
  const joined = sentBy((call, pieces) => call.sendJoined(pieces));
  expect(joined).toEqual(sentBy((call, pieces) => call.send(Buffer.concat(pieces))));
  expect(joined.results.indexOf(false)).toBe(6);
});

test('a burst is flushed once after 32 KiB, before the turn ends', () => {
  const { harness, call } = openStream();
  const flush = vi.spyOn(harness.connection, 'flush');
  for (const flushes of [0, 1]) {
    for (let i = 0; i < 30; i++) call.sendJoined([new Uint8Array(1000)]);
    expect(flush).toHaveBeenCalledTimes(flushes);
  }
});
