// The request for a transaction, with its options, its time limits and its idempotency key.

import type { Signal } from '../../../core/base/abort.ts';
import { checkSignal } from '../../../core/base/call.ts';
import {
  checkNames,
  checkNumber,
  checkPositive,
  invalid,
} from '../../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { checkKey } from '../formats/envelope.ts';
import type { Draft } from '../interfaces/transaction-engine.ts';
import type { TransactionScope } from './open-transaction.ts';

/** The time for which a callback may hold the write lock, unless its transaction has a `holdMs`. */
export const HOLD_MS = 5000;
/** The default hold of a migration, the limit of an extended hold, and the least that a slow statement gets for its retry. */
export const LONG_HOLD_MS = 60_000;
export const HOLD_MS_MAX = 600_000;
/** The duration from which statements count as slow, and may be the reason why their node has lost the lock. */
export const SLOW_MS = 500;
const RESULT_BYTES_MAX = 1024 * 1024;

export interface TransactionOptions {
  /**
   * An idempotency key. If a transaction with this key has committed, the callback does not run, and the call resolves to
   * the first result. A transaction that fails leaves the key unused.
   */
  readonly key?: string | null | undefined;
  /** Plain data that describes what is asked under `key`. If the key was used with another, the call rejects with KEY_REUSED. */
  readonly request?: unknown;
  /**
   * Announces a long transaction, such as a migration. It may hold the write lock for this long in place of 5 seconds, also
   * within one statement. If its node freezes or is cut off, the others wait that long. At most 600,000.
   */
  readonly holdMs?: number;
  /** @internal The option of the drivers: the 5 seconds limit the time between statements. `holdMs` takes precedence. */
  readonly extendHold?: boolean;
  /**
   * The longest wait for the write lock. Default: the node's requestTimeoutMs, plus 5 seconds or twice `holdMs`, plus up to
   * a minute while a transaction with `extendHold` runs.
   */
  readonly timeoutMs?: number;
  /** Rolls the transaction back when it is aborted, unless the callback has already returned. */
  readonly signal?: Signal;
}

export interface Request<D extends Draft> {
  readonly callback: (scope: TransactionScope<D>) => unknown;
  readonly key: { readonly name: string; readonly request: Uint8Array } | null;
  /** 0 unless the transaction announces a hold. */
  readonly holdMs: number;
  /** HOLD_MS limits the time between the transaction's statements, and LONG_HOLD_MS its whole time. */
  readonly extendsHold: boolean;
  /** The transaction runs again with a hold if it takes too long. */
  readonly isRetried: boolean;
  readonly signal: Signal | undefined;
  /** Returns the place of the call in the user's code, or null. */
  readonly origin: (() => string | null) | undefined;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

const OPTIONS = ['key', 'request', 'holdMs', 'extendHold', 'timeoutMs', 'signal'];

export function checkTransactionOptions(options: TransactionOptions): void {
  checkNames(options, OPTIONS);
  const { holdMs = 1, timeoutMs = 1, signal } = options;
  const isHold = holdMs > 0 && holdMs <= HOLD_MS_MAX;
  checkNumber('holdMs', holdMs, isHold, `positive, and at most ${HOLD_MS_MAX}`);
  checkPositive('timeoutMs', timeoutMs);
  checkSignal(signal);
}

/** Returns the options for retrying statements that have failed after `tookMs`, or null if they must not be retried. */
export function retryOptionsOf(error: unknown, tookMs: number): TransactionOptions | null {
  if (!(error instanceof KontikiError) || error.outcome !== 'not-applied') return null;
  const isSlow = tookMs >= SLOW_MS;
  if (error.code !== 'LOCK_LOST' && !(error.code === 'TIMEOUT' && isSlow)) return null;
  const holdMs = Math.min(HOLD_MS_MAX, Math.max(LONG_HOLD_MS, Math.ceil(4 * tookMs)));
  return isSlow ? { holdMs } : {};
}

export function keyOf({ key, request }: TransactionOptions): Request<Draft>['key'] {
  if (key === undefined || key === null) return null;
  checkKey(key);
  try {
    return {
      name: key,
      request: jsonCodec.encode(sorted(jsonCodec.decode(jsonCodec.encode(request)))),
    };
  } catch (error) {
    throw invalid(`request can't be encoded: ${messageOf(error)}.`);
  }
}

/** Sorts the properties of objects, because a retry may list the same properties in another order. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (Object.prototype.toString.call(value) !== '[object Object]') return value;
  const entries = Object.entries(value as object).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([name, inner]) => [name, sorted(inner)]));
}

/** Encodes the result that is stored with a key. */
export function encodeResult(value: unknown): Uint8Array {
  let problem = `it has more than ${RESULT_BYTES_MAX} bytes`;
  try {
    const bytes = jsonCodec.encode(value);
    if (bytes.length <= RESULT_BYTES_MAX) return bytes;
  } catch (error) {
    problem = messageOf(error);
  }
  const text = `the transaction was rolled back, because its result can't be stored with its key: ${problem}.`;
  throw new KontikiError('INVALID_RESULT', 'not-applied', text);
}

export function abortedError({ reason }: Signal): KontikiError {
  const text = 'the transaction was aborted, and has changed nothing.';
  return new KontikiError('ABORTED', 'not-applied', text, { cause: reason });
}
