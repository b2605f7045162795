// The migrators of node 1 in virtual time. The table of locks applies each command at once, and the test plays node 2.

import { expect, test } from 'vitest';
import { MigrationLock } from '../../../src/library/node/transactions/migration-lock.ts';
import { type LockCommand, LockTable } from '../../../src/shared/coordination/locks/lock-table.ts';
import { VirtualClock } from '../../../src/verify/testing/virtual-clock.ts';
import { outcomeOf } from './lone-writer.ts';

const OTHER = { name: 'locks/migration', id: '2/other', ttlMs: 7000 };

function setUp() {
  const clock = new (class extends VirtualClock {
    override readonly quietTurns = 1;
    startedTimers = 0;

    override after(delayMs: number, fire: () => void) {
      this.startedTimers += 1;
      return super.after(delayMs, fire);
    }
  })();
  const table = new LockTable();
  /** The commands of this node with their times, such as `claim 0`. */
  const sent: string[] = [];
  const warnings: string[] = [];
  let index = 0;
  const apply = (command: LockCommand) => {
    table.apply({ index: ++index, term: 1 }, command);
    lock.applied();
  };
  const lock = new MigrationLock({
    id: 1,
    clock,
    random: () => 0.5,
    catchUp: async () => {},
    lockTable: () => table,
    async proposeLock(command) {
      sent.push(`${command.do} ${clock.now()}`);
      apply(command);
    },
    hasRemoved: () => false,
    nameOf: node => `app-${node}`,
    warn: text => void warnings.push(text),
  });
  return {
    clock,
    lock,
    sent,
    warnings,
    take: () => lock.take(5000, 60_000),
    other: (verb: 'claim' | 'release') => apply({ do: verb, ...OTHER }),
    holder: () => table.holder(OTHER.name)?.id[0],
  };
}

test('a migrator gets the lock only after the earlier one has ended', async () => {
  const { clock, take, other } = setUp();
  other('claim');
  let isHeld = false;
  void take().then(() => (isHeld = true));
  await clock.advance(200);
  expect(isHeld).toBe(false);
  other('release');
  await clock.advance(50);
  expect(isHeld).toBe(true);
});

test('a migrator renews the lock each second, and loses it with release()', async () => {
  const { clock, sent, take, holder } = setUp();
  const held = await take();
  await clock.advance(2000);
  await held.release();
  await held.release();
  expect(sent).toEqual(['claim 0', 'renew 1000', 'renew 2000', 'release 2000']);
  expect(holder()).toBeUndefined();
  await expect(held.confirm()).rejects.toMatchObject({ code: 'LOCK_LOST' });
});

test.each([
  [true, true, '2'],
  [true, false, '1'],
  [false, true, '1'],
])(
  'a migrator gives up the lock only if it is idle (%s) and another waits (%s)',
  async (isIdle, isAwaited, node) => {
    const { clock, take, other, holder } = setUp();
    (await take()).yieldWhen(() => isIdle);
    if (isAwaited) other('claim');
    await clock.advance(100);
    expect(holder()).toBe(node);
  },
);

test('close() leaves the queue, and fails the migrator that waits', async () => {
  const { clock, lock, take, other, holder } = setUp();
  other('claim');
  let outcome: unknown;
  void outcomeOf(take()).then(result => (outcome = result));
  await clock.advance(50);
  await lock.close();
  other('release');
  await clock.advance(50);
  expect([outcome, holder()]).toEqual(['STOPPED not-applied', undefined]);
});

test('a wait for the lock is reported after five seconds, and logged every ten', async () => {
  const { clock, lock, warnings, take, other } = setUp();
  other('claim');
  void take();
  await clock.advance(5000);
  expect(lock.longWait).toBeNull();
  await clock.advance(1);
  expect(lock.longWait).toContain('until app-2 has ended');
  await clock.advance(15_000);
  expect(warnings).toEqual([lock.longWait, lock.longWait]);
});

test('applied entries start no timer while no node has or wants the lock', () => {
  const { clock, lock } = setUp();
  lock.applied();
  expect(clock.startedTimers).toBe(0);
});
