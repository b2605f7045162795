// The lock of npm's etcd3 is no line of keys. It is one empty key of the lock's name, with the holder's lease.

import type { KeyValue } from '../api/common.ts';
import { etcdErrors } from '../api/errors.ts';
import type { TxnRequest, TxnResponse } from '../api/kv.ts';
import { isRefusal } from './leases.ts';
import { kvAt, op, when } from './operations.ts';
import { warn } from './options.ts';

type Transact = (request: Partial<TxnRequest>) => Promise<TxnResponse>;

let hasWarned = false;

/** The key of another holder, or null. With a lease, the key is taken if it is free. */
export async function etcd3Holder(
  txn: Transact,
  { name, lease }: { readonly name: string; readonly lease: bigint | null },
): Promise<KeyValue | null> {
  if (lease === null) return seenHolder(txn, name);
  const { responses } = await txn({
    compare: [when.createRevision(name, '=', 0)],
    success: [op.put(name, '', { lease })],
    failure: [op.get(name)],
  });
  const holder = kvAt(responses, 0);
  return holder?.lease === lease ? null : holder;
}

/** A key of that name may also be plain data, or outside of the user's permissions. */
async function seenHolder(txn: Transact, name: string): Promise<KeyValue | null> {
  const answer = await txn({ compare: [when.value(name, '=', '')], success: [op.get(name)] }).catch(
    error => {
      if (!isRefusal(error, etcdErrors.permissionDenied.text)) throw error;
    },
  );
  const kv = kvAt(answer?.responses ?? [], 0);
  if (kv === null || kv.lease === 0n || kv.version !== 1) return null;
  if (!hasWarned) {
    warn(
      `the key ${JSON.stringify(name)} looks like a lock of npm's etcd3, so this lock waits for it. Pass sharedWithEtcd3: true to keep etcd3 out in turn, or false if the key is no lock.`,
    );
  }
  hasWarned = true;
  return kv;
}
