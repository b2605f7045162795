// Appends to a key's value in a single command, so that no other write can come between the read and the write. The
// Raft log holds only the appended bytes, but each version in the store is the whole value.

import { type ErrorStatus, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { emptyPutRequest } from '../../api/kv-codec.ts';
import { decodeAppendRequest } from '../../api/store-codec.ts';
import { readValue } from '../../api/stored-key-value.ts';
import { EMPTY } from '../bytes.ts';
import { NO_RESPONSE } from '../mvcc/response-budget.ts';
import type { Store } from '../mvcc/store.ts';
import { currentKv } from '../mvcc/version-reader.ts';

/**
 * The largest value that can be appended to. Every append rewrites the whole value on every member, so this bounds the
 * cost of a small log entry. It is not configurable, because all members must reject the same commands.
 */
export const REWRITTEN_BYTES_MAX = 64 * 1024;

export interface AppendResult {
  readonly revision: number;
  /** The length of the whole value. */
  readonly length: number;
}

export function applyAppend(store: Store, bytes: Uint8Array): AppendResult | ErrorStatus {
  const { key, value } = decodeAppendRequest(bytes);
  if (key.length === 0) return etcdErrors.emptyKey;
  const there = currentKv(store.backend, key);
  const before = there === undefined ? EMPTY : readValue(there);
  if (before.length > REWRITTEN_BYTES_MAX) return kontikiErrors.tooLongToAppend;
  const length = before.length + value.length;
  const whole = new Uint8Array(length);
  whole.set(before);
  whole.set(value, before.length);
  const request = { ...emptyPutRequest(), key, value: whole, ignoreLease: true };
  const { revision } = store.put(request, NO_RESPONSE);
  return { revision, length };
}
