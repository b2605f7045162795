// The commands that a node's locks and elections propose, and when.

import { expect, test } from 'vitest';
import { onAbort } from '../../../src/core/base/abort.ts';
import { pause } from '../../../src/core/base/clock.ts';
import { isHeld, type Lock } from '../../../src/shared/coordination/locks/lock.ts';
import { listLocks, userLockName } from '../../../src/shared/coordination/locks/lock-list.ts';
import { LogCluster } from './log-cluster.ts';

function start() {
  const cluster = new LogCluster();
  return { cluster, clock: cluster.clock, leader: cluster.add(), node: cluster.add() };
}

const ttlMs = 3000;
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'held',
    error => error.code as string,
  );

test('a lock is renewed three times in its TTL, until its release', async () => {
  const { cluster, clock, node } = start();
  const lock = await cluster.now(node.locks.lock('a', { ttlMs }));
  await clock.advance(3500);
  expect([lock.name, lock.token, lock.signal.aborted, isHeld(lock)]).toEqual(['a', 1, false, true]);
  await cluster.now(Promise.all([lock.release(), lock[Symbol.asyncDispose]()]));
  await clock.advance(5000);
  expect(node.proposed).toEqual([
    '0 claim',
    '1000 renewMany',
    '2000 renewMany',
    '3000 renewMany',
    '3500 release',
  ]);
  expect(() => lock.check()).toThrow('was released');
  expect(lock.signal.aborted).toBe(false);
  // The clock ticks only while there are locks.
  expect(cluster.history('pass')).toEqual(
    Array.from({ length: 17 }, (_, i) => `${200 * (i + 1)} 1 pass`),
  );
  expect(cluster.tables.locks.clock).toBe(3400);
});

test('a slow answer brings the next renewal forward', async () => {
  const { clock, node } = start();
  node.answerMs = 900;
  void node.locks.lock('a', { ttlMs });
  await clock.advance(3000);
  expect(node.proposed).toEqual(['0 claim', '1200 renewMany', '2400 renewMany']);
});

test('a holder that gets no answers retries after each timeout, and gives up once', async () => {
  const { cluster, clock, node } = start();
  const lock = await cluster.now(node.locks.lock('a', { ttlMs }));
  node.setConnected(false);
  await clock.advance(2699);
  expect(lock.signal.aborted).toBe(false);
  await clock.advance(1);
  const { reason } = lock.signal;
  expect(reason).toMatchObject({
    code: 'LOCK_LOST',
    message: expect.stringContaining('within 3000 ms'),
  });
  node.locks.forfeit('was taken');
  expect(() => lock.check()).toThrow(reason);
  void lock.release();
  await clock.advance(10_000);
  expect(node.proposed).toEqual([
    '0 claim',
    '1000 renewMany',
    '2050 renewMany',
    '2700 release',
    '3750 release',
    '4800 release',
  ]);
  expect(node.locks.counts).toMatchObject({ locksHeld: 0, locksAcquired: 1, locksLost: 1 });
});

test('a holder learns from its next renewal that the table has dropped it', async () => {
  const { cluster, clock, leader, node } = start();
  const lock = await cluster.now(node.locks.lock('a', { ttlMs }));
  cluster.append(leader, { kind: 'lock', order: { do: 'lift', above: 100 } }, () => {});
  await clock.advance(1000);
  expect(lock.signal.aborted).toBe(true);
  void lock.release();
  expect((await cluster.now(leader.locks.lock('b'))).token).toBe(100 + cluster.entries.length - 2);
});

test('a claim without an answer is followed by probes with growing timeouts, and then made again', async () => {
  const { cluster, clock, node } = start();
  node.setConnected(false);
  const lock = node.locks.lock('a', { ttlMs, waitMs: Infinity });
  await clock.advance(50_000);
  node.setConnected(true);
  await clock.advance(14_000);
  const probes = [1050, 3100, 7150, 15_200, 31_250, 47_300, 63_350].map(at => `${at} renew`);
  expect(node.proposed.splice(0)).toEqual(['0 claim', ...probes, '63350 claim']);
  await cluster.now((await lock).release());
  await cluster.now(node.locks.lock('b'));
  expect(node.proposed).toEqual(['64000 release', '64000 claim']);
});

test.each([
  [0, 'TIMEOUT', 'TIMEOUT'],
  [500, 'TIMEOUT', 'TIMEOUT'],
  [500, 'TOO_LARGE', 'TOO_LARGE'],
] as const)(
  'a wait of %i ms at a node that fails with %s ends with %s',
  async (waitMs, refusal, code) => {
    const { clock, node } = start();
    node.refusal = refusal;
    const result = codeOf(node.locks.lock('a', { ttlMs, waitMs }));
    await clock.advance(waitMs);
    expect(await result).toBe(code);
  },
);

