import { expect, test } from 'vitest';
import { VirtualClock } from '../../../test/support/virtual-clock.ts';
import { pause } from '../../base/clock.ts';
import { KontikiError } from '../../base/errors.ts';
import { LockRequest } from './lock-request.ts';
import { type LockCommand, LockTable } from './lock-table.ts';

const TTL_MS = 9000;
const ANSWER_MS = 2500;

/** A cluster that takes its time for the first answer and gives no other. */
function claimWithLateAnswer(clock: VirtualClock): LockRequest {
  const table = new LockTable();
  let orders = 0;
  const propose = (what: LockCommand) => {
    orders += 1;
    const token = table.apply({ index: orders, term: 1 }, what);
    const isAnswered = orders === 1;
    return new Promise<number>(resolve => {
      if (isAnswered) clock.after(ANSWER_MS, () => resolve(token as number));
    });
  };
  return new LockRequest(
    { clock, table, propose, renew: () => new Promise(() => {}), ended() {} },
    'till',
    'me',
    TTL_MS,
  );
}

test('the time of a lock counts from the question, for the log counts from before the answer', async () => {
  const clock = new VirtualClock();
  const request = claimWithLateAnswer(clock);
  const taking = request.acquire(() => true);
  await clock.advance(ANSWER_MS);
  expect(await taking).toBe(true);
  request.grant.check();
  await clock.until(() => request.grant.signal.aborted, 2 * TTL_MS);
  expect(clock.now()).toBeLessThan(TTL_MS);
  expect(() => request.grant.check()).toThrow('LOCK_LOST');
});

test.each([
  ['TIMEOUT', [1, 2, 4, 8, 16, 16]],
  ['NO_LEADER', [1, 1, 1, 1, 1, 1]],
] as const)('claims that fail with %s wait %j seconds', async (code, expected) => {
  const clock = new VirtualClock();
  const seconds: number[] = [];
  const propose = async (_: LockCommand, timeoutMs: number) => {
    seconds.push(timeoutMs / 1000);
    await pause(clock, 1);
    throw new KontikiError(code, 'unknown', 'no answer.');
  };
  const host = { clock, table: new LockTable(), propose, renew: async () => true, ended() {} };
  const taking = new LockRequest(host, 'till', 'me', 3000).acquire(() => seconds.length < 6);
  await Promise.all([expect(taking).rejects.toMatchObject({ code }), clock.advance(1000)]);
  expect(seconds).toEqual(expected);
});
