// Explains why a transaction has not got the write lock.

import { KontikiError } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { WriteLock } from '../tables/write-lock.ts';

/** A transaction that has waited for this many batches of its own node is late from overload, not from a slow holder. */
const OVERLOAD_BATCHES = 3;

export interface Wait {
  readonly lock: WriteLock;
  nameOf(node: NodeId): string;
  readonly hasLeader: boolean;
  /** The error of this node's last command for the lock. */
  readonly cause: KontikiError | null;
  /** The number of batches that this node has run while the transaction waited. */
  readonly batches: number;
  /** The number of transactions that wait on this node. */
  readonly waiting: number;
}

export function timeoutError(wait: Wait, timeoutMs: number): KontikiError {
  const waited = `the transaction has not run, because it did not get the write lock within ${timeoutMs} ms`;
  const { cause } = wait;
  if (cause !== null || !wait.hasLeader) {
    const why = cause?.text ?? 'no leader is known. Check that a majority runs.';
    return new KontikiError(cause?.code ?? 'NO_LEADER', 'not-applied', `${waited}: ${why}`, {
      cause,
    });
  }
  if (wait.lock.holder === null)
    return new KontikiError('TIMEOUT', 'not-applied', `${waited}. Try again.`);
  // Overload gets this code too, because released programs retry on it.
  const text = `${waited}. ${describeWait(wait)} Try again.`;
  return new KontikiError('LOCK_HELD', 'not-applied', text);
}

/** Explains why a transaction waits for the write lock. The lock must have a holder. */
export function describeWait({ lock: { holder, holdMs }, batches, waiting, nameOf }: Wait): string {
  if (holdMs === 0 && batches >= OVERLOAD_BATCHES)
    return `The database is overloaded: transactions arrive faster than they run, and ${waiting} wait on this node.`;
  const hold = holdMs > 0 ? `, which has announced a hold of up to ${holdMs} ms` : '';
  return `The lock is held by ${nameOf(holder![0])}${hold}.`;
}
