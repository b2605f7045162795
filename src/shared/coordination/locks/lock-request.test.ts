import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { every, pause } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { LockRequest, type LockRequestHost } from './lock-request.ts';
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

/** A node whose commands are all applied, but time out while `isDeaf` is set. */
function deafNode() {
  const clock = new VirtualClock();
  const table = new LockTable();
  let index = 0;
  const apply = (command: LockCommand) =>
    table.apply({ index: ++index, term: 1 }, command) as number;
  every(clock, 200, () => apply({ do: 'pass', term: 1, ms: 200 }));
  const propose = async (command: LockCommand, timeoutMs: number) => {
    const token = apply(command);
    if (!node.isDeaf) return token;
    await pause(clock, timeoutMs);
    throw new KontikiError('TIMEOUT', 'unknown', 'no answer.');
  };
  const host: LockRequestHost = {
    clock,
    table,
    propose,
    nodeName: () => 'deaf',
    ended() {},
    renew: async ({ name, id }) => (await propose({ do: 'renew', name, id }, TTL_MS / 3)) > 0,
  };
  const node = {
    clock,
    isDeaf: false,
    queue: () => table.queues.get('till')?.map(({ id }) => id),
    queueOther: (id: string) => apply({ do: 'claim', name: 'till', id, ttlMs: 100 * TTL_MS }),
    lock: (id: string) => new LockRequest(host, 'till', id, TTL_MS).acquire(() => true),
  };
  return node;
}

test('a claim without an answer expires, and its node queues no other until it gets answers', async () => {
  const node = deafNode();
  node.isDeaf = true;
  void node.lock('first');
  node.queueOther('other');
  await node.clock.advance(TTL_MS / 2);
  void node.lock('second');
  await node.clock.advance(TTL_MS / 2 + 1000);
  expect(node.queue()).toEqual(['other']);
  node.isDeaf = false;
  await node.clock.advance(2 * TTL_MS);
  expect(node.queue()?.sort()).toEqual(['first', 'other', 'second']);
});

test.each([
  ['keeps its position after one renewal', TTL_MS / 2, ['holder', 'waiter', 'next']],
  ['expires after a TTL', 1.5 * TTL_MS, ['holder', 'next', 'waiter']],
])('a waiter %s without an answer', async (_, deafMs, expected) => {
  const node = deafNode();
  node.queueOther('holder');
  void node.lock('waiter');
  node.queueOther('next');
  node.isDeaf = true;
  await node.clock.advance(deafMs);
  node.isDeaf = false;
  await node.clock.advance(2 * TTL_MS);
  expect(node.queue()).toEqual(expected);
});

test.each([
  ['gets the lock if nobody waits', [], true],
  ['gives way to those that it has kept waiting', ['other'], 'LOCK_LOST'],
])('a claim that was granted without an answer %s', async (_, others, expected) => {
  const node = deafNode();
  node.isDeaf = true;
  const outcome = node.lock('first').catch(({ code }) => code);
  for (const id of others) node.queueOther(id);
  node.isDeaf = false;
  await node.clock.advance(TTL_MS / 2);
  expect(await outcome).toBe(expected);
});

test.each([
  [0, 3001, 'renew'],
  [1, 3000, 'renew'],
  [1, 3001, 'probe'],
])(
  'after %i timeouts, a claim that is answered in %i ms is followed by a %s',
  async (timeouts, answerMs, expected) => {
    const clock = new VirtualClock();
    let claims = 0;
    const propose = async (command: LockCommand) => {
      if (command.do !== 'claim') return 0;
      if (claims++ < timeouts) throw new KontikiError('TIMEOUT', 'unknown', 'no answer.');
      await pause(clock, answerMs);
      return 1;
    };
    const sent: string[] = [];
    const renew: LockRequestHost['renew'] = async ({ id, ttlMs }) => {
      sent.push(`${id === '' ? 'probe' : 'renew'} ${ttlMs}`);
      return true;
    };
    const host = { clock, table: new LockTable(), propose, renew, ended() {} };
    void new LockRequest(host, 'till', 'me', TTL_MS).acquire(() => true);
    await clock.advance(TTL_MS / 2);
    expect(sent[0]).toBe(`${expected} ${TTL_MS}`);
  },
);
