// The options for transactions that the drivers share.

import { checkBoolean, invalid } from '../../../core/base/check-options.ts';
import { checkTransactionOptions } from '../../node/transactions/request.ts';

export interface HoldOptions {
  /** The time for each transaction, in place of 5 seconds. */
  readonly holdMs?: number;
  /**
   * Lets the 5 seconds limit the time between two statements, so that a busy transaction may last for up to a minute. Other
   * writers wait for that long.
   */
  readonly extendHold?: boolean;
}

export interface SqlDriverOptions extends HoldOptions {
  /**
   * Lets a plain `BEGIN` read on a snapshot, and take the write lock only at its first write. That write fails with
   * `SQLITE_BUSY` if a result of the earlier reads has changed.
   */
  readonly deferredBegin?: boolean;
}

export const HOLD_OPTIONS: readonly string[] = ['holdMs', 'extendHold'];
export const DRIVER_OPTIONS: readonly string[] = [...HOLD_OPTIONS, 'deferredBegin'];

/** Returns the options that are turned on, without other properties. */
export function checkedDriverOptions({
  holdMs,
  extendHold,
  deferredBegin,
}: SqlDriverOptions): SqlDriverOptions {
  if (holdMs !== undefined) checkTransactionOptions({ holdMs });
  checkBoolean('extendHold', extendHold);
  checkBoolean('deferredBegin', deferredBegin);
  if (holdMs !== undefined && extendHold)
    throw invalid('holdMs and extendHold both set the time of a transaction. Pass one of them.');
  return {
    ...(holdMs !== undefined && { holdMs }),
    ...(extendHold && { extendHold }),
    ...(deferredBegin && { deferredBegin }),
  };
}
