// Begins the transaction of a session in one of three ways, depending on its BEGIN and the options of its driver.

import type { TransactionOptions } from '../../../node/transactions/request.ts';
import type { Boundary } from '../../sql/control-statements.ts';
import type { Client } from '../client.ts';
import { deferredBeginOfRequest } from '../with-request.ts';
import { DeferredTransaction } from './deferred-transaction.ts';
import type { Transaction } from './session-transaction.ts';

export type BeginMode = 'read' | 'deferred' | 'write';

export function modeOf({ isReadOnly, isImmediate }: Boundary, client: Client): BeginMode {
  if (isReadOnly) return 'read';
  const isWanted = !isImmediate && (deferredBeginOfRequest() ?? client.settings.deferredBegin);
  // A migration must not fail for a conflict, and a nested transaction has the lock already.
  return isWanted && client.source !== null && client.migrator === null ? 'deferred' : 'write';
}

/**
 * Begins a transaction, and runs the callback in it. Settles when the transaction has ended.
 *
 * @param retryHoldMs The hold for the second attempt of a batch, or 0.
 */
export function begin(
  client: Client,
  mode: BeginMode,
  retryHoldMs: number,
  callback: (transaction: Transaction['client']) => Promise<void>,
): Promise<void> {
  const { signal, extendHold } = client.settings;
  const holdMs = Math.max(client.settings.holdMs ?? 0, retryHoldMs);
  const options: TransactionOptions = {
    ...(holdMs > 0 && { holdMs }),
    ...(extendHold && { extendHold }),
    ...(signal && { signal }),
  };
  if (mode === 'deferred') return new DeferredTransaction(client, callback, options).ended;
  return client[mode === 'read' ? 'readTransaction' : 'transaction'](callback, options);
}