test('waiters are listed and counted, get the lock in turn, and leave the queue when they give up', async () => {
  const { cluster, clock, leader, node } = start();
  const first = await cluster.now(leader.locks.lock('a'));
  await clock.advance(400);
  const abort = new AbortController();
  const second = node.locks.lock('a');
  const others = [{ waitMs: 0 }, { waitMs: 600 }, { signal: abort.signal }].map(one =>
    codeOf(node.locks.lock('a', one)),
  );
  await clock.advance(599);
  const waiter = { node: 2, host: 'pod-2', ageMs: 400 };
  expect(listLocks(cluster.tables.locks)).toMatchObject([
    {
      name: 'a',
      kind: 'lock',
      holder: { node: 1, token: 1, ageMs: 800 },
      waiters: [waiter, waiter, waiter],
    },
  ]);
  expect([leader, node].map(({ locks }) => locks.counts)).toMatchObject([
    { locksHeld: 1, locksWaiting: 0 },
    { locksHeld: 0, locksWaiting: 3, locksRefused: 1 },
  ]);
  await expect(cluster.now(node.locks.lock('a', { waitMs: 0 }))).rejects.toThrow('pod-1');
  await clock.advance(401);
  abort.abort();
  await cluster.now(first.release());
  expect(await Promise.all(others)).toEqual(['LOCK_HELD', 'LOCK_HELD', 'ABORTED']);
  expect(cluster.history('release')).toEqual(
    ['400 2', '999 2', '1000 2', '1400 1', '1400 2'].map(one => `${one} release`),
  );
  expect(listLocks(cluster.tables.locks)).toMatchObject([
    { holder: { token: (await second).token, ageMs: 0 }, waiters: [] },
  ]);
  expect(node.locks.counts).toEqual({
    locksHeld: 1,
    locksWaiting: 0,
    locksAcquired: 1,
    locksRefused: 3,
    locksLost: 0,
    lockWaitSeconds: 1,
  });
  expect(await codeOf(node.locks.lock('b', { signal: abort.signal }))).toBe('ABORTED');
  expect(node.locks.requestCount).toBe(5);
});

test("the list is sorted, and has the users' names", async () => {
  const { cluster, leader, node } = start();
  for (const name of ['c', userLockName('elections/x'), 'schedules/job', 'a'])
    await cluster.now(node.locks.lock(name));
  const first = await cluster.now(leader.locks.lock('b'));
  void node.locks.lock('b');
  void node.locks.elect('d', () => new Promise(() => {}), {});
  await cluster.now(first.release());
  const list = listLocks(cluster.tables.locks);
  expect(list.map(({ kind, name }) => `${kind} ${name}`)).toEqual([
    'lock a',
    'lock b',
    'lock c',
    'election d',
    'lock elections/x',
  ]);
  for (const { holder } of list) expect(holder).toMatchObject({ node: 2, host: 'pod-2' });
  expect(node.locks.counts).toMatchObject({ locksHeld: 5, locksAcquired: 5 });
});

test('a waiter whose request was dropped, or forfeited, joins the queue again', async () => {
  const { cluster, clock, leader, node } = start();
  const first = await cluster.now(leader.locks.lock('a', { ttlMs: 60_000 }));
  const held = await cluster.now(node.locks.lock('b', { ttlMs: 60_000 }));
  const result = codeOf(node.locks.lock('a', { ttlMs, waitMs: 2500 }));
  await clock.advance(100);
  node.locks.forfeit('was forfeited', true);
  await clock.advance(100);
  cluster.append(leader, { kind: 'lock', order: { do: 'lift', above: 100 } }, () => {});
  await clock.advance(5000);
  expect([await result, isHeld(first), isHeld(held)]).toEqual(['LOCK_HELD', true, true]);
  expect(cluster.history('claim', 'release').slice(2).sort()).toEqual([
    '0 2 claim',
    '100 2 claim',
    '100 2 release',
    '1100 2 claim',
    '2500 2 release',
  ]);
  node.locks.forfeit('was forfeited');
  expect(() => held.check()).toThrow('"b" was forfeited');
});

test('a delay keeps the first request from its lock, and even a caller that does not wait gives it time', async () => {
  const cluster = new LogCluster();
  const { clock } = cluster;
  const error = () => Object.assign(new Error(), { code: 'DELAYED' }) as never;
  const node = cluster.add({
    delay: () => (clock.now() < 500 ? { ms: 100, graceMs: 300, error } : null),
  });
  await clock.advance(100);
  const ended = (name: string, waitMs: number) =>
    codeOf(node.locks.lock(name, { waitMs })).then(code => `${clock.now()} ${code}`);
  const results = [ended('a', 0), ended('b', 1000)];
  expect(node.locks.isFree('c', ttlMs)).toBe(false);
  await clock.advance(1000);
  expect(await Promise.all(results)).toEqual(['400 DELAYED', '500 held']);
  expect(['b', 'c'].map(name => node.locks.isFree(name, ttlMs))).toEqual([false, true]);
});

