// Optimistic read-modify-write of one key, retried until no other write intervenes.

import type { KeyValue } from '../api/common.ts';
import { plainErrors } from '../api/errors.ts';
import type { TxnRequest } from '../api/kv.ts';
import { ClientError } from './client-error.ts';
import type { KeyValueCalls } from './key-value-calls.ts';
import { type Bytes, op, when } from './operations.ts';
import { pause } from './pause.ts';
import type { CallSettings } from './rpc/caller.ts';

/** Computes the new `value` to store (null deletes the key), and the `result` to return to the caller. */
export type Change<T> = (
  kv: KeyValue | null,
) => Promise<{ readonly value: Bytes | null; readonly result: T }>;

const PAUSE_MS_MAX = 200;

export async function update<T>(
  store: Pick<KeyValueCalls, 'get' | 'txn'>,
  key: Uint8Array,
  change: Change<T>,
  settings: CallSettings & { readonly deadlineMs: number },
): Promise<T> {
  const endAt = performance.now() + settings.deadlineMs;
  for (let conflicts = 0; ; conflicts++) {
    const left = () => ({ ...settings, deadlineMs: timeLeft(endAt, conflicts) });
    const kv = await store.get(key, left()).catch(notApplied);
    const { value, result } = await change(kv);
    // No blind retry: it would mistake its own first attempt for a conflict, and apply the change twice.
    const { succeeded } = await store.txn(replacing(key, kv, value), { ...left(), repeat: 'safe' });
    if (succeeded) return result;
    await pause(Math.random() * Math.min(2 ** (conflicts + 1), PAUSE_MS_MAX), settings.signal);
  }
}

function replacing(key: Uint8Array, kv: KeyValue | null, value: Bytes | null): Partial<TxnRequest> {
  return {
    compare: [when.modRevision(key, '=', kv?.modRevision ?? 0)],
    success: [value === null ? op.delete(key) : op.put(key, value, { lease: kv?.lease ?? 0n })],
  };
}

function timeLeft(endAt: number, conflicts: number): number {
  const leftMs = endAt - performance.now();
  if (leftMs > 0) return leftMs;
  const { code, text } = plainErrors.deadlineExceeded;
  const why = conflicts === 0 ? text : `${text} (conflicted with other writes ${conflicts} times)`;
  throw new ClientError({ code, text: why, outcome: 'not-applied', endpoint: '' });
}

function notApplied(error: unknown): never {
  throw error instanceof ClientError ? error.withOutcome('not-applied') : error;
}
