import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RpcChannel } from './rpc.ts';
import { ServiceFlush } from './system-flush.ts';

/** Makes this many calls in each task of one turn. Resolves to the sizes of the messages, with the end of each task as `|`. */
function channel(): (...callsByTask: number[]) => Promise<string> {
  const flush = new ServiceFlush();
  const seen: (number | '|')[] = [];
  const rpc = new RpcChannel<{ call(): void }>(({ length }) => {
    flush.posted(length);
    seen.push(length);
  }, flush.schedule);
  return async (...callsByTask) => {
    for (const calls of callsByTask) {
      setImmediate(async () => {
        for (let i = 0; i < calls; i++) await Promise.resolve(rpc.notify('call'));
      });
      setImmediate(() => seen.push('|'));
    }
    await nextTurn();
    await nextTurn();
    return seen.splice(0).join(' ');
  };
}

test("the calls of a turn's first task leave before the next task, and all others together", async () => {
  expect(await channel()(2, 1, 1)).toBe('2 | | | 2');
});

test('under load a turn has one message, until the load has ended', async () => {
  const turn = channel();
  expect(await turn(1, 3, 3)).toBe('1 | | | 6');
  expect(await turn(1, 3, 3)).toBe('| | | 7');
  expect(await turn(1)).toBe('| 1');
  expect(await turn(1)).toBe('1 |');
});
