import { expect, test } from 'vitest';
import type { CallerConnection } from '../../grpc/calls.ts';
import type { WatchEvent } from '../../kv/watch/hub.ts';
import { LargeBatchSender } from './large-batch-sender.ts';

const RECORD_BYTES = 1000;
const EVENTS = 5000;

/** Events that count how many of them are encoded at a time. */
function newsOf(partBytesMax: number, mayCut = true) {
  let held = 0;
  let kept = 1;
  const hold = (bytes: number) => (held += bytes);
  let encoded = 0;
  const event = {
    get record() {
      encoded += 1;
      return new Uint8Array(RECORD_BYTES);
    },
  } as WatchEvent;
  const sent: { readonly records: number; readonly isLast: boolean }[] = [];
  const news = new LargeBatchSender({
    batch: { revision: 7, events: Array(EVENTS).fill(event), bytes: 10_000, shares: [] },
    connection: { holdPending: hold, holdShared: hold } as unknown as CallerConnection,
    release: () => (kept -= 1),
    partBytesMax,
    send: (records, isLast) => {
      if (!isLast && !mayCut) return null;
      return () => {
        sent.push({ records: records.length, isLast });
        return null;
      };
    },
  });
  return { news, sent, held: () => held, kept: () => kept, encoded: () => encoded };
}

test('very many changes are encoded a few at a time, and told in parts that have a bound', () => {
  const { news, sent, held, encoded } = newsOf(2_000_000);
  let before = 0;
  for (let isOver = false; !isOver; before = encoded()) {
    isOver = news.step();
    expect(encoded() - before).toBeLessThanOrEqual(200);
    expect(held()).toBeLessThanOrEqual(2_010_000);
  }
  expect(sent).toEqual([
    { records: 2000, isLast: false },
    { records: 2000, isLast: false },
    { records: 1000, isLast: true },
  ]);
  expect(held()).toBe(0);
});

test('a revision that is too long for a client without parts is given up, and nothing is kept', () => {
  const { news, sent, held } = newsOf(2_000_000, false);
  while (!news.step());
  expect([sent, held()]).toEqual([[], 0]);
});

test('what is kept is given back when nobody waits any more', () => {
  const { news, held, kept } = newsOf(2_000_000);
  news.step();
  expect([held() > 0, kept()]).toEqual([true, 1]);
  news.drop();
  news.drop();
  expect([held(), kept()]).toEqual([0, 0]);
});
