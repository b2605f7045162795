// Deletes any number of keys in one revision, in slices. The store is in the middle of a command until the last slice,
// so nothing else may write in between.

import type { DeleteRangeRequest } from '../../api/kv.ts';
import type { DeleteRangeResult } from '../../api/results.ts';
import { Table, type View } from '../backend/backend.ts';
import { compareBytes, EMPTY, prefixEnd, successor } from '../bytes.ts';
import type { Job, JobPosition } from '../job.ts';
import { leaseKey, readLeaseKey } from '../mvcc/record.ts';
import type { ResponseBudget } from '../mvcc/response-budget.ts';
import type { RevisionResult, Store } from '../mvcc/store.ts';
import { currentKv, rangeBound } from '../mvcc/version-reader.ts';

interface Keys {
  readonly keys: Uint8Array[];
  /** The key at which to continue, or null at the end. */
  readonly next: Uint8Array | null;
}

export class DeleteJob implements Job<DeleteRangeResult> {
  readonly #store: Store;
  readonly #request: DeleteRangeRequest;
  readonly #to: Uint8Array | null;
  readonly #responseBudget: ResponseBudget;
  readonly #encodedPrevKvs: Uint8Array[] = [];
  #ahead: Keys | null = null;
  #next: Uint8Array | null;
  #deleted = 0;

  constructor(store: Store, request: DeleteRangeRequest, responseBudget: ResponseBudget) {
    store.counts.deletes++;
    this.#store = store;
    this.#request = request;
    this.#responseBudget = responseBudget;
    this.#to = rangeBound(request.key, request.rangeEnd);
    const isEmpty = this.#to !== null && compareBytes(request.key, this.#to) >= 0;
    this.#next = isEmpty ? null : request.key;
  }

  get position(): JobPosition {
    return [this.#next];
  }

  /** Whether the deletion needs more than one step of this budget. Writes nothing. */
  isLong(budget: number): boolean {
    if (this.#next === null) return false;
    this.#ahead = keysFrom(this.#store.view, Table.LIVE, this.#next, this.#to, budget);
    return this.#ahead.next !== null;
  }

  step(budget: number): DeleteRangeResult | null {
    if (this.#next !== null) this.#deleteFrom(this.#next, budget);
    if (this.#next !== null) return null;
    const revision = this.#store.readRevision;
    return { revision, deleted: this.#deleted, encodedPrevKvs: this.#encodedPrevKvs };
  }

  #deleteFrom(from: Uint8Array, budget: number): void {
    const store = this.#store;
    const { keys, next } = this.#ahead ?? keysFrom(store.view, Table.LIVE, from, this.#to, budget);
    this.#ahead = null;
    this.#next = next;
    this.#deleted += keys.length;
    for (const key of keys) {
      if (this.#request.prevKv)
        keepPrevious(store, key, this.#responseBudget, this.#encodedPrevKvs);
      store.deleteKey(key);
    }
  }
}

/** Revokes a lease and deletes all its keys. */
export class RevokeJob implements Job<RevisionResult> {
  readonly #store: Store;
  readonly #lease: bigint;
  readonly #to: Uint8Array | null;
  #ahead: Keys | null = null;
  #next: Uint8Array | null;

  /** The lease must exist. */
  constructor(store: Store, lease: bigint) {
    this.#store = store;
    this.#lease = lease;
    this.#next = leaseKey(lease);
    this.#to = prefixEnd(this.#next);
  }

  get position(): JobPosition {
    return [this.#next];
  }

  isLong(budget: number): boolean {
    this.#ahead = keysFrom(this.#store.view, Table.ATTACHED, this.#next!, this.#to, budget);
    return this.#ahead.next !== null;
  }

  step(budget: number): RevisionResult | null {
    if (this.#next !== null) this.#deleteFrom(this.#next, budget);
    if (this.#next !== null) return null;
    this.#store.leases.remove(this.#lease);
    return { revision: this.#store.readRevision };
  }

  #deleteFrom(from: Uint8Array, budget: number): void {
    const { view } = this.#store;
    const { keys, next } = this.#ahead ?? keysFrom(view, Table.ATTACHED, from, this.#to, budget);
    this.#ahead = null;
    this.#next = next;
    for (const key of keys) this.#store.deleteKey(readLeaseKey(key).key, this.#lease);
  }
}

/** Deletes the one key of a request without range_end. */
export function deleteOne(
  store: Store,
  { key, prevKv }: DeleteRangeRequest,
  responseBudget: ResponseBudget,
): DeleteRangeResult {
  store.counts.deletes++;
  const encodedPrevKvs: Uint8Array[] = [];
  const isThere = store.view.peek(Table.LIVE, key) !== undefined;
  if (isThere && prevKv) keepPrevious(store, key, responseBudget, encodedPrevKvs);
  if (isThere) store.deleteKey(key);
  return { revision: store.readRevision, deleted: isThere ? 1 : 0, encodedPrevKvs };
}

/** Adds a key's value to the response before the key is deleted, if the response budget allows. */
function keepPrevious(
  store: Store,
  key: Uint8Array,
  responseBudget: ResponseBudget,
  into: Uint8Array[],
): void {
  if (!responseBudget.isWanted || responseBudget.isExceeded) return;
  const previous = currentKv(store.view, key) ?? EMPTY;
  if (responseBudget.take(previous.length)) into.push(previous);
}

/** Counts the keys in a range, up to `max`. */
export function countKeys(
  view: View,
  range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
  max: number,
): number {
  const to = rangeBound(range.key, range.rangeEnd);
  if (to !== null && compareBytes(range.key, to) >= 0) return 0;
  return keysFrom(view, Table.LIVE, range.key, to, max).keys.length;
}

/** Collects keys before any is deleted, because a write invalidates the cursor. */
function keysFrom(
  view: View,
  table: Table,
  from: Uint8Array,
  to: Uint8Array | null,
  max: number,
): Keys {
  const keys: Uint8Array[] = [];
  const cursor = view.scan(table, from, to);
  let next: Uint8Array | null = null;
  while (cursor.next()) {
    if (keys.length >= max) {
      next = successor(keys[keys.length - 1]!);
      break;
    }
    keys.push(cursor.key);
  }
  cursor.close();
  return { keys, next };
}
