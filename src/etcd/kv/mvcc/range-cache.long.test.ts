import { deepEqual } from 'node:assert/strict';
import { afterEach, expect, test, vi } from 'vitest';
import { seededRandom } from '../../../../test/core/conformance/storage-fixtures.ts';
import { collectingSink } from '../../../../test/support/collecting-sink.ts';
import { apply, bytes, compact, put, remove, txn } from '../../../../test/support/kv-commands.ts';
import type { RangeRequest } from '../../api/kv.ts';
import { emptyRangeRequest } from '../../api/kv-codec.ts';
import type { RangeResult } from '../../api/results.ts';
import { readKey } from '../../api/stored-key-value.ts';
import { MemoryBackend } from '../backend/memory.ts';
import { successor } from '../bytes.ts';
import { runSlice } from '../job.ts';
import { KvMachine } from '../kv-machine.ts';
import type { RangeJob } from './range.ts';
import { BLOCK_BYTES_MAX, RangeCache } from './range-cache.ts';
import { ResponseBudget } from './response-budget.ts';

const KEYS = 300;
const keyOf = (n: number) => `k/${String(n).padStart(6, '0')}`;
const request = (from: string, to: string, more: Partial<RangeRequest> = {}): RangeRequest => ({
  ...emptyRangeRequest(),
  key: bytes(from),
  rangeEnd: bytes(to),
  ...more,
});
const ALL = request('k/', 'k0');

afterEach(() => void vi.restoreAllMocks());

function filled(keys: number, value = 'v'.repeat(200)): KvMachine {
  const machine = new KvMachine(new MemoryBackend(), { longKeysATurn: 20 });
  for (let from = 0; from < keys; from += 100)
    apply(
      machine,
      txn(...Array.from({ length: 100 }, (_, i) => [keyOf(from + i), value] as const)),
    );
  return machine;
}

/** Starts a range as the server does. Each call of the result is one step; the last returns true. */
function start(machine: KvMachine, range: RangeRequest): (budget: number) => boolean {
  const job = machine.startRange(range);
  if ('text' in job) return () => true;
  // A range without a sink does not use the cache.
  const expected = machine.range(range);
  const { kvs, sink } = collectingSink();
  job.streamTo(sink);
  return budget => {
    const result = job.step(budget);
    if (result === null) return false;
    deepEqual({ ...result, encodedKvs: [...kvs, ...result.encodedKvs] }, expected);
    return true;
  };
}

/** The scans and the records that a range reads from the tables. */
function readsOf(machine: KvMachine, range: RangeRequest): [scans: number, records: number] {
  const job = (machine.startRange(range) as RangeJob).streamTo(collectingSink().sink);
  const { backend } = machine.store;
  const spies = [vi.spyOn(backend, 'peekScan'), vi.spyOn(backend, 'peek')];
  job.step(Infinity);
  const [scans, records] = spies.map(spy => spy.mock.calls.length);
  vi.restoreAllMocks();
  return [scans!, records!];
}

test.each([1, 2, 3, 4, 5, 6])('cached ranges equal uncached ones, seed %i', seed => {
  const random = seededRandom(seed);
  const below = (n: number) => Math.floor(random() * n);
  const machine = filled(KEYS);
  const { store } = machine;
  if (seed % 2 === 0) store.rangeCache = new RangeCache(store.revision, 3 * BLOCK_BYTES_MAX);
  const copied = vi.spyOn(store.rangeCache, 'encoded');
  const anyKey = () => keyOf(below(KEYS)) + ['', '', '', '\0', '/'.repeat(1100)][below(5)];
  const anyValue = () => 'v'.repeat([0, 90 + below(30), 200, 980 + below(40), 3000][below(5)]!);
  const anyRange = () =>
    request(below(10) === 0 ? '\0' : anyKey(), below(5) === 0 ? '\0' : anyKey(), {
      limit: below(3) === 0 ? 1 + below(80) : 0,
      revision: below(3) === 0 ? store.revision - below(4) : 0,
      keysOnly: below(20) === 0,
      minModRevision: below(20) === 0 ? 4 : 0,
    });
  let running: ReturnType<typeof start>[] = [];
  const read = () => {
    running.push(start(machine, anyRange()));
    running = running.filter(step => !step(1 + below(150)));
  };
  const commands = [
    () => put(anyKey(), anyValue()),
    () => put(keyOf(below(KEYS)), anyValue()),
    () => txn([keyOf(below(100)), anyValue()], [keyOf(100 + below(100)), null]),
    () => remove(anyKey()),
    () => compact(store.revision - below(5)),
  ];
  for (let i = 1; i <= 1500; i++) {
    read();
    if (below(4) === 0) apply(machine, commands[below(commands.length)]!());
    if (i % 500 !== 0) continue;
    const from = i / 5 - 100 + below(50);
    let results = machine.apply([{ data: remove(keyOf(from), keyOf(from + 50)) }]);
    expect(results).toBeNull();
    for (; results === null; results = machine.resume()) for (let n = 0; n < 10; n++) read();
    machine.commit({ term: 1, index: machine.applied.index + 1 }, new Map());
  }
  expect(copied.mock.calls.length).toBeGreaterThan(500);
});

