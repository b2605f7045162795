// An answered call must be freed by a minor collection. Otherwise V8 grows the service's heap under load.

import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { RpcChannel } from '../../../src/library/node/thread/rpc.ts';

const ANSWER_BYTES = 10_000;
const IN_FLIGHT = 32;
const ROUNDS = 40;

const oldBytes = () =>
  getHeapSpaceStatistics().find(space => space.space_name === 'old_space')!.space_used_size;

test('the answers of calls between threads do not reach the old generation', async () => {
  setFlagsFromString('--expose-gc');
  const gc = runInNewContext('gc');
  const caller = new RpcChannel<{ read(): string }>(sent => server.receive(sent), setImmediate);
  const server = new RpcChannel(sent => caller.receive(sent), setImmediate);
  server.serve({ read: () => Buffer.alloc(ANSWER_BYTES).toString('latin1') });
  // As in a running node, the channel is old before the load begins.
  for (let i = 0; i < 2; i++) gc();
  const before = oldBytes();
  for (let round = 0; round < ROUNDS; round++) {
    await Promise.all(Array.from({ length: IN_FLIGHT }, () => caller.call('read')));
    if (round % 10 === 0) gc({ type: 'minor' });
  }
  for (let i = 0; i < 2; i++) gc({ type: 'minor' });
  expect(oldBytes() - before).toBeLessThan((ROUNDS * IN_FLIGHT * ANSWER_BYTES) / 4);
});
