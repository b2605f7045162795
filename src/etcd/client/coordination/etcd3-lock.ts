// Compatibility with the lock of npm's etcd3, which has no wait queue: it is one empty key with the lock's name,
// attached to the holder's lease.

import type { KeyValue } from '../../api/common.ts';
import { etcdErrors } from '../../api/errors.ts';
import type { TxnRequest, TxnResponse } from '../../api/kv.ts';
import { kvAt, op, when } from '../operations.ts';
import { warn } from '../options.ts';
import { isRefusal } from './leases.ts';

type Transact = (request: Partial<TxnRequest>) => Promise<TxnResponse>;

let hasWarned = false;

/** Tries to create the etcd3 lock key with this lease. Returns the key if someone else holds it, and null otherwise. */
export async function etcd3Holder(
  txn: Transact,
  { name, lease }: { readonly name: string; readonly lease: bigint },
): Promise<KeyValue | null> {
  const { responses } = await txn({
    compare: [when.createRevision(name, '=', 0)],
    success: [op.put(name, '', { lease })],
    failure: [op.get(name)],
  });
  const holder = kvAt(responses, 0);
  return holder?.lease === lease ? null : holder;
}

/**
 * Warns if the name looks like an etcd3 lock. Does not wait for it, because the key may be ordinary application data.
 */
export async function warnOfEtcd3Holder(txn: Transact, name: string): Promise<void> {
  const answer = await txn({ compare: [when.value(name, '=', '')], success: [op.get(name)] }).catch(
    error => {
      if (!isRefusal(error, etcdErrors.permissionDenied.text)) throw error;
    },
  );
  const kv = kvAt(answer?.responses ?? [], 0);
  if (hasWarned || kv === null || kv.lease === 0n || kv.version !== 1) return;
  hasWarned = true;
  warn(
    `the key ${JSON.stringify(name)} looks like a lock of npm's etcd3, and this lock does not wait for it. Pass sharedWithEtcd3: true so that the two locks exclude each other, or false if the key is not a lock.`,
  );
}
