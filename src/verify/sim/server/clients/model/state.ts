// The state of a cluster's model after one log entry. It is immutable, so that earlier states stay available.

import { textOf } from '../../../../../core/base/bytes.ts';
import { decodeKeyValue } from '../../../../../etcd/api/common-codec.ts';
import { emptyRangeRequest } from '../../../../../etcd/api/kv-codec.ts';
import { EMPTY } from '../../../../../etcd/kv/bytes.ts';
import { type Lease, leaseOf, leasesFrom } from '../../../../../etcd/kv/mvcc/lease-table.ts';
import type { Member } from '../../../../../etcd/server/member/member.ts';
import type { KvState } from '../../../../check/kv-model.ts';
import { type AccountsModel, grantOf } from './accounts.ts';
import { kvOf } from './messages.ts';

export interface State {
  readonly kv: KvState;
  readonly compactRevision: number;
  /** The granted seconds of each lease. */
  readonly leases: ReadonlyMap<number, number>;
  readonly accounts: AccountsModel;
}

/** Reads the state with which a model begins: an empty one, or that of a backup, a recovered member or a copy. */
export function stateOf(member: Member): State {
  const all = member.kv.range({
    ...emptyRangeRequest(),
    key: Uint8Array.of(0),
    rangeEnd: Uint8Array.of(0),
  });
  if ('text' in all) throw new Error(all.text);
  const kvs = all.encodedKvs.map(bytes => kvOf(decodeKeyValue(bytes)));
  return {
    kv: { revision: all.revision, kvs, previous: null },
    compactRevision: member.kv.store.compactRevision,
    leases: new Map(leasesOf(member).map(({ id, ttl }) => [Number(id), ttl])),
    accounts: accountsOf(member),
  };
}

export function leasesOf({ kv: { view } }: Member): Lease[] {
  return leasesFrom(view, EMPTY, Infinity).ids.map(id => leaseOf(view, id)!);
}

function accountsOf({ gate: { accounts } }: Member): AccountsModel {
  const users = accounts.userNames().map(name => {
    const { password, roles, options } = accounts.user(name)!;
    const hash = options?.noPassword ? null : textOf(password);
    return [name, { hash, roles, since: accounts.rightsOf(name).since }] as const;
  });
  const roles = accounts
    .roleNames()
    .map(name => [name, accounts.role(name)!.keyPermission.map(grantOf)] as const);
  const { isOn, revision } = accounts.settings;
  return { isOn, revision, users: new Map(users), roles: new Map(roles) };
}
