// The raw API calls, which etcd3 exposes as `kv`, `leaseClient`, `cluster`, `maintenance` and `auth`.

import type { EmptyRequest } from '../../api/common.ts';
import { emptyDeleteRangeRequest, emptyPutRequest, emptyRangeRequest } from '../../api/kv-codec.ts';
import { type Call, calls } from '../rpc/calls.ts';
import type { Procedure, Service } from './backend.ts';
import { fromEtcd3Txn, type ITxnRequest, type ITxnResponse, toEtcd3Txn } from './messages.ts';
import { type Etcd3Request, type Etcd3Response, fromEtcd3, toEtcd3 } from './wire.ts';

/** A call that any member can serve. */
function plain<Q extends object, A>(
  call: Call<Q, A>,
  empty: NoInfer<Q>,
): Procedure<Etcd3Request<Q>, Etcd3Response<A>> {
  return ({ caller }, request, settings) =>
    caller.call(call, fromEtcd3(empty, request as object), settings).then(toEtcd3);
}

/** A write. It takes effect once on Kontiki servers; on etcd it is retried according to the `repeat` option. */
function write<Q extends object, A>(
  call: Call<Q, A>,
  empty: NoInfer<Q>,
): Procedure<Etcd3Request<Q>, Etcd3Response<A>> {
  return (parts, request, settings) =>
    parts.write(call, fromEtcd3(empty, request as object), settings).then(toEtcd3);
}

function bare<A>(call: Call<EmptyRequest, A>): Procedure<undefined, Etcd3Response<A>> {
  const procedure: Procedure<undefined, Etcd3Response<A>> = ({ caller }, _, settings) =>
    caller.call(call, {}, settings).then(toEtcd3);
  return Object.assign(procedure, { hasNoRequest: true });
}

/** Marks a call that a member answers even without a leader. */
function local<Q, A>(call: Call<Q, A>): Call<Q, A> {
  return { ...call, isLocal: () => true };
}

const txn: Procedure<ITxnRequest, ITxnResponse> = (parts, request, settings) =>
  parts.write(calls.txn, fromEtcd3Txn(request), settings).then(toEtcd3Txn);

const NO_KEYS = { key: new Uint8Array(0), rangeEnd: new Uint8Array(0) };
const NO_PASSWORD = { name: '', password: '', hashedPassword: '' };

export const KV = {
  range: plain(calls.range, emptyRangeRequest()),
  put: write(calls.put, emptyPutRequest()),
  deleteRange: write(calls.delete, emptyDeleteRangeRequest()),
  txn,
  compact: plain(calls.compact, { revision: 0, physical: false }),
};

export const LEASE = {
  leaseGrant: write(calls.grant, { id: 0n, ttl: 0 }),
  leaseRevoke: plain(calls.revoke, { id: 0n }),
  leaseTimeToLive: plain(calls.timeToLive, { id: 0n, keys: false }),
  leaseLeases: bare(calls.leases),
};

export const CLUSTER = {
  memberAdd: plain(calls.memberAdd, { peerUrls: [], isLearner: false }),
  memberRemove: plain(calls.memberRemove, { id: 0n }),
  memberUpdate: plain(calls.memberUpdate, { id: 0n, peerUrls: [] }),
  memberList: plain(calls.memberList, { linearizable: false }),
  memberPromote: plain(calls.memberPromote, { id: 0n }),
};

export const MAINTENANCE = {
  alarm: plain(calls.alarm, { action: 0, memberId: 0n, alarm: 0 }),
  status: bare(local(calls.status)),
  // Treated as a write, so that it is never sent to a second member while it blocks the first.
  defragment: bare(local({ ...calls.defragment, writes: true })),
  hash: bare(local(calls.hash)),
  hashKV: plain(local(calls.hashKv), { revision: 0 }),
  moveLeader: plain(calls.moveLeader, { targetId: 0n }),
};

export const AUTH = {
  authEnable: bare(calls.authEnable),
  authDisable: bare(calls.authDisable),
  authStatus: bare(calls.authStatus),
  authenticate: plain(calls.authenticate, { name: '', password: '' }),
  userAdd: plain(calls.userAdd, { ...NO_PASSWORD, options: { noPassword: false } }),
  userGet: plain(calls.userGet, { name: '' }),
  userList: bare(calls.userList),
  userDelete: plain(calls.userDelete, { name: '' }),
  userChangePassword: plain(calls.userChangePassword, NO_PASSWORD),
  userGrantRole: plain(calls.userGrantRole, { user: '', role: '' }),
  userRevokeRole: plain(calls.userRevokeRole, { name: '', role: '' }),
  roleAdd: plain(calls.roleAdd, { name: '' }),
  roleGet: plain(calls.roleGet, { role: '' }),
  roleList: bare(calls.roleList),
  roleDelete: plain(calls.roleDelete, { role: '' }),
  roleGrantPermission: plain(calls.roleGrantPermission, {
    name: '',
    perm: { permType: 0, ...NO_KEYS },
  }),
  roleRevokePermission: plain(calls.roleRevokePermission, { role: '', ...NO_KEYS }),
};

export type KVClient = Service<typeof KV>;
export type LeaseClient = Service<typeof LEASE>;
export type ClusterClient = Service<typeof CLUSTER>;
export type MaintenanceClient = Service<typeof MAINTENANCE>;
export type AuthClient = Service<typeof AUTH>;
