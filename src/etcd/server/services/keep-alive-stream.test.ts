import { expect, test } from 'vitest';
import { encodeLeaseKeepAliveRequest } from '../../api/lease-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import type { Member } from '../member/member.ts';
import { KeepAliveStream } from './keep-alive-stream.ts';
import type { RenewalSink, Renewals } from './renewals.ts';

test('a client with very many leases is stopped and heard again a few times, not for each answer', () => {
  const counts = { asked: 0, answered: 0, paused: 0, resumed: 0 };
  let sink: RenewalSink | null = null;
  const renewals = {
    renew: (_: bigint, asks: RenewalSink) => {
      counts.asked += 1;
      sink = asks;
    },
  } as unknown as Renewals;
  const member = {
    barrier: { isOpen: true },
    callers: { admit: () => null },
    kv: { isClosed: false },
    work: { hasTimeFor: () => true },
    replies: { message: () => new Uint8Array(0) },
  } as unknown as Member;
  const call = {
    ended: false,
    connection: {},
    onMessage: null as ((message: Uint8Array) => void) | null,
    pause: () => counts.paused++,
    resume: () => counts.resumed++,
    send: () => {
      counts.answered += 1;
      return true;
    },
  };
  new KeepAliveStream(member, renewals, call as unknown as StreamCall);
  const message = toBytes(encodeLeaseKeepAliveRequest, { id: 1n });
  for (let left = 10_000; left > 0;) {
    while (left > 0 && counts.paused === counts.resumed) {
      call.onMessage!(message);
      left -= 1;
    }
    sink!.renewed(1n, 9, 1);
  }
  while (counts.answered < counts.asked) sink!.renewed(1n, 9, 1);
  expect(counts).toEqual({ asked: 10_000, answered: 10_000, paused: 8, resumed: 8 });
});
