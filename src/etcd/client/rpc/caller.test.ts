import { expect, test } from 'vitest';
import { Code } from '../../api/errors.ts';
import type { CallOptions } from '../../grpc/calls.ts';
import { CallError } from '../../grpc/status.ts';
import { Caller } from './caller.ts';
import type { EndpointList } from './endpoints.ts';

// A slow server that is sent the same large writes every few seconds comes to nothing else.
test.each([
  ['one server', 1, [2500, 5000, 10_000, 20_000, 40_000]],
  ['two servers', 2, [2500, 2500, 5000, 5000, 10_000]],
])('%s that answers no write in time has longer for it in each round', async (_, size, wanted) => {
  const given: number[] = [];
  const endpoint = {
    address: 'a',
    replaceIfSilent() {},
    channel: () => ({
      request: async (_path: string, _bytes: Uint8Array, { deadlineMs }: CallOptions) => {
        given.push(Math.round(deadlineMs! / 100) * 100);
        if (given.length < 5) throw new CallError(Code.DEADLINE_EXCEEDED, 'late', true);
        return new Uint8Array(0);
      },
    }),
  };
  const endpoints = {
    current: endpoint,
    all: Array(size).fill(endpoint),
    failOver() {},
    close() {},
  };
  const caller = new Caller(endpoints as unknown as EndpointList, {
    deadlineMs: 100_000,
    metadata: {},
  });
  const call = { path: '/x', writes: true, encode() {}, decode: () => null };
  await caller.call(call, null, { session: '1/1' });
  expect(given).toEqual(wanted);
});
