// Answers are made only for a waiting caller: a command costs a replica where nobody waits no more than what
// it changes, and one whose answer is too large has its effect all the same.

import { describe, expect, test } from 'vitest';
import { type RequestOp, SortOrder, SortTarget } from '../api/kv.ts';
import {
  emptyPutRequest,
  emptyRangeRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
} from '../api/kv-codec.ts';
import { toBytes } from '../api/proto-writer.ts';
import { emptyTxnRequest, encodeTxnRequest } from '../api/txn-codec.ts';
import { Table } from './backend/backend.ts';
import { MemoryBackend } from './backend/memory.ts';
import { CommandTag, encodeCommand } from './commands/command.ts';
import { KvMachine } from './kv-machine.ts';
import type { RangeJob } from './mvcc/range.ts';
import { ResponseBudget } from './mvcc/response-budget.ts';
import { SortedKvs } from './mvcc/sorted-kvs.ts';

const KEYS = 40;
const VALUE_BYTES = 1000;
const bytes = (text: string) => new TextEncoder().encode(text);
const ALL = { key: bytes('k'), rangeEnd: bytes('l') };

const putOf = (key: string, prevKv = false) => ({
  ...emptyPutRequest(),
  key: bytes(key),
  value: new Uint8Array(VALUE_BYTES),
  prevKv,
});
const rangeOp: RequestOp = { kind: 'range', range: { ...emptyRangeRequest(), ...ALL } };
const deleteOp: RequestOp = { kind: 'deleteRange', deleteRange: { ...ALL, prevKv: true } };
const putOp = (key: string): RequestOp => ({ kind: 'put', put: putOf(key, true) });
const txn = (...success: RequestOp[]) =>
  encodeCommand(CommandTag.TXN, toBytes(encodeTxnRequest, { ...emptyTxnRequest(), success }));

const greedy: Record<string, Uint8Array> = {
  'a transaction that puts one key and reads all, sixty times': txn(
    putOp('x'),
    ...Array.from({ length: 60 }, () => rangeOp),
  ),
  'a transaction that deletes all and wants to see it': txn(putOp('x'), deleteOp),
  'a deletion that wants to see what it deletes': encodeCommand(
    CommandTag.DELETE_RANGE,
    toBytes(encodeDeleteRangeRequest, { ...ALL, prevKv: true }),
  ),
  'a transaction of puts that want to see what was there': txn(
    ...Array.from({ length: KEYS }, (_, i) => putOp(`k${i}`)),
  ),
};

/** Counts the bytes of values that are read. */
class CountingBackend extends MemoryBackend {
  valueBytes = 0;

  override get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const found = super.get(table, key);
    if (table === Table.LOG) this.valueBytes += found?.length ?? 0;
    return found;
  }
}

function open(answerBytesMax: number, longKeysATurn: number) {
  const backend = new CountingBackend();
  const kv = new KvMachine(backend, { answerBytesMax, longKeysATurn });
  const apply = (command: Uint8Array, isAwaited: boolean): object => {
    let results = kv.apply([{ data: command }], { has: () => isAwaited });
    while (results === null) results = kv.resume();
    kv.commit({ term: 1, index: kv.applied.index + 1 }, new Map());
    return results[0]!;
  };
  for (let i = 0; i < KEYS; i++) {
    apply(encodeCommand(CommandTag.PUT, toBytes(encodePutRequest, putOf(`k${i}`))), false);
  }
  backend.valueBytes = 0;
  return { backend, kv, apply };
}

test('the last of very many keys is found in little room', () => {
  const { kv } = open(Infinity, Infinity);
  const last = { ...emptyRangeRequest(), ...ALL, limit: 2, sortOrder: SortOrder.DESCEND };
  const requests = [
    last,
    { ...last, sortTarget: SortTarget.MOD },
    { ...last, sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND },
    { ...last, sortOrder: SortOrder.NONE, minModRevision: 2 },
  ];
  for (const request of requests) {
    const room = new ResponseBudget(KEYS * VALUE_BYTES * 2);
    const job = kv.startRange(request, room) as RangeJob;
    const { encodedKvs, count, more } = job.step(Infinity)!;
    expect([encodedKvs.length, count, more]).toEqual([2, KEYS, true]);
    if (request.sortTarget === SortTarget.KEY) expect(room.bytes).toBeLessThan(5 * VALUE_BYTES);
  }
});

test('of large values that are sorted, those beyond the limit are let go', () => {
  const sorted = new SortedKvs(
    kv => kv[0]!,
    (a, b) => b - a,
    1,
  );
  let held = 0;
  let most = 0;
  for (let i = 0; i < 100; i++) {
    held += 1_000_000 * (1 - sorted.add(new Uint8Array(1_000_000).fill(i)).length);
    most = Math.max(most, held);
  }
  expect(most).toBeLessThan(6_000_000);
  expect(sorted.finish(Infinity, kv => kv)!.map(kv => kv[0])).toEqual([99]);
});

describe.each([
  ['in one go', Infinity],
  ['in slices', 4],
])('%s', (_, longKeysATurn) => {
  test.each(Object.entries(greedy))('%s reads no value where nobody waits', (_name, command) => {
    const { backend, apply, kv } = open(Infinity, longKeysATurn);
    apply(command, false);
    expect(backend.valueBytes).toBe(0);

    const other = open(Infinity, longKeysATurn);
    other.apply(command, true);
    expect(other.backend.valueBytes).toBeGreaterThanOrEqual(KEYS * VALUE_BYTES);
    expect(kv.hash(0)).toEqual(other.kv.hash(0));
  });

  test.each(Object.entries(greedy))('%s is done even if its answer is too large', (_n, command) => {
    const room = 5 * VALUE_BYTES;
    const { backend, apply, kv } = open(room, longKeysATurn);
    const answer = apply(command, true);
    expect(answer).toMatchObject({
      code: 8,
      text: expect.stringMatching(/^the request was applied/),
    });
    expect(backend.valueBytes).toBeLessThan(room + 2 * VALUE_BYTES);

    const other = open(Infinity, longKeysATurn);
    expect(other.apply(command, true)).not.toHaveProperty('text');
    expect(kv.hash(0)).toEqual(other.kv.hash(0));
  });
});
