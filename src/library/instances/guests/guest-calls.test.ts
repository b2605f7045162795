import { expect, test, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { IGNORING_SINK } from '../../../core/engine/driver/driver-types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import { callerOf } from '../calls/requests.ts';
import { GuestCalls } from './guest-calls.ts';

test('calls wait in order while a new replica would refuse them as overloaded', async () => {
  const clock = new VirtualClock();
  const sent = [] as number[];
  const isCatchingUp = vi.fn(() => true);
  const calls = new GuestCalls({
    clock,
    isCatchingUp,
    birth: 1,
    requestTimeoutMs: 5000,
    entryBytesMax: 100,
    links: { isUp: () => true, post() {} },
    guest: { leader: NO_NODE, index: 0 },
    driver: { ...callerOf(({ data }) => void sent.push(...data)), whenApplied() {} },
    hasState: () => true,
  });
  for (const byte of [1, 2]) calls.caller.propose(Uint8Array.of(byte), IGNORING_SINK);
  await clock.advance(2000);
  expect(sent).toEqual([]);
  isCatchingUp.mockReturnValue(false);
  await clock.advance(50);
  expect(sent).toEqual([1, 2]);
});
