// The RPCs that this client makes, each with its path, its codecs, and whether it is safe to retry.

import * as users from '../../api/auth-codec.ts';
import * as roles from '../../api/auth-roles-codec.ts';
import * as cluster from '../../api/cluster-codec.ts';
import { decodeHeaderOnlyResponse } from '../../api/common-codec.ts';
import { encodeEmptyRequest } from '../../api/empty-codec.ts';
import { decodeHealthCheckResponse, encodeHealthCheckRequest } from '../../api/health-codec.ts';
import type { RangeRequest, TxnRequest } from '../../api/kv.ts';
import * as kv from '../../api/kv-codec.ts';
import * as lease from '../../api/lease-codec.ts';
import * as maintenance from '../../api/maintenance-codec.ts';
import { type Method, methods } from '../../api/methods.ts';
import type { Decode } from '../../api/proto-reader.ts';
import type { Encode } from '../../api/proto-writer.ts';
import * as store from '../../api/store-codec.ts';
import { decodeTxnResponse, encodeTxnRequest } from '../../api/txn-codec.ts';

/** An RPC as the client makes it. */
export interface Call<Request, Response> {
  readonly path: string;
  readonly writes: boolean;
  readonly encode: Encode<Request>;
  readonly decode: Decode<Response>;
  /** Whether a member answers this request from its own state, also without a leader. */
  readonly isLocal?: (request: Request) => boolean;
}

/** Defines a call that is safe to retry: a read, or an idempotent write. */
function repeatable<Q, A>(
  { path }: Method,
  encode: Call<Q, A>['encode'],
  decode: Call<Q, A>['decode'],
  isLocal: (request: Q) => boolean = () => false,
): Call<Q, A> {
  return { path, writes: false, encode, decode, isLocal };
}

function write<Q, A>(
  { path }: Method,
  encode: Call<Q, A>['encode'],
  decode: Call<Q, A>['decode'],
): Call<Q, A> {
  return { path, writes: true, encode, decode };
}

const isLocalRange = (range: RangeRequest) => range.serializable;

