// The permission that each kind of request requires. A write is checked twice: when it arrives and when it is applied.

import { concatBytes } from '../../../core/base/bytes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import { decodeAuthUserGetRequest } from '../../api/auth-codec.ts';
import { decodeAuthRoleGetRequest } from '../../api/auth-roles-codec.ts';
import { decodeLeaderRequest } from '../../api/concurrency-codec.ts';
import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '../../api/kv.ts';
import {
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
} from '../../api/kv-codec.ts';
import { decodeLeaseRevokeRequest, decodeLeaseTimeToLiveRequest } from '../../api/lease-codec.ts';
import { AlarmAction } from '../../api/maintenance.ts';
import { decodeAlarmRequest } from '../../api/maintenance-codec.ts';
import { decodeAppendRequest, decodeUpgradeRequest } from '../../api/store-codec.ts';
import { decodeTxnRequest } from '../../api/txn-codec.ts';
import { decodeWatchRequest } from '../../api/watch-request-codec.ts';
import type { View } from '../../kv/backend/backend.ts';
import { prefixEnd } from '../../kv/bytes.ts';
import type { Rights } from './rights.ts';

/** Whether `rights` permit the request. Not called for the root role. Throws a ProtoError for a malformed request. */
export type PermissionCheck = (rights: Rights, request: Uint8Array, view: View) => boolean;

const KEY_TAG = 0x0a;
const VALUE_TAG = 0x12;
const KEY_START = 2;

export const requires = {
  user: () => true,
  root: () => false,
  /** Unlock, Proclaim and Resign: their transaction is checked when it is applied. */
  heldKey: () => true,
  range(rights, request) {
    const end = keyEnd(request);
    if (end === request.length) return rights.read.hasAt(request, KEY_START, end);
    const { key, rangeEnd } = decodeRangeRequest(request);
    return rights.read.has(key, rangeEnd);
  },
  put(rights, request, view) {
    const end = keyEnd(request);
    if (end > 0 && isLastValue(request, end)) return rights.write.hasAt(request, KEY_START, end);
    return mayPut(rights, decodePutRequest(request), view);
  },
  deleteRange: (rights, request) => mayDelete(rights, decodeDeleteRangeRequest(request)),
  /** Also requires read access, because the response reveals the value's length. */
  append(rights, request) {
    const { key } = decodeAppendRequest(request);
    return rights.write.has(key) && rights.read.has(key);
  },
  watch(rights, request) {
    const asked = decodeWatchRequest(request);
    return asked?.kind !== 'create' || mayWatch(rights, asked.create);
  },
  /** A renewal and a revocation both have the id in their first field. */
  lease: (rights, request, view) =>
    rights.write.hasKeysOf(decodeLeaseRevokeRequest(request).id, view),
  timeToLive(rights, request, view) {
    const { id, keys } = decodeLeaseTimeToLiveRequest(request);
    return !keys || rights.read.hasKeysOf(id, view);
  },
  /** For a lock or an election, whose name is the first field. Its writes are checked as transactions of the caller. */
  line(rights, request) {
    const prefix = concatBytes([decodeLeaderRequest(request).name, utf8Of('/')]);
    return rights.read.has(prefix, prefixEnd(prefix)!);
  },
  alarm: (_, request) => decodeAlarmRequest(request).action === AlarmAction.GET,
  upgrade: (_, request) => !decodeUpgradeRequest(request).finish,
  ownUser: (rights, request) => decodeAuthUserGetRequest(request).name === rights.user,
  ownRole: (rights, request) => rights.roles.includes(decodeAuthRoleGetRequest(request).role),
} satisfies Record<string, PermissionCheck>;

const KEYLESS: ReadonlySet<PermissionCheck> = new Set([
  requires.user,
  requires.root,
  requires.lease,
  requires.timeToLive,
  requires.alarm,
  requires.upgrade,
  requires.ownUser,
  requires.ownRole,
]);

/** Whether a permission check concerns keys. False for calls about users, roles, leases, members and maintenance. */
export function namesKeys(check: PermissionCheck): boolean {
  return !KEYLESS.has(check);
}

/** Returns the error for an unauthorized request, or null. `signedAt` is as in CallerHeader. */
export function authorize(
  rights: Rights,
  signedAt: number,
  check: PermissionCheck,
  request: Uint8Array,
  view: View,
): ErrorStatus | null {
  if (rights.user === '') return etcdErrors.userEmpty;
  if (signedAt > 0 && signedAt < rights.since) return etcdErrors.invalidAuthToken;
  return rights.isRoot || check(rights, request, view) ? null : etcdErrors.permissionDenied;
}

/** Builds the check for transactions. `messagesMax` bounds how much a caller can make a member decode. */
export function txnPermissionCheck(messagesMax?: number): PermissionCheck {
  return (rights, request, view) =>
    mayTransact(rights, decodeTxnRequest(request, messagesMax), view);
}

/** Whether the caller may watch the range. An empty key means the first possible key. */
export function mayWatch(
  { read }: Rights,
  { key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array },
): boolean {
  return read.has(key.length === 0 ? Uint8Array.of(0) : key, rangeEnd);
}

/**
 * The fast path for a request that starts with a short key: returns the offset where the key ends, so that it can be
 * checked without decoding. Returns -1 for other requests.
 */
function keyEnd(request: Uint8Array): number {
  return request[0] === KEY_TAG && request[1]! < 0x80 ? KEY_START + request[1]! : -1;
}

/** Whether the rest of the request is exactly one value field. A later field could set another key or a lease. */
function isLastValue(request: Uint8Array, at: number): boolean {
  if (at + 2 >= request.length || request[at] !== VALUE_TAG) return false;
  const low = request[at + 1]!;
  if (low < 0x80) return at + 2 + low === request.length;
  const high = request[at + 2]!;
  return high < 0x80 && at + 3 + (low & 0x7f) + (high << 7) === request.length;
}

/** Requires write access to all keys of the lease: attaching a key could otherwise stop its owner from renewing it. */
function mayPut({ read, write }: Rights, { key, prevKv, lease }: PutRequest, view: View): boolean {
  return write.has(key) && (!prevKv || read.has(key)) && write.hasKeysOf(lease, view);
}

function mayDelete(
  { read, write }: Rights,
  { key, rangeEnd, prevKv }: DeleteRangeRequest,
): boolean {
  return write.has(key, rangeEnd) && (!prevKv || read.has(key, rangeEnd));
}

function mayTransact(
  rights: Rights,
  { compare, success, failure }: TxnRequest,
  view: View,
): boolean {
  const mayDo = (op: RequestOp): boolean => mayOperate(rights, op, view);
  const mayCompare = compare.every(({ key, rangeEnd }) => rights.read.has(key, rangeEnd));
  return mayCompare && success.every(mayDo) && failure.every(mayDo);
}

function mayOperate(rights: Rights, op: RequestOp, view: View): boolean {
  if (op === null) return true;
  switch (op.kind) {
    case 'range':
      return rights.read.has(op.range.key, op.range.rangeEnd);
    case 'put':
      return mayPut(rights, op.put, view);
    case 'deleteRange':
      return mayDelete(rights, op.deleteRange);
    case 'txn':
      return mayTransact(rights, op.txn, view);
  }
}