test.each([
  [300, 300],
  [5000, 1000],
])(
  'close() waits for a holder that takes %i ms for %i ms, and refuses further locks',
  async (workMs, closeMs) => {
    const { cluster, clock, node } = start();
    const lock = await cluster.now(node.locks.lock('a'));
    lock.signal.addEventListener('abort', () => clock.after(workMs, lock.release));
    expect(node.locks.isClosed).toBe(false);
    const closedAt = node.locks.close().then(() => clock.now());
    await clock.advance(6000);
    expect([await closedAt, node.locks.isClosed, await codeOf(node.locks.lock('b'))]).toEqual([
      closeMs,
      true,
      'STOPPED',
    ]);
    expect(node.locks.counts.locksLost).toBe(0);
  },
);

test.each<[string, object]>([
  ['', {}],
  ['n'.repeat(513), {}],
  [['a'] as never, {}],
  ['a', { ttlMs: 999 }],
  ['a', { waitMs: -1 }],
  ['a', { signal: 1 }],
  ['a', { ttl: 1 }],
])('lock() and elect() refuse wrong arguments, number %#', async (name, options) => {
  const { cluster, node } = start();
  expect(await codeOf(node.locks.lock(name, options))).toBe('INVALID_OPTION');
  expect(await codeOf(node.locks.elect(name, () => {}, options))).toBe('INVALID_OPTION');
  expect(await codeOf(node.locks.elect('a', 1 as never, {}))).toBe('INVALID_OPTION');
  expect(await codeOf(node.locks.elect('a', () => {}, { onError: 1 as never }))).toBe(
    'INVALID_OPTION',
  );
  expect(node.proposed).toEqual([]);
  await cluster.now(node.locks.lock('n'.repeat(512)));
});

test('work that fails campaigns again after a delay that doubles, until it has run for 30 seconds', async () => {
  const { cluster, clock, node } = start();
  const abort = new AbortController();
  const starts: number[] = [];
  const work = async () => {
    await pause(clock, starts.push(clock.now()) === 7 ? 30_000 : 0);
    throw new Error('no luck');
  };
  const onError = () => (starts.length === 1 ? Promise.reject(new Error('no pager')) : undefined);
  const ended = node.locks.elect('a', work, { onError, signal: abort.signal });
  await clock.advance(95_000);
  abort.abort();
  expect(await cluster.now(ended)).toBeUndefined();
  expect(starts.map(ms => ms / 1000)).toEqual([0, 1, 3, 7, 15, 31, 61, 92, 94]);
  expect(cluster.lines).toEqual([expect.stringMatching(/"a" threw: no pager.*no luck/)]);
  expect(cluster.history('claim')).toHaveLength(9);
  await expect(cluster.now(node.locks.elect('a', work, {}))).rejects.toThrow('no luck');
  expect(cluster.lines[1]).toContain('has left the election "a"');
});

const ENDINGS = { returns: () => 'early', throws: () => Promise.reject(new Error('early')) };

test.each(
  (['returns', 'throws'] as const).flatMap(ending =>
    [true, false].map(watchesSignal => ({ ending, watchesSignal })),
  ),
)(
  'work that $ending after its leadership was lost runs again (watching its signal: $watchesSignal)',
  async ({ ending, watchesSignal }) => {
    const { clock, node } = start();
    const tokens: number[] = [];
    const work = async (held: Lock) => {
      if (tokens.push(held.token) > 1) return 'whole';
      node.setConnected(false);
      if (watchesSignal) await new Promise(resolve => onAbort(held.signal, () => resolve(null)));
      else await pause(clock, 2 * ttlMs);
      node.setConnected(true);
      return ENDINGS[ending]();
    };
    const ended = node.locks.elect('a', work, { ttlMs });
    await clock.advance(5 * ttlMs);
    expect(await ended).toBe('whole');
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  },
);

test.each(['returns', 'throws'] as const)(
  'work that %s after the candidate has withdrawn has no result, and frees the lock',
  async ending => {
    const { cluster, node } = start();
    const abort = new AbortController();
    const work = () => {
      abort.abort();
      return ENDINGS[ending]();
    };
    expect(await cluster.now(node.locks.elect('a', work, { signal: abort.signal }))).toBe(
      undefined,
    );
    expect(cluster.history()).toEqual(['0 2 claim', '0 2 release']);
  },
);
