// What the filters, sort order and limit of a range request mean for its evaluation.

import { type RangeRequest, SortOrder, SortTarget } from '../../api/kv.ts';
import {
  readCreateRevision,
  readModRevision,
  readValue,
  readVersion,
} from '../../api/stored-key-value.ts';
import { compareBytes } from '../bytes.ts';
import { SortedKvs } from './sorted-kvs.ts';

/** Whether the results are the stored versions, with none left out and none changed. */
export function wantsStoredKvs(request: RangeRequest): boolean {
  return !request.keysOnly && !request.countOnly && !hasFilters(request);
}

function hasFilters(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

/**
 * The number of results that a range must collect. A sort or a filter needs to see everything before the limit can cut. With
 * a target and no order the first keys up to the limit are sorted, as in etcd.
 */
export function resultsWanted(request: RangeRequest): number {
  const { countOnly, limit, sortOrder, sortTarget } = request;
  if (countOnly) return 0;
  const isSorted =
    sortOrder === SortOrder.DESCEND ||
    (sortOrder === SortOrder.ASCEND && sortTarget !== SortTarget.KEY);
  return limit <= 0 || hasFilters(request) || isSorted ? Infinity : limit + 1;
}

export function passes(kv: Uint8Array, request: RangeRequest): boolean {
  if (!hasFilters(request)) return true;
  const mod = readModRevision(kv);
  const create = readCreateRevision(kv);
  return (
    (request.maxModRevision === 0 || mod <= request.maxModRevision) &&
    (request.minModRevision === 0 || mod >= request.minModRevision) &&
    (request.maxCreateRevision === 0 || create <= request.maxCreateRevision) &&
    (request.minCreateRevision === 0 || create >= request.minCreateRevision)
  );
}

export function isDescendingByKey(request: RangeRequest): boolean {
  return request.sortTarget === SortTarget.KEY && request.sortOrder === SortOrder.DESCEND;
}

/**
 * Returns a sorter if the request sorts by something other than the key, and otherwise null. Ties stay in key order.
 */
export function sorted(request: RangeRequest): SortedKvs<number> | SortedKvs<Uint8Array> | null {
  const { sortTarget, limit } = request;
  if (request.countOnly || sortTarget === SortTarget.KEY) return null;
  const sign = request.sortOrder === SortOrder.DESCEND ? -1 : 1;
  const kept = limit > 0 ? limit : Infinity;
  if (sortTarget === SortTarget.VALUE) {
    return new SortedKvs(readValue, (a, b) => sign * compareBytes(a, b), kept);
  }
  return new SortedKvs(numberOf(sortTarget), (a, b) => sign * (a - b), kept);
}

function numberOf(target: number): (kv: Uint8Array) => number {
  if (target === SortTarget.VERSION) return readVersion;
  return target === SortTarget.CREATE ? readCreateRevision : readModRevision;
}
