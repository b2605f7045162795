// Calls in a namespace: the prefix is added to each key of a request, and removed from each key of a response.

import type { KeyValue } from '../../api/common.ts';
import type { RequestOp, TxnRequest, TxnResponse } from '../../api/kv.ts';
import { prefixRange } from '../operations.ts';
import { type Call, calls } from './calls.ts';

export type KeyCalls = Pick<
  typeof calls,
  'range' | 'put' | 'delete' | 'txn' | 'repeatableTxn' | 'append'
>;

interface Keyed {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

type Found = readonly (KeyValue | null)[];

export function callsWithPrefix(prefix: Uint8Array): KeyCalls {
  if (prefix.length === 0) return calls;
  const below = <Q, A>(
    call: Call<Q, A>,
    add: (prefix: Uint8Array, request: Q) => NoInfer<Q>,
    keysOf: (answer: A) => Found,
  ): Call<Q, A> => ({
    ...call,
    encode: (request, writer) => call.encode(add(prefix, request), writer),
    decode: source => {
      const answer = call.decode(source);
      stripKeys(keysOf(answer), prefix.length);
      return answer;
    },
  });
  return {
    range: below(calls.range, prefixed, answer => answer.kvs),
    put: below(calls.put, prefixed, answer => [answer.prevKv]),
    delete: below(calls.delete, prefixed, answer => answer.prevKvs),
    append: below(calls.append, prefixed, () => []),
    txn: below(calls.txn, prefixedTxn, keysOfTxn),
    repeatableTxn: below(calls.repeatableTxn, prefixedTxn, keysOfTxn),
  };
}

export function joined(prefix: Uint8Array, key: Uint8Array): Uint8Array {
  const whole = new Uint8Array(prefix.length + key.length);
  whole.set(prefix);
  whole.set(key, prefix.length);
  return whole;
}

/** Adds the prefix to a request's keys. A range without an upper bound ends where the namespace ends. */
export function prefixed<T extends Keyed>(prefix: Uint8Array, request: T): T {
  if (prefix.length === 0) return request;
  const { key, rangeEnd } = request;
  if (!rangeEnd?.length) return { ...request, key: joined(prefix, key) };
  const end = isOpen(rangeEnd) ? prefixRange(prefix).rangeEnd : joined(prefix, rangeEnd);
  return { ...request, key: joined(prefix, key), rangeEnd: end };
}

export function stripKeys(found: Found, prefixBytes: number): void {
  for (const kv of found) if (kv !== null) kv.key = kv.key.subarray(prefixBytes);
}

function isOpen(end: Uint8Array): boolean {
  return end.length === 1 && end[0] === 0;
}

function prefixedTxn(prefix: Uint8Array, txn: TxnRequest): TxnRequest {
  return {
    compare: txn.compare.map(one => prefixed(prefix, one)),
    success: txn.success.map(one => prefixedOp(prefix, one)),
    failure: txn.failure.map(one => prefixedOp(prefix, one)),
  };
}

function prefixedOp(prefix: Uint8Array, op: RequestOp): RequestOp {
  if (op === null) return null;
  if (op.kind === 'range') return { ...op, range: prefixed(prefix, op.range) };
  if (op.kind === 'put') return { ...op, put: prefixed(prefix, op.put) };
  if (op.kind === 'txn') return { ...op, txn: prefixedTxn(prefix, op.txn) };
  return { ...op, deleteRange: prefixed(prefix, op.deleteRange) };
}

function keysOfTxn({ responses }: TxnResponse): Found {
  return responses.flatMap(one => {
    if (one === null) return [];
    if (one.kind === 'range') return one.range.kvs;
    if (one.kind === 'put') return [one.put.prevKv];
    return one.kind === 'txn' ? keysOfTxn(one.txn) : one.deleteRange.prevKvs;
  });
}
