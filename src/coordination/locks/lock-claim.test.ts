import { expect, test } from 'vitest';
import { VirtualClock } from '../../../test/support/virtual-clock.ts';
import { LockClaim } from './lock-claim.ts';
import { type LockOrder, LockTable } from './lock-table.ts';

const TTL_MS = 9000;
const ANSWER_MS = 2500;

/** A cluster that takes its time for the first answer and gives no other. */
function claimWithLateAnswer(clock: VirtualClock): LockClaim {
  const table = new LockTable();
  let orders = 0;
  const order = (what: LockOrder) => {
    orders += 1;
    const token = table.apply({ index: orders, term: 1 }, what);
    const isAnswered = orders === 1;
    return new Promise<number>(resolve => {
      if (isAnswered) clock.after(ANSWER_MS, () => resolve(token as number));
    });
  };
  return new LockClaim(
    { clock, table, order, renew: () => new Promise(() => {}), ended() {} },
    'till',
    'me',
    TTL_MS,
  );
}

test('the time of a lock counts from the question, for the log counts from before the answer', async () => {
  const clock = new VirtualClock();
  const claim = claimWithLateAnswer(clock);
  const taking = claim.take(() => true);
  await clock.advance(ANSWER_MS);
  expect(await taking).toBe(true);
  claim.kept.check();
  await clock.until(() => claim.kept.signal.aborted, 2 * TTL_MS);
  expect(clock.now()).toBeLessThan(TTL_MS);
  expect(() => claim.kept.check()).toThrow('LOCK_LOST');
});
