// The lock of npm's etcd3 is no line of keys. It is one empty key of the lock's name, with the holder's lease.

import type { KeyValue } from '../../api/common.ts';
import { etcdErrors } from '../../api/errors.ts';
import type { TxnRequest, TxnResponse } from '../../api/kv.ts';
import { kvAt, op, when } from '../operations.ts';
import { warn } from '../options.ts';
import { isRefusal } from './leases.ts';

type Transact = (request: Partial<TxnRequest>) => Promise<TxnResponse>;

let hasWarned = false;

/** The key of another holder, or null. A free key is taken with this lease. */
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

/** Only a warning: such a key may also be a program's own data, for which a lock must not wait. */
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
