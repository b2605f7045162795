// Validates requests without reading the store, with etcd's errors. The server checks before proposing, so that an
// invalid request costs no log entry. The checks run again at apply time, because log contents are not trusted.

import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../api/kv.ts';
import { toMapKey } from '../bytes.ts';
import { rangeBound } from '../mvcc/version-reader.ts';
import { type Interval, IntervalSet } from './interval-set.ts';

const SORT_ORDER_MAX = 2;
const SORT_TARGET_MAX = 4;
/**
 * The limit on operations across all nesting levels. Within the per-list limit alone, a 1 MB transaction could name
 * 60,000 keys, and checking them for overlap would block the server for half a second.
 */
const OPS_IN_ALL_MAX = 4096;
/** The protobuf messages allowed per operation: the operation, its wrapper, and comparisons. */
const MESSAGES_PER_OP = 4;

export function checkRange(request: RangeRequest): ErrorStatus | null {
  if (request.key.length === 0) return etcdErrors.emptyKey;
  const { sortOrder, sortTarget } = request;
  const isKnown =
    sortOrder >= 0 &&
    sortOrder <= SORT_ORDER_MAX &&
    sortTarget >= 0 &&
    sortTarget <= SORT_TARGET_MAX;
  return isKnown ? null : etcdErrors.invalidSortOption;
}

export function checkPut(request: PutRequest): ErrorStatus | null {
  if (request.key.length === 0) return etcdErrors.emptyKey;
  if (request.ignoreValue && request.value.length !== 0) return etcdErrors.valueProvided;
  if (request.ignoreLease && request.lease !== 0n) return etcdErrors.leaseProvided;
  return null;
}

export function checkDelete(request: DeleteRangeRequest): ErrorStatus | null {
  return request.key.length === 0 ? etcdErrors.emptyKey : null;
}

/** The most nested messages that a valid transaction can have. Decoding stops beyond that. */
export function txnMessagesMax(opsMax: number): number {
  return MESSAGES_PER_OP * Math.max(opsMax, OPS_IN_ALL_MAX);
}

/**
 * Validates a transaction, and returns its error or null. `opsMax` bounds the longest of the three lists; a nested
 * transaction gets what is left of it.
 */
export function checkTxn(request: TxnRequest, opsMax: number): ErrorStatus | null {
  const error = checkTxnShape(request, opsMax);
  if (error !== null) return error;
  if (countOps(request) > Math.max(opsMax, OPS_IN_ALL_MAX)) return etcdErrors.tooManyOps;
  return checkOverlap(request);
}

/** Counts the operations of both branches, with all that is nested. */
function countOps({ success, failure }: TxnRequest): number {
  let count = success.length + failure.length;
  for (const op of success) if (op?.kind === 'txn') count += countOps(op.txn);
  for (const op of failure) if (op?.kind === 'txn') count += countOps(op.txn);
  return count;
}

/**
 * Whether a transaction can be answered by a read. One with a nested transaction goes through the
 * log even if it only reads, as in etcd.
 */
export function isReadOnlyTxn(request: TxnRequest): boolean {
  return request.success.every(isRange) && request.failure.every(isRange);
}

function isRange(op: RequestOp): boolean {
  return op?.kind === 'range';
}

/**
 * Like checkTxn(), without the overlap check and the total limit. Enough at apply time, which tolerates repeated keys.
 */
export function checkTxnShape(request: TxnRequest, opsMax: number): ErrorStatus | null {
  const { compare, success, failure } = request;
  const ops = Math.max(compare.length, success.length, failure.length);
  if (ops > opsMax) return etcdErrors.tooManyOps;
  for (const { key } of compare) if (key.length === 0) return etcdErrors.emptyKey;
  return checkOps(success, opsMax - ops) ?? checkOps(failure, opsMax - ops);
}

function checkOps(ops: readonly RequestOp[], opsMax: number): ErrorStatus | null {
  for (const op of ops) {
    const error = checkOp(op, opsMax);
    if (error !== null) return error;
  }
  return null;
}

function checkOp(op: RequestOp, opsMax: number): ErrorStatus | null {
  if (op === null) return etcdErrors.keyNotFound;
  switch (op.kind) {
    case 'range':
      return checkRange(op.range);
    case 'put':
      return checkPut(op.put);
    case 'deleteRange':
      return checkDelete(op.deleteRange);
    case 'txn':
      return checkTxnShape(op.txn, opsMax);
  }
}

/** The keys that a list of operations may write, and the ranges it may delete. */
interface Writes {
  readonly puts: Map<string, Uint8Array>;
  readonly deletes: IntervalSet;
}

/** One revision holds one change of a key: no branch may put a key twice, or put and delete it. */
function checkOverlap(request: TxnRequest): ErrorStatus | null {
  if (request.success.length <= 1 && request.failure.length <= 1 && !hasNested(request))
    return null;
  const isDisjoint =
    collectWrites(request.success) !== null && collectWrites(request.failure) !== null;
  return isDisjoint ? null : etcdErrors.duplicateKey;
}

function hasNested(request: TxnRequest): boolean {
  return request.success.some(isTxn) || request.failure.some(isTxn);
}

function isTxn(op: RequestOp): boolean {
  return op?.kind === 'txn';
}

/** Collects the writes of a list of operations. Returns null if two of them conflict. */
function collectWrites(ops: readonly RequestOp[]): Writes | null {
  const own: Interval[] = [];
  for (const op of ops) {
    if (op?.kind !== 'deleteRange') continue;
    const { key, rangeEnd } = op.deleteRange;
    own.push({ from: key, to: rangeBound(key, rangeEnd) });
  }
  const writes: Writes = { puts: new Map(), deletes: new IntervalSet(own) };
  for (const op of ops) {
    if (op?.kind === 'txn' && !collectNested(op.txn, writes)) return null;
  }
  for (const op of ops) {
    if (op?.kind === 'put' && !addPut(op.put.key, writes)) return null;
  }
  return writes;
}

/** Both branches of a nested transaction may put one key, for only one of them will run. */
function collectNested(request: TxnRequest, writes: Writes): boolean {
  const success = collectWrites(request.success);
  const failure = collectWrites(request.failure);
  if (success === null || failure === null) return false;
  for (const key of success.puts.values()) if (!addPut(key, writes)) return false;
  for (const [name, key] of failure.puts) {
    if (success.puts.has(name)) continue;
    if (!addPut(key, writes)) return false;
  }
  writes.deletes.addAll(success.deletes);
  writes.deletes.addAll(failure.deletes);
  return true;
}

function addPut(key: Uint8Array, { puts, deletes }: Writes): boolean {
  const name = toMapKey(key);
  if (puts.has(name) || deletes.covers(key)) return false;
  puts.set(name, key);
  return true;
}
