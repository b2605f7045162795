// Appending to the value of a key: one command, so that nothing can come between reading and writing. The log
// has what is appended; each version in the store is a whole value.

import { type ErrorStatus, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { emptyPutRequest } from '../../api/kv-codec.ts';
import { decodeAppendRequest } from '../../api/store-codec.ts';
import { readValue } from '../../api/stored-key-value.ts';
import { EMPTY } from '../bytes.ts';
import { NO_ROOM } from '../mvcc/response-budget.ts';
import type { Store } from '../mvcc/store.ts';
import { currentKv } from '../mvcc/version-reader.ts';

/**
 * Every append writes the whole value again, on every member: an entry of one byte may cost no more than this.
 * Every node must refuse the same, so no setting changes it.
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
  const { revision } = store.put(request, NO_ROOM);
  return { revision, length };
}