function isLocalTxn({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(one => one?.kind === 'range' && isLocalRange(one.range));
}

const members = cluster.decodeMembersResponse;
const nothing = decodeHeaderOnlyResponse;

export const calls = {
  range: repeatable(methods.kv.range, kv.encodeRangeRequest, kv.decodeRangeResponse, isLocalRange),
  put: write(methods.kv.put, kv.encodePutRequest, kv.decodePutResponse),
  delete: write(methods.kv.deleteRange, kv.encodeDeleteRangeRequest, kv.decodeDeleteRangeResponse),
  txn: write(methods.kv.txn, encodeTxnRequest, decodeTxnResponse),
  repeatableTxn: repeatable(methods.kv.txn, encodeTxnRequest, decodeTxnResponse, isLocalTxn),
  append: write(methods.store.append, store.encodeAppendRequest, store.decodeAppendResponse),
  /** Safe to retry: an extra session is eventually evicted like any other. */
  openSession: repeatable(
    methods.store.openSession,
    encodeEmptyRequest,
    store.decodeOpenSessionResponse,
  ),
  compact: write(methods.kv.compact, kv.encodeCompactionRequest, nothing),

  grant: write(methods.lease.grant, lease.encodeLeaseGrantRequest, lease.decodeLeaseGrantResponse),
  revoke: write(methods.lease.revoke, lease.encodeLeaseRevokeRequest, nothing),
  timeToLive: repeatable(
    methods.lease.timeToLive,
    lease.encodeLeaseTimeToLiveRequest,
    lease.decodeLeaseTimeToLiveResponse,
  ),
  leases: repeatable(
    methods.lease.leases,
    encodeEmptyRequest,
    lease.decodeLeaseLeasesResponse,
    () => true,
  ),

  memberList: repeatable(
    methods.cluster.memberList,
    cluster.encodeMemberListRequest,
    members,
    list => !list.linearizable,
  ),
  memberAdd: write(
    methods.cluster.memberAdd,
    cluster.encodeMemberAddRequest,
    cluster.decodeMemberAddResponse,
  ),
  memberRemove: write(methods.cluster.memberRemove, cluster.encodeMemberRemoveRequest, members),
  memberUpdate: write(methods.cluster.memberUpdate, cluster.encodeMemberUpdateRequest, members),
  memberPromote: write(methods.cluster.memberPromote, cluster.encodeMemberPromoteRequest, members),

  memberDeclare: repeatable(methods.members.declare, store.encodeDeclareRequest, nothing),

  moveLeader: write(methods.maintenance.moveLeader, maintenance.encodeMoveLeaderRequest, nothing),
  /** Safe to retry: finishing an upgrade is idempotent. */
  upgrade: repeatable(
    methods.upgrades.upgrade,
    store.encodeUpgradeRequest,
    store.decodeUpgradeResponse,
  ),
  status: repeatable(
    methods.maintenance.status,
    encodeEmptyRequest,
    maintenance.decodeStatusResponse,
  ),
  hashKv: repeatable(
    methods.maintenance.hashKv,
    maintenance.encodeHashKVRequest,
    maintenance.decodeHashKVResponse,
  ),
  health: repeatable(methods.health.check, encodeHealthCheckRequest, decodeHealthCheckResponse),
  hash: repeatable(methods.maintenance.hash, encodeEmptyRequest, maintenance.decodeHashResponse),
  defragment: repeatable(methods.maintenance.defragment, encodeEmptyRequest, nothing),
  alarm: repeatable(
    methods.maintenance.alarm,
    maintenance.encodeAlarmRequest,
    maintenance.decodeAlarmResponse,
  ),

  authenticate: write(
    methods.auth.authenticate,
    users.encodeAuthenticateRequest,
    users.decodeAuthenticateResponse,
  ),
  authEnable: write(methods.auth.enable, encodeEmptyRequest, nothing),
  authDisable: write(methods.auth.disable, encodeEmptyRequest, nothing),
  authStatus: repeatable(methods.auth.status, encodeEmptyRequest, users.decodeAuthStatusResponse),
  userAdd: write(methods.auth.userAdd, users.encodeAuthUserAddRequest, nothing),
  userDelete: write(methods.auth.userDelete, users.encodeAuthUserDeleteRequest, nothing),
  userChangePassword: write(
    methods.auth.userChangePassword,
    users.encodeAuthUserChangePasswordRequest,
    nothing,
  ),
  userGrantRole: write(methods.auth.userGrantRole, users.encodeAuthUserGrantRoleRequest, nothing),
  userRevokeRole: write(
    methods.auth.userRevokeRole,
    users.encodeAuthUserRevokeRoleRequest,
    nothing,
  ),
  roleAdd: write(methods.auth.roleAdd, roles.encodeAuthRoleAddRequest, nothing),
  roleDelete: write(methods.auth.roleDelete, roles.encodeAuthRoleDeleteRequest, nothing),
  roleGrantPermission: write(
    methods.auth.roleGrantPermission,
    roles.encodeAuthRoleGrantPermissionRequest,
    nothing,
  ),
  roleRevokePermission: write(
    methods.auth.roleRevokePermission,
    roles.encodeAuthRoleRevokePermissionRequest,
    nothing,
  ),
  userGet: repeatable(
    methods.auth.userGet,
    users.encodeAuthUserGetRequest,
    users.decodeAuthUserGetResponse,
  ),
  userList: repeatable(methods.auth.userList, encodeEmptyRequest, users.decodeAuthUserListResponse),
  roleGet: repeatable(
    methods.auth.roleGet,
    roles.encodeAuthRoleGetRequest,
    roles.decodeAuthRoleGetResponse,
  ),
  roleList: repeatable(methods.auth.roleList, encodeEmptyRequest, roles.decodeAuthRoleListResponse),
} as const;
