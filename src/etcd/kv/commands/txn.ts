// Transactions run in three phases. First the branches of all nested transactions are chosen, on the state before the
// transaction. Then everything that can fail is checked. Only then is anything written.

import type { ErrorStatus } from '../../api/errors.ts';
import {
  type Compare,
  CompareResult,
  CompareTarget,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '../../api/kv.ts';
import type { OpResult, RangeResult, TxnResult } from '../../api/results.ts';
import { readValue } from '../../api/stored-key-value.ts';
import { Table, type View } from '../backend/backend.ts';
import { compareBytes, EMPTY } from '../bytes.ts';
import type { Job, JobPosition } from '../job.ts';
import { RangeJob } from '../mvcc/range.ts';
import { decodeEntry, IndexEntry } from '../mvcc/record.ts';
import type { ResponseBudget } from '../mvcc/response-budget.ts';
import type { Store } from '../mvcc/store.ts';
import type { StoreReads } from '../mvcc/store-reads.ts';
import { newestKv, rangeBound } from '../mvcc/version-reader.ts';
import { countKeys, DeleteJob, deleteOne } from './removal-jobs.ts';
import { checkTxnShape } from './validate.ts';

/** The fixed cost of a range operation, measured in keys. */
const RANGE_COST = 4;
/** The cost of a put with ignoreValue, measured in keys. A few bytes of it copy a stored value of any size. */
const REWRITE_COST = 8;

// A shared scratch entry. It is never held across a call.
const entry = new IndexEntry();

/** A transaction with its branch chosen, and the same for each nested one, in order. */
interface Path {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  readonly nested: readonly Path[];
}

type PlainOp = Exclude<RequestOp, null | { kind: 'txn' }>;

/** An operation with the slot for its response, or a marker for the end of a transaction. */
type Leaf =
  | { readonly op: PlainOp; readonly into: TxnResult; readonly at: number }
  | { readonly op: null; readonly into: TxnResult };

/** Whether the ranges and the copied values of both branches together cost more than `max` keys. */
export function isLongTxn(
  { view }: StoreReads,
  request: TxnRequest,
  max: number,
  responseBudget: ResponseBudget,
): boolean {
  let left = max - REWRITE_COST * rewritesIn(request);
  if (left < 0) return true;
  for (const range of rangesOf(request, responseBudget.isWanted, [])) {
    left -= countKeys(view, range, left + 1);
    if (left < 0) return true;
  }
  return false;
}

function rewritesIn({ success, failure }: TxnRequest): number {
  let count = 0;
  for (const ops of [success, failure]) {
    for (const op of ops) {
      if (op?.kind === 'put' && op.put.ignoreValue) count += 1;
      if (op?.kind === 'txn') count += rewritesIn(op.txn);
    }
  }
  return count;
}

interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

function rangesOf(request: TxnRequest, withReads: boolean, found: KeyRange[]): KeyRange[] {
  const add = (range: KeyRange) => {
    if (range.rangeEnd.length > 0) found.push(range);
  };
  for (const compare of request.compare) add(compare);
  for (const ops of [request.success, request.failure]) {
    for (const op of ops) {
      if (op?.kind === 'range' && withReads) add(op.range);
      if (op?.kind === 'deleteRange') add(op.deleteRange);
      if (op?.kind === 'txn') rangesOf(op.txn, withReads, found);
    }
  }
  return found;
}

/**
 * Runs a transaction in slices. Nothing else may change its data in between, so it runs either on a store that takes no
 * other writes or on a frozen one.
 */
export class TxnJob implements Job<TxnResult | ErrorStatus> {
  readonly #reads: StoreReads;
  readonly #store: Store | null;
  readonly #request: TxnRequest;
  readonly #responseBudget: ResponseBudget;
  /** The range comparisons still to be evaluated. Null before the first step. */
  #comparisons: RangedCompare[] | null = null;
  #known: Map<Compare, boolean> | null = null;
  #result: TxnResult | null = null;
  #leaves: Leaf[] = [];
  #at = 0;
  #open: Job<unknown> | null = null;

  /** `store` may be null only for a read-only transaction. */
  constructor(
    reads: StoreReads,
    store: Store | null,
    request: TxnRequest,
    responseBudget: ResponseBudget,
  ) {
    this.#reads = reads;
    this.#store = store;
    this.#request = request;
    this.#responseBudget = responseBudget;
  }

  get position(): JobPosition {
    const current = this.#comparisons?.at(-1) ?? this.#open;
    return [this.#comparisons?.length ?? null, this.#at, ...(current?.position ?? [])];
  }

  step(budget: number): TxnResult | ErrorStatus | null {
    if (this.#result === null) {
      const malformed = checkTxnShape(this.#request, Infinity);
      if (malformed !== null) return malformed;
      if (!this.#compareRanges(budget)) return null;
      const path = choosePath(this.#reads, this.#request, this.#known);
      const error = checkPath(this.#reads, this.#store, path);
      if (error !== null) return error;
      this.#result = flatten(path, this.#leaves);
    }
    return this.#runLeaves(budget) ? this.#result : null;
  }

  abandon(): void {
    if (this.#open instanceof RangeJob) this.#open.abandon();
  }

  /**
   * Evaluates range comparisons in slices, and returns true when all are done. With an unlimited budget they are
   * instead evaluated lazily, when the branch is chosen.
   */
  #compareRanges(budget: number): boolean {
    if (budget === Infinity) return true;
    this.#comparisons ??= rangedCompares(this.#reads, this.#request, []);
    let next = this.#comparisons.at(-1);
    if (next === undefined) return true;
    const holds = next.step(budget);
    if (holds === null) return false;
    this.#known ??= new Map();
    this.#known.set(next.compare, holds);
    this.#comparisons.pop();
    next = this.#comparisons.at(-1);
    return next === undefined;
  }

  /** Runs the operations; true when all are done. */
  #runLeaves(budget: number): boolean {
    let left = budget;
    while (this.#at < this.#leaves.length) {
      if (left <= 0) return false;
      const leaf = this.#leaves[this.#at]!;
      if (leaf.op === null) leaf.into.revision = this.#reads.readRevision;
      else {
        const isRange = this.#runOp(leaf.op, leaf.into, leaf.at, left);
        if (this.#open !== null) return false;
        if (isRange) left -= RANGE_COST + keysIn(leaf.into.responses[leaf.at]);
        else left -= leaf.op.kind === 'put' && leaf.op.put.ignoreValue ? REWRITE_COST : 1;
      }
      this.#at++;
    }
    return true;
  }

  /** Runs or continues one operation, and returns whether it is on a range. Leaves #open set if it is unfinished. */
  #runOp(op: PlainOp, into: TxnResult, at: number, budget: number): boolean {
    switch (op.kind) {
      case 'put':
        into.responses[at] = { kind: 'put', put: this.#store!.put(op.put, this.#responseBudget) };
        return false;
      case 'deleteRange': {
        const { deleteRange: request } = op;
        const isRange = request.rangeEnd.length > 0;
        const answer = isRange
          ? this.#stepJob(() => new DeleteJob(this.#store!, request, this.#responseBudget), budget)
          : deleteOne(this.#store!, request, this.#responseBudget);
        if (answer !== null) into.responses[at] = { kind: 'deleteRange', deleteRange: answer };
        return isRange;
      }
      case 'range': {
        const { range: request } = op;
        // Skip the read if no client on this replica waits for the result. Reads have no effect on the store.
        // A read that has begun must still end, because it holds a snapshot and the next operation waits for it.
        const isUseless = !this.#responseBudget.isWanted || this.#responseBudget.isExceeded;
        if (isUseless && this.#open === null) return false;
        const isRange = request.rangeEnd.length > 0;
        // The revision was already checked, and the transaction can't make it unreadable.
        const answer = isRange
          ? this.#stepJob(
              () => this.#reads.startRange(request, this.#responseBudget) as RangeJob,
              budget,
            )
          : this.#rangeOne(request);
        if (answer !== null) into.responses[at] = { kind: 'range', range: answer };
        return isRange;
      }
    }
  }

  #rangeOne(request: RangeRequest): RangeResult {
    const answer = this.#reads.range(request) as RangeResult;
    for (const kv of answer.encodedKvs) this.#responseBudget.take(kv.length);
    return answer;
  }

  #stepJob<T>(begin: () => Job<T>, budget: number): T | null {
    this.#open ??= begin();
    const answer = (this.#open as Job<T>).step(budget);
    if (answer !== null) this.#open = null;
    return answer;
  }
}

function keysIn(response: OpResult | undefined): number {
  if (response?.kind === 'range') return response.range.encodedKvs.length;
  return response?.kind === 'deleteRange' ? response.deleteRange.deleted : 0;
}

function choosePath(
  reads: StoreReads,
  request: TxnRequest,
  known: ReadonlyMap<Compare, boolean> | null,
): Path {
  const succeeded = request.compare.every(compare => known?.get(compare) ?? holds(reads, compare));
  const ops = succeeded ? request.success : request.failure;
  const nested: Path[] = [];
  for (const op of ops) if (op?.kind === 'txn') nested.push(choosePath(reads, op.txn, known));
  return { succeeded, ops, nested };
}

function checkPath(reads: StoreReads, store: Store | null, path: Path): ErrorStatus | null {
  let nestedAt = 0;
  for (const op of path.ops) {
    let error: ErrorStatus | null = null;
    if (op?.kind === 'txn') error = checkPath(reads, store, path.nested[nestedAt++]!);
    else if (op?.kind === 'put') error = store!.checkPutState(op.put);
    else if (op?.kind === 'range') error = reads.checkRevision(op.range.revision);
    if (error !== null) return error;
  }
  return null;
}

/** The operations of all nested transactions in the order in which they run. */
function flatten(path: Path, leaves: Leaf[]): TxnResult {
  const result: TxnResult = { revision: 0, succeeded: path.succeeded, responses: [] };
  let nestedAt = 0;
  let at = 0;
  for (const op of path.ops) {
    if (op === null) continue;
    if (op.kind === 'txn') {
      result.responses[at] = { kind: 'txn', txn: flatten(path.nested[nestedAt++]!, leaves) };
    } else leaves.push({ op, into: result, at });
    at++;
  }
  leaves.push({ op: null, into: result });
  return result;
}

function rangedCompares(
  reads: StoreReads,
  request: TxnRequest,
  found: RangedCompare[],
): RangedCompare[] {
  for (const compare of request.compare) {
    if (compare.rangeEnd.length > 0) found.push(new RangedCompare(reads.view, compare));
  }
  for (const ops of [request.success, request.failure]) {
    for (const op of ops) if (op?.kind === 'txn') rangedCompares(reads, op.txn, found);
  }
  return found;
}

function holds({ view }: StoreReads, compare: Compare): boolean {
  if (compare.rangeEnd.length > 0) return new RangedCompare(view, compare).step(Infinity)!;
  const found = view.peek(Table.LIVE, compare.key);
  return found === undefined ? holdsForMissing(compare) : holdsFor(view, found, compare);
}

/** Every key of the range must satisfy the comparison; an empty range is like a missing key. */
class RangedCompare implements Job<boolean> {
  readonly compare: Compare;
  readonly #view: View;
  readonly #to: Uint8Array | null;
  #next: Uint8Array | null;
  #isEmpty = true;
  #all = true;

  constructor(view: View, compare: Compare) {
    this.#view = view;
    this.compare = compare;
    this.#to = rangeBound(compare.key, compare.rangeEnd);
    const isEmpty = this.#to !== null && compareBytes(compare.key, this.#to) >= 0;
    this.#next = isEmpty ? null : compare.key;
  }

  get position(): JobPosition {
    return [this.#next];
  }

  step(budget: number): boolean | null {
    if (this.#next !== null) this.#compareFrom(this.#next, budget);
    if (this.#next !== null) return null;
    return this.#isEmpty ? holdsForMissing(this.compare) : this.#all;
  }

  #compareFrom(from: Uint8Array, budget: number): void {
    const cursor = this.#view.scan(Table.LIVE, from, this.#to);
    this.#next = null;
    for (let left = budget; this.#all && cursor.next(); left--) {
      if (left <= 0) {
        this.#next = cursor.key;
        break;
      }
      this.#isEmpty = false;
      this.#all = holdsFor(this.#view, cursor.value, this.compare);
    }
    cursor.close();
  }
}

/** A missing key has zeros everywhere, but no value to compare with, not even by NOT_EQUAL. */
function holdsForMissing(compare: Compare): boolean {
  if (compare.target === CompareTarget.VALUE) return false;
  return isInOrder(numberOrder(0, 0n, compare), compare.result);
}

/** `found` is the key's entry in the index, which knows all but the value. */
function holdsFor(view: View, found: Uint8Array, compare: Compare): boolean {
  const { target, targetUnion: given, result } = compare;
  if (target === CompareTarget.VALUE) {
    const value = readValue(newestKv(view, found));
    return isInOrder(compareBytes(value, given?.kind === 'value' ? given.value : EMPTY), result);
  }
  decodeEntry(found, entry);
  return isInOrder(numberOrder(numberOf(target), entry.lease, compare), result);
}

function isInOrder(order: number, wanted: number): boolean {
  switch (wanted) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    default:
      return true;
  }
}

function numberOf(target: number): number {
  if (target === CompareTarget.CREATE) return entry.createRevision;
  return target === CompareTarget.MOD ? entry.main : entry.version;
}

/** Compares by number. A comparison has its number only if it is of the target's kind; otherwise it is 0. */
function numberOrder(
  number: number,
  lease: bigint,
  { target, targetUnion: given }: Compare,
): number {
  switch (target) {
    case CompareTarget.CREATE:
      return number - (given?.kind === 'createRevision' ? given.createRevision : 0);
    case CompareTarget.MOD:
      return number - (given?.kind === 'modRevision' ? given.modRevision : 0);
    case CompareTarget.VERSION:
      return number - (given?.kind === 'version' ? given.version : 0);
    case CompareTarget.LEASE: {
      const difference = lease - (given?.kind === 'lease' ? given.lease : 0n);
      return difference === 0n ? 0 : difference > 0n ? 1 : -1;
    }
    default:
      return 0;
  }
}