test('a range that was read before reads no table, and after a change one block', () => {
  const machine = filled(KEYS);
  expect(readsOf(machine, ALL)).toEqual([1, KEYS]);
  expect(readsOf(machine, ALL)).toEqual([0, 0]);
  expect(readsOf(machine, request(keyOf(17), keyOf(117)))).toEqual([0, 0]);
  apply(machine, put(keyOf(40)));
  expect(readsOf(machine, ALL)).toEqual([1, 32]);
  expect(readsOf(machine, ALL)).toEqual([0, 0]);
});

test('a later page of a list is cached while other keys change', () => {
  const machine = filled(KEYS);
  readsOf(machine, ALL);
  const { revision } = machine.store;
  apply(machine, put('other'));
  // The one scan is that of the later changes, for the count.
  expect(readsOf(machine, { ...ALL, key: bytes(keyOf(100)), limit: 100, revision })).toEqual([
    1, 0,
  ]);
});

test.each([1, 2, 3, 4])('the pages of lists have exact counts while keys change, seed %i', seed => {
  const random = seededRandom(seed);
  const below = (n: number) => Math.floor(random() * n);
  const machine = filled(KEYS, seed % 2 === 0 ? 'v' : 'v'.repeat(2000));
  const known = vi.spyOn(machine.store.rangeCache.pageCounts, 'get');
  const anyList = () =>
    request(keyOf(0), ['\0', keyOf(200), keyOf(250)][below(3)]!, {
      revision: below(4) === 0 ? 0 : machine.store.revision - below(3),
    });
  const lists = [anyList(), anyList(), anyList()];
  for (let i = 0; i < 600; i++) {
    const n = below(lists.length);
    const page = {
      ...lists[n]!,
      limit: 10 * (1 + below(3)),
      keysOnly: below(5) === 0,
      minModRevision: below(10) === 0 ? 4 : 0,
    };
    for (const step = start(machine, page); !step(1 + below(100));)
      if (below(3) === 0) apply(machine, [put, remove][below(2)]!(keyOf(below(KEYS))));
    const { more, encodedKvs } = machine.range(page) as RangeResult;
    lists[n] = more ? { ...page, key: successor(readKey(encodedKvs.at(-1)!)) } : anyList();
  }
  expect(known.mock.results.filter(({ value }) => value !== undefined).length).toBeGreaterThan(200);
});

test.each([false, true])('a later page does not read the keys after it, keysOnly %s', keysOnly => {
  const machine = filled(KEYS, 'v'.repeat(2000));
  const { revision } = machine.store;
  apply(machine, put('other'));
  const page = { ...ALL, limit: 10, revision, keysOnly };
  const isDoneWithin20Keys = (key: string) => start(machine, { ...page, key: bytes(key) })(20);
  expect(isDoneWithin20Keys(`${keyOf(9)}\0`)).toBe(false);
  start(machine, page)(Infinity);
  for (const last of [9, 19, 29]) expect(isDoneWithin20Keys(`${keyOf(last)}\0`)).toBe(true);
});

test('large values are not cached, and the small ones around them are', () => {
  const machine = filled(KEYS);
  apply(machine, put(keyOf(50), 'v'.repeat(2000)));
  readsOf(machine, ALL);
  expect(readsOf(machine, ALL)).toEqual([1, 1]);
});

