// The messages about the lease in the checkpoint store.

import { KontikiError, type Outcome } from '../../../core/base/errors.ts';
import type { LeaseEffect, LeaseWait } from './io.ts';

export const LEASE_EXPIRED =
  'the lease in the checkpoint store was not renewed in time, so no write is acknowledged';

export function leaseWaitText({ reason, detail }: LeaseWait): string {
  switch (reason) {
    case 'standby':
      return `this instance is a standby. It can't reach the cluster of ${detail}, which holds the lease in the checkpoint store, and takes over if that cluster stops. To work together, instances must list each other and reach each other's peer port`;
    case 'otherService':
      return `the lease in the checkpoint store is held by the service ${JSON.stringify(detail)}. Give each service its own store`;
    case 'takeover':
      return `the lease in the checkpoint store is held by the cluster of ${detail || 'an unknown instance'}, which may still run. This instance takes over unless that cluster renews within checkpoint.leaseMs`;
    case 'store':
      return `it needs the lease in the checkpoint store, and the store fails: ${detail}`;
    // A peer of a later release may send other reasons.
    default:
      return 'it is waiting for a renewal of the lease in the checkpoint store';
  }
}

export function outageText(problem: string): string {
  return `this instance can't renew the lease in the checkpoint store. Unless another voter can, calls wait for the store: ${problem}`;
}

export function takeoverText({
  from,
  lockWaitMs,
  isJournaled,
}: LeaseEffect & { kind: 'tookOver' }): string {
  if (isJournaled)
    return `this instance has taken over the lease from a cluster that has crashed, lost its quorum or is cut off (last renewed by ${from}). It continues from the journal in the checkpoint store.`;
  return `this instance has taken over the lease from a cluster that has crashed, lost its quorum or is cut off (last renewed by ${from}). Writes that neither the checkpoint nor a reachable instance has are lost. Locks and jobs wait ${lockWaitMs} ms for that cluster's locks to expire.`;
}

export function leaseError(outcome: Outcome, why: string): KontikiError {
  const code = outcome === 'not-applied' ? 'NO_LEADER' : 'TIMEOUT';
  return new KontikiError(code, outcome, `this instance can't serve calls now: ${why}.`);
}

export function lockWaitText(ms: number): string {
  return `locks and jobs wait for another ${Math.ceil(ms / 1000)} s, because this cluster has taken over from one whose locks may still be held for their ttlMs (docs/guide/checkpoints.md)`;
}

export function lockWaitError(ms: number): KontikiError {
  const text = `${lockWaitText(ms)}. Try again, or wait longer (waitMs).`;
  return new KontikiError('LOCK_HELD', 'not-applied', text);
}
