import { expect, test } from 'vitest';
import { limitWal } from './wal-limits.ts';

const MIB = 2 ** 20;

/** The events of the first round, with a reader in this state. Only a suspension ends that state. */
async function firstRound(state: object): Promise<string[]> {
  const events: string[] = [];
  let moves = 0;
  const reader = {
    walBytes: 0,
    unsentBytes: 0,
    isSending: true,
    ...state,
    move: async () => (moves++ === 0 ? undefined : Promise.reject(new Error('closed'))),
    checkpoint: async () => void events.push('checkpoint'),
  };
  const whileSuspended = async (work: () => Promise<void>): Promise<void> => {
    events.push('suspend');
    Object.assign(reader, { walBytes: 0, unsentBytes: 0 });
    await work();
  };
  await limitWal(reader as never, { whileSuspended }, (_, mustRestart) =>
    events.push(mustRestart ? 'restart' : 'warn'),
  );
  return events;
}

test.concurrent.each([
  [{ walBytes: MIB }, []],
  [{ walBytes: 4 * MIB }, ['checkpoint']],
  [{ walBytes: 32 * MIB }, ['checkpoint', 'suspend', 'checkpoint']],
  [{ unsentBytes: 65 * MIB }, ['suspend']],
  [{ walBytes: 32 * MIB, loser: 7 }, ['warn']],
  [{ walBytes: 128 * MIB, loser: 7 }, ['restart']],
])('rules wal-limit and lost-locks: %j leads to %j', async (state, events) => {
  expect(await firstRound(state)).toEqual(events);
});
