// Every job of the store ends within a number of slices that depends only on its work, whatever the sizes of the
// values, the answers and the slices are. A machine that runs each command at once gives the expected results.

import { deepStrictEqual } from 'node:assert';
import { expect, test } from 'vitest';
import { type RequestOp, SortOrder, SortTarget } from '../../src/etcd/api/kv.ts';
import { encodeCompactionRequest, encodeDeleteRangeRequest } from '../../src/etcd/api/kv-codec.ts';
import {
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
} from '../../src/etcd/api/lease-codec.ts';
import { toBytes } from '../../src/etcd/api/proto-writer.ts';
import { emptyTxnRequest, encodeTxnRequest } from '../../src/etcd/api/txn-codec.ts';
import {
  deleteRequest,
  keyRange,
  op,
  rangeRequest,
  when,
} from '../../src/etcd/client/operations.ts';
import { MemoryBackend } from '../../src/etcd/kv/backend/memory.ts';
import { CommandTag, encodeCommand } from '../../src/etcd/kv/commands/command.ts';
import { responseCacheCodec } from '../../src/etcd/kv/commands/session-responses.ts';
import { checkTxn } from '../../src/etcd/kv/commands/validate.ts';
import { type Job, runSlice } from '../../src/etcd/kv/job.ts';
import { KvMachine } from '../../src/etcd/kv/kv-machine.ts';
import type { HashJob } from '../../src/etcd/kv/mvcc/hash.ts';
import type { RangeJob } from '../../src/etcd/kv/mvcc/range.ts';
import { ANSWER_TOO_LARGE, ResponseBudget } from '../../src/etcd/kv/mvcc/response-budget.ts';
import { WatchHub } from '../../src/etcd/kv/watch/hub.ts';
import { Prng } from '../../src/verify/sim/time/prng.ts';
import { seedRange } from '../support/proof.ts';
import { seedsIn } from '../support/storm-seeds.ts';

const KEYS = 60;
const ROUNDS = 12;
const OPS_MAX = 6;
/** With slices of one key, a range visits each key once, and a sort needs a few more slices. */
const SLICES_PER_OP = KEYS + 20;
const LEASE = 7n;

const keyOf = (n: number) => `k${String(n).padStart(3, '0')}`;
const ALL = keyRange('k', 'l');
const txn = (success: RequestOp[], compare = emptyTxnRequest().compare) =>
  encodeCommand(CommandTag.TXN, toBytes(encodeTxnRequest, { compare, success, failure: success }));

/** Repeats a slice until it returns a result. Fails if that takes more than `slicesMax` slices. */
function finish<T>(slicesMax: number, slice: () => T | null): T {
  for (let slices = 0; slices < slicesMax; slices++) {
    const result = slice();
    if (result !== null) return result;
  }
  throw new Error(`the job has not ended after ${slicesMax} slices`);
}

function apply(kv: KvMachine, commands: Uint8Array[]) {
  const slicesMax = commands.length * (2 * OPS_MAX + 1) * SLICES_PER_OP;
  const results =
    kv.apply(commands.map(data => ({ data }))) ?? finish(slicesMax, () => kv.resume());
  kv.commit({ term: 1, index: kv.applied.index + commands.length }, new Map());
  return results;
}

class Requests {
  readonly #random: Prng;
  readonly #valueBytesMax: number;

  constructor(random: Prng, valueBytesMax: number) {
    this.#random = random;
    this.#valueBytesMax = valueBytesMax;
  }