test('the number of blocks is limited', () => {
  const machine = filled(5000, '');
  const one = (n: number) => request(keyOf(n), keyOf(n + 1));
  for (let n = 0; n < 5000; n++) start(machine, one(n))(Infinity);
  expect(readsOf(machine, one(4000))).toEqual([0, 0]);
  expect(readsOf(machine, one(0))).toEqual([1, 1]);
});

test('few scans are cached while their blocks are overwritten unused, and a repeated one still is', () => {
  const machine = filled(10_000);
  const { store } = machine;
  store.rangeCache = new RangeCache(store.revision, 3 * BLOCK_BYTES_MAX);
  const added = vi.spyOn(store.rangeCache, 'add');
  const hundred = (n: number) => request(keyOf(100 * n), keyOf(100 * n + 100));
  for (let n = 0; n < 100; n++) start(machine, hundred(n))(Infinity);
  expect(added.mock.calls.length).toBeLessThan(2000);
  for (let i = 0; i < 20; i++) start(machine, hundred(50))(Infinity);
  expect(readsOf(machine, hundred(50))).toEqual([0, 0]);
});

test('a cached range is charged to the response budget, and yields between blocks', () => {
  const machine = filled(KEYS);
  readsOf(machine, ALL);
  const budget = new ResponseBudget(20_000);
  const { kvs, sink } = collectingSink();
  const job = (machine.startRange(ALL, budget) as RangeJob).streamTo(sink);
  expect(job.step(1)).toBeNull();
  expect(kvs).toHaveLength(32);
  job.step(Infinity);
  expect(budget.isExceeded).toBe(true);
  expect(kvs).toHaveLength(64);
});

test('an installed snapshot replaces what was cached', async () => {
  const behind = filled(KEYS);
  const ahead = filled(KEYS);
  const begunBefore = start(behind, ALL);
  expect(begunBefore(100)).toBe(false);
  apply(ahead, put(keyOf(5), 'new'), put(keyOf(250), 'new'));
  const { last, content } = ahead.snapshot();
  await behind.restore(last, content());
  expect(begunBefore(Infinity)).toBe(true);
  expect(start(behind, ALL)(Infinity)).toBe(true);
});

test('a scan that fails caches nothing beyond what it has read', () => {
  const machine = filled(KEYS);
  const job = (machine.startRange(ALL) as RangeJob).streamTo({
    add: () => expect.unreachable(),
    addEncoded() {},
  });
  expect(() => job.step(Infinity)).toThrow();
  expect(start(machine, ALL)(Infinity)).toBe(true);
});

test.each([1, 2, 3])('the count at a past revision equals its keys, seed %i', seed => {
  const random = seededRandom(seed);
  const below = (n: number) => Math.floor(random() * n);
  const machine = filled(KEYS, 'v');
  const first = machine.store.revision;
  const anyKey = () => keyOf(below(KEYS + 50));
  const commands = [
    () => put(anyKey()),
    () => remove(anyKey()),
    () => txn([keyOf(below(100)), 'v'], [keyOf(100 + below(100)), null]),
    (from = below(KEYS)) => remove(keyOf(from), keyOf(from + below(8))),
  ];
  for (let i = 0; i < 200; i++) {
    apply(machine, commands[below(commands.length)]!());
    const revision = Math.max(first, machine.store.revision - below(60));
    const range = request(keyOf(below(100)), ['\0', keyOf(250)][below(2)]!, { revision });
    const { encodedKvs } = machine.range(range) as RangeResult;
    const job = machine.startRange({ ...range, limit: 3, countOnly: i % 4 === 0 }) as RangeJob;
    let result = runSlice(job, 1 + below(20));
    for (; result === null; result = runSlice(job, 1 + below(20)))
      if (below(20) === 0) apply(machine, put(anyKey()));
    expect(result.count).toBe(encodedKvs.length);
  }
});

test('the first page of a list of 1,000 keys at a recent revision costs as much as reading 200', () => {
  const machine = filled(1000, 'v');
  const { revision } = machine.store;
  apply(machine, remove(keyOf(500)));
  const job = machine.startRange({ ...ALL, limit: 10, revision }) as RangeJob;
  expect(job.step(100) ?? job.step(100)).toMatchObject({ count: 1000, more: true });
});
