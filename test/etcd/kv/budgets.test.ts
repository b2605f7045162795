// The store's limits on the work of one turn and on the memory of an answer.

import { describe, expect, test, vi } from 'vitest';
import { etcdErrors } from '../../../src/etcd/api/errors.ts';
import type { RangeRequest, RequestOp, TxnRequest } from '../../../src/etcd/api/kv.ts';
import { emptyPutRequest, emptyRangeRequest } from '../../../src/etcd/api/kv-codec.ts';
import type { RangeResult } from '../../../src/etcd/api/results.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { CommandTag } from '../../../src/etcd/kv/commands/command.ts';
import { checkTxn, txnMessagesMax } from '../../../src/etcd/kv/commands/validate.ts';
import type { Job } from '../../../src/etcd/kv/job.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { ANSWER_TOO_LARGE, ResponseBudget } from '../../../src/etcd/kv/mvcc/response-budget.ts';
import { WatchHub } from '../../../src/etcd/kv/watch/hub.ts';
import {
  apply,
  bytes,
  compact,
  EVERYTHING,
  put,
  remove,
  txn,
  watch,
} from '../../support/kv-commands.ts';
import { encoded, Generator } from './store-commands.ts';
import { Model } from './store-model.ts';

const KEYS = 25;
const keyOf = (i: number) => `k${String(i).padStart(2, '0')}`;
const ALL: RangeRequest = { ...emptyRangeRequest(), ...EVERYTHING };
const txnOf = (...success: RequestOp[]): TxnRequest => ({ compare: [], success, failure: [] });
const putOp = (key: string, more = {}): RequestOp => ({
  kind: 'put',
  put: { ...emptyPutRequest(), key: bytes(key), ...more },
});

function filled(options: ConstructorParameters<typeof KvMachine>[1] = {}, value = 'v'): KvMachine {
  const machine = new KvMachine(new MemoryBackend(), options);
  for (let i = 0; i < KEYS; i++) apply(machine, put(keyOf(i), value));
  return machine;
}

function finish<T>(job: object, budget: number): { result: T; steps: number } {
  for (let steps = 1; ; steps++) {
    const result = (job as Job<T>).step(budget);
    if (result !== null) return { result, steps };
  }
}

describe('With 25 keys', () => {
  const compare = [{ ...EVERYTHING, result: 1, target: 0, targetUnion: null }];

  test.each<[string, (machine: KvMachine) => object, number[]]>([
    ['a range', kv => kv.startRange(ALL), [26, 7, 2, 1]],
    ['a range of the past', kv => kv.startRange({ ...ALL, revision: 9, limit: 1 }), [27, 7, 2, 2]],
    ['a count', kv => kv.startRange({ ...ALL, countOnly: true }), [2, 2, 2, 2]],
    [
      'a page',
      kv => kv.startPage({ ...ALL, limit: 8 }, new ResponseBudget(Infinity)),
      [10, 3, 1, 1],
    ],
    ['a sorted range', kv => kv.startRange({ ...ALL, sortTarget: 3, sortOrder: 2 }), [29, 8, 2, 2]],
    ['a range of large values', () => filled({}, 'v'.repeat(4096)).startRange(ALL), [26, 13, 2, 2]],
    ['a hash', kv => kv.startHash(0), [26, 7, 2, 1]],
    ['a comparison', kv => kv.startReadTxn({ ...txnOf(), compare }), [26, 8, 1, 1]],
    [
      'two ranges',
      kv => kv.startReadTxn(txnOf({ kind: 'range', range: ALL }, { kind: 'range', range: ALL })),
      [54, 16, 6, 4],
    ],
  ])('%s keeps to budgets of 1, 4, 25 and 26 keys a step', (_, start, steps) => {
    const got = [1, 4, 25, 26].map(budget => finish(start(filled()), budget).steps);
    expect(got).toEqual(steps);
  });

  const deleteAll: RequestOp = {
    kind: 'deleteRange',
    deleteRange: { ...EVERYTHING, prevKv: false },
  };
  const rewrites = [0, 1, 2, 3].map(i => putOp(keyOf(i), { ignoreValue: true }));

  test.each<[string, Uint8Array, number[]]>([
    ['a deletion', remove('\0', '\0'), [25, 7, 2, 0, 0]],
    [
      'a transaction that deletes',
      encoded({ tag: 'txn', request: txnOf(deleteAll) }),
      [26, 8, 3, 0, 0],
    ],
    [
      'a transaction that reads',
      encoded({
        tag: 'txn',
        request: txnOf({ kind: 'range', range: ALL }, putOp('a'), putOp('b')),
      }),
      [29, 8, 3, 0, 0],
    ],
    [
      'four rewrites',
      encoded({ tag: 'txn', request: txnOf({ kind: 'txn', txn: txnOf(...rewrites) }) }),
      [5, 5, 2, 2, 0],
    ],
  ])('%s keeps to 1, 4, 24, 25 and 32 keys a turn', (_, data, turns) => {
    const got = [1, 4, 24, 25, 32].map(longKeysATurn => {
      const machine = filled({ longKeysATurn });
      return machine.apply([{ data }]) === null
        ? finish({ step: () => machine.resume() }, 0).steps
        : 0;
    });
    expect(got).toEqual(turns);
  });

  test('each batch sweeps a fixed number of records, and two more for each change', () => {
    const machine = filled({ sweepPerBatch: 3 });
    const sweptTo = (...batch: Uint8Array[]) =>
      apply(machine, ...batch) && machine.store.state.sweptTo.main;
    expect([sweptTo(compact(26)), sweptTo(), sweptTo(put('a'), put('b')), sweptTo()]).toEqual([
      4, 7, 14, 17,
    ]);
  });

  test.each([
    [25, 'live'],
    [24, 'behind'],
  ])(
    'a hub that holds %i changes leaves its watcher %s after their deletion',
    (liveChangesMax, state) => {
      const machine = filled();
      const watcher = new WatchHub(machine, { liveChangesMax }).create(
        watch('', EVERYTHING),
        () => {},
      )!;
      apply(machine, remove('\0', '\0'));
      expect(watcher.state).toBe(state);
    },
  );
});