  keys() {
    const from = this.#random.below(KEYS / 2);
    return keyRange(keyOf(from), keyOf(from + this.#random.below(KEYS)));
  }

  rangeOptions() {
    const random = this.#random;
    return {
      limit: random.pick([0, 0, 1, 5]),
      keysOnly: random.chance(0.2),
      countOnly: random.chance(0.1),
      minModRevision: random.pick([0, 0, 3]),
      sortOrder: random.pick(Object.values(SortOrder)),
      sortTarget: random.pick([SortTarget.KEY, ...Object.values(SortTarget)]),
    };
  }

  fill(): Uint8Array[] {
    const random = this.#random;
    const grant = toBytes(encodeLeaseGrantRequest, { id: LEASE, ttl: 60 });
    const puts = Array.from({ length: KEYS }, (_, n) => {
      const value = new Uint8Array(random.below(this.#valueBytesMax)).fill(random.below(256));
      return op.put(keyOf(n), value, { lease: random.pick([0n, LEASE]) });
    });
    return [encodeCommand(CommandTag.LEASE_GRANT, grant), txn(puts)];
  }

  comparisons() {
    return this.#some(() => when.version(this.keys(), '>', this.#random.below(2)));
  }

  reads(): RequestOp[] {
    return this.#some(() => op.get(this.keys(), this.rangeOptions()));
  }

  command(): Uint8Array {
    const random = this.#random;
    if (random.chance(0.1)) {
      const revoke = toBytes(encodeLeaseRevokeRequest, { id: LEASE });
      return encodeCommand(CommandTag.LEASE_REVOKE, revoke);
    }
    if (random.chance(0.1)) {
      const request = deleteRequest(this.keys(), { prevKv: random.chance(0.5) });
      return encodeCommand(CommandTag.DELETE_RANGE, toBytes(encodeDeleteRangeRequest, request));
    }
    const ops = this.#some(() =>
      random.pick([
        op.get(this.keys(), this.rangeOptions()),
        op.get(this.keys()),
        op.get(keyOf(random.below(KEYS))),
        op.delete(this.keys(), { prevKv: random.chance(0.5) }),
        op.put(keyOf(random.below(KEYS)), '', { prevKv: true, ignoreValue: random.chance(0.5) }),
      ]),
    );
    const isValid = checkTxn({ compare: [], success: ops, failure: [] }, OPS_MAX) === null;
    return isValid ? txn(ops, this.comparisons()) : this.command();
  }

  #some<T>(make: () => T): T[] {
    return Array.from({ length: this.#random.below(OPS_MAX + 1) }, make);
  }
}

/** Reads the whole history through a watch with small queues, and returns the number of its events. */
function watchAll(kv: KvMachine, hub: WatchHub, random: Prng, changes: number): number {
  const startRevision = Math.max(1, kv.store.compactRevision);
  const options = { ...ALL, startRevision, prevKv: false, noPut: false, noDelete: false };
  const watcher = hub.create(options, () => {})!;
  const budget = random.between(1, 20);
  let events = 0;
  // A revision that did not fit into the queue is read again, and each change takes up to four slices.
  finish(10 * (changes + 5), () => {
    hub.step(budget);
    events += hub.take(watcher, budget, Infinity)?.events.length ?? 0;
    return hub.progress([watcher]);
  });
  hub.cancel(watcher);
  return events;
}

test.each(seedsIn(seedRange({ ci: '1-8', proof: '1-25' })))(
  'each job ends within its number of slices and has the result of one slice, with seed %i',
  seed => {
    const random = Prng.stream(seed, 'slices');
    const valueBytesMax = Math.ceil(random.logUniform(2, 10_000));
    const answerBytesMax = Math.ceil(random.logUniform(1, 2 * KEYS) * (valueBytesMax + 20));
    const slice = Math.floor(random.logUniform(1, 40));
    const requests = new Requests(random, valueBytesMax);
    const options = { answerBytesMax, sweepPerBatch: 0 };
    const kv = new KvMachine(new MemoryBackend(), { ...options, longKeysATurn: slice });
    const whole = new KvMachine(new MemoryBackend(), { ...options, longKeysATurn: Infinity });
    const hub = new WatchHub(kv, { queueEventsMax: slice, deliveriesMax: slice });
    const run = <T>(job: Job<T>, slicesMax: number) =>
      finish(slicesMax, () => runSlice(job, slice));

    for (let round = 0; round < ROUNDS; round++) {
      const commands = [...requests.fill(), requests.command(), requests.command()];
      deepStrictEqual(apply(kv, commands), apply(whole, commands));

      const range = rangeRequest(requests.keys(), requests.rangeOptions());
      const rangeBudget = new ResponseBudget(answerBytesMax);
      const found = run(kv.startRange(range, rangeBudget) as RangeJob, SLICES_PER_OP);
      if (!rangeBudget.isExceeded) deepStrictEqual(found, whole.range(range));

      const read = { compare: requests.comparisons(), success: requests.reads(), failure: [] };
      const readBudget = new ResponseBudget(answerBytesMax);
      const answer = run(kv.startReadTxn(read, readBudget), (2 * OPS_MAX + 1) * SLICES_PER_OP);
      if (!readBudget.isExceeded) deepStrictEqual(answer, whole.startReadTxn(read).step(Infinity));

      const first = { main: Math.max(1, kv.store.compactRevision), sub: 0 };
      const changes = whole.history(first, whole.store.revision, Infinity).changes.length;
      expect(watchAll(kv, hub, random, changes)).toBe(changes);

      const compaction = { revision: kv.store.revision, physical: false };
      const compact = encodeCommand(
        CommandTag.COMPACT,
        toBytes(encodeCompactionRequest, compaction),
      );
      for (const machine of [kv, whole]) apply(machine, [compact]);
      finish(changes + 1, () => kv.sweep(slice) || null);
      expect(run(kv.startHash(0) as HashJob, changes + KEYS + 1)).toEqual(whole.hash(0));
    }
  },
);

test('a slice that leaves its job where it was is an error', () => {
  const stuck = {
    get position() {
      return [3, Uint8Array.of(1), null];
    },
    step: () => null,
  };
  expect(() => runSlice(stuck, 10)).toThrow(/made no progress/);
});

function filled(options: ConstructorParameters<typeof KvMachine>[1], valueBytes: number) {
  const kv = new KvMachine(new MemoryBackend(), options);
  const keys = Array.from({ length: KEYS }, (_, n) => keyOf(n));
  apply(kv, [txn(keys.map(key => op.put(key, new Uint8Array(valueBytes))))]);
  return { kv, keys };
}

test('a transaction that copies many stored values runs in slices, so that the disk can keep up', () => {
  const { kv, keys } = filled({}, 10);
  const command = { index: 9, data: txn(keys.map(key => op.put(key, '', { ignoreValue: true }))) };
  expect(kv.apply([command])).toBeNull();
  expect(kv.resume()).toBeNull();
  expect(kv.unfinishedIndex).toBe(9);
});

test('a member with a small heap drops large results, and caches the same replies as one with a large heap', () => {
  const small = filled({ heapBytes: 120_000 }, 100).kv;
  const large = filled({}, 100).kv;
  const reads = (count: number) => txn(Array.from({ length: count }, () => op.get(ALL)));
  const sorted = txn([
    op.get(ALL, { limit: 1, sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.MOD }),
  ]);
  const batch = [reads(4), reads(1), reads(1), reads(1), reads(1), sorted];
  const results = apply(small, batch);
  expect(results.map(result => result === ANSWER_TOO_LARGE)).toEqual([
    true,
    false,
    false,
    false,
    true,
    false,
  ]);
  expect(results.map(responseCacheCodec.encode)).toEqual(
    apply(large, batch).map(responseCacheCodec.encode),
  );
  expect(apply(small, [reads(1)])).not.toContain(ANSWER_TOO_LARGE);
});

test('a batch keeps large values up to the size of the heap, because they are outside it', () => {
  const { kv, keys } = filled({ heapBytes: 105_000 }, 10_000);
  const results = apply(
    kv,
    keys.slice(0, 11).map(key => txn([op.delete(key, { prevKv: true })])),
  );
  expect(results.indexOf(ANSWER_TOO_LARGE)).toBe(10);
});