test('a range is charged exactly what it returns, and a budget below that is exceeded', () => {
  const random = new Generator(1, new Model());
  const machine = new KvMachine(new MemoryBackend());
  for (let i = 0; i < 600; i++) {
    apply(machine, encoded({ tag: 'put', request: random.put() }));
    const range = { ...random.range(), revision: 0 };
    const charged = (budget: ResponseBudget) => {
      const job =
        i % 2 === 0
          ? machine.startRange(range, budget)
          : machine.startReadTxn(txnOf({ kind: 'range', range }), budget);
      finish(job, 1 + (i % 7));
      return budget;
    };
    const { encodedKvs } = machine.range(range) as RangeResult;
    const size = encodedKvs.reduce((sum, kv) => sum + kv.length, 0);
    const budget = charged(new ResponseBudget(Infinity));
    expect([budget.collected, budget.memoryBytes]).toEqual([
      { bytes: size, items: encodedKvs.length },
      size + 200 * encodedKvs.length,
    ]);
    if (size > 0) expect(charged(new ResponseBudget(size - 1)).isExceeded).toBe(true);
  }
});

test('a write keeps its answer exactly if the previous values and ranges in it fit the limit', () => {
  const random = new Generator(2, new Model());
  const sizeOf = (part: unknown): number =>
    part instanceof Uint8Array
      ? part.length
      : Object.values(typeof part === 'object' ? (part ?? {}) : {}).reduce<number>(
          (sum, inner) => sum + sizeOf(inner),
          0,
        );
  const prefix = Array.from({ length: 12 }, () => encoded({ tag: 'put', request: random.put() }));
  const answerOf = (command: Uint8Array, answerBytesMax: number, longKeysATurn: number) => {
    const machine = new KvMachine(new MemoryBackend(), { answerBytesMax, longKeysATurn });
    return apply(machine, ...prefix, command).at(-1);
  };
  for (let i = 0; i < 400; i++) {
    const command = encoded(random.command());
    const keysATurn = random.pick([1, 128]);
    const answer = answerOf(command, Infinity, keysATurn);
    const size = sizeOf(answer);
    if (size === 0) continue;
    expect(answerOf(command, size - 1, keysATurn)).toBe(ANSWER_TOO_LARGE);
    // A sorted range may hold more for a while than it returns.
    if (command[0] !== CommandTag.TXN) expect(answerOf(command, size, keysATurn)).toEqual(answer);
  }
});

test('the hash of a store is that of earlier releases, with which members compare theirs', () => {
  const machine = filled();
  apply(
    machine,
    remove('k01'),
    txn(['k02', 'value'], ['k03', null]),
    compact(27),
    put('k01', 'again!'),
  );
  expect([27, 0].map(revision => machine.hash(revision))).toEqual([
    { hash: 386_337_302, compactRevision: 27, hashRevision: 27 },
    { hash: 1_416_512_672, compactRevision: 27, hashRevision: 29 },
  ]);
});

test('a large snapshot is written out while it arrives', async () => {
  const { last, content } = filled({}, 'v'.repeat(1_000_000)).snapshot();
  const backend = new MemoryBackend();
  const replacement = await backend.replace();
  vi.spyOn(backend, 'replace').mockResolvedValue(replacement);
  const drain = vi.spyOn(replacement, 'drain');
  await new KvMachine(backend).restore(last, content());
  // Once for each mebibyte.
  expect(drain).toHaveBeenCalledTimes(23);
});

test('a key that is put twice is found in a single nested transaction of either branch', () => {
  const nested: RequestOp[] = [{ kind: 'txn', txn: txnOf(putOp('a'), putOp('a')) }];
  for (const request of [txnOf(...nested), { ...txnOf(), failure: nested }])
    expect(checkTxn(request, 128)).toBe(etcdErrors.duplicateKey);
  expect([128, 5000].map(txnMessagesMax)).toEqual([4 * 4096, 4 * 5000]);
});
