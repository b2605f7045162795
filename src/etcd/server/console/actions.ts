// The console's actions. Each is a gRPC call in the name of the HTTP client, so it passes the same permission checks,
// quota and audit log as any other call.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Actions, ApiErrorCode } from '../../../shared/console/api.ts';
import { ApiError } from '../../../shared/console/source.ts';
import { decodeAuthenticateResponse, encodeAuthenticateRequest } from '../../api/auth-codec.ts';
import { Code, etcdErrors } from '../../api/errors.ts';
import { type Compare, CompareResult, CompareTarget, type RequestOp } from '../../api/kv.ts';
import { emptyPutRequest } from '../../api/kv-codec.ts';
import { type Method, methods } from '../../api/methods.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { decodeTxnResponse, encodeTxnRequest } from '../../api/txn-codec.ts';
import type { HttpClient } from '../../grpc/server/http-call.ts';
import type { GrpcServer } from '../../grpc/server/server.ts';
import { CallError } from '../../grpc/status.ts';
import { EMPTY } from '../../kv/bytes.ts';
import { connectAs } from '../gateway/in-memory-channel.ts';
import type { Member } from '../member/member.ts';
import { remove } from '../services/log-requests.ts';
import { confirmWithQuorum } from './store-reader.ts';

const QUORUM_WAIT_MS = 3000;
const LEADER_CHECK_MS = 300;
/** Longer than the request timeout, for which a sign-in may wait for a leader that has just died. */
const CALL_DEADLINE_MS = 20_000;

export interface ActionScope {
  readonly member: Member;
  readonly grpc: GrpcServer;
  readonly client: HttpClient;
  readonly token: string | undefined;
}

/** Signs a user in, and returns a token. It works without a quorum, with this member's last known passwords. */
export async function signIn(
  scope: ActionScope,
  { name, password }: Actions['sign-in']['args'],
): Promise<{ token: string }> {
  await leaderSettled(scope.member);
  const request = toBytes(encodeAuthenticateRequest, { name, password });
  const anonymous = { ...scope, token: undefined };
  const answer = await call(anonymous, methods.auth.authenticate, request, 'UNAVAILABLE');
  return { token: decodeAuthenticateResponse(answer).token };
}

/** Authenticate would wait for the whole request timeout if the quorum is lost and the member has not noticed yet. */
async function leaderSettled(member: Member): Promise<void> {
  const endsAt = performance.now() + QUORUM_WAIT_MS;
  while (member.driver.leader !== 0 && performance.now() < endsAt) {
    if (await confirmWithQuorum(member, LEADER_CHECK_MS)) return;
    // A read may also fail at once.
    await sleep(LEADER_CHECK_MS / 10, undefined, { ref: false });
  }
}

export function putKey(scope: ActionScope, args: Actions['put']['args']): Promise<object> {
  const key = Buffer.from(args.key, 'base64');
  const value = Buffer.from(args.value, 'base64');
  const put = { ...emptyPutRequest(), key, value, ignoreLease: args.tag !== null };
  return changeIfUnchanged(scope, hasTag(key, args.tag), { kind: 'put', put });
}

export function deleteKey(scope: ActionScope, args: Actions['delete']['args']): Promise<object> {
  const key = Buffer.from(args.key, 'base64');
  return changeIfUnchanged(scope, hasTag(key, args.tag), remove(key));
}

/** A tag is the key's mod revision, which is 0 for a key that does not exist. */
function hasTag(key: Uint8Array, tag: string | null): Compare {
  if (key.length === 0) throw new ApiError('BAD_REQUEST', 'A key must not be empty.');
  if (tag !== null && !/^[1-9]\d{0,14}$/.test(tag))
    throw new ApiError('BAD_REQUEST', 'tag must be the tag of a version that was read.');
  const targetUnion = { kind: 'modRevision', modRevision: Number(tag) } as const;
  const result = CompareResult.EQUAL;
  return { key, rangeEnd: EMPTY, target: CompareTarget.MOD, result, targetUnion };
}

async function changeIfUnchanged(
  scope: ActionScope,
  compare: Compare,
  change: RequestOp,
): Promise<object> {
  // A write that is proposed without a quorum would end with an unknown outcome.
  if (!(await confirmWithQuorum(scope.member, QUORUM_WAIT_MS)))
    throw new ApiError('UNAVAILABLE', 'This member reaches no quorum. Nothing was changed.');
  const request = toBytes(encodeTxnRequest, { compare: [compare], success: [change], failure: [] });
  const answer = await call(scope, methods.kv.txn, request, 'OUTCOME_UNKNOWN');
  if (decodeTxnResponse(answer).succeeded) return {};
  throw new ApiError('CONFLICT', 'The key has changed since it was read. Nothing was changed.');
}

/** @param ifLost The code for a call that has timed out or was interrupted. */
async function call(
  { member, grpc, client, token }: ActionScope,
  { path }: Method,
  request: Uint8Array,
  ifLost: ApiErrorCode,
): Promise<Uint8Array> {
  if (member.stopping) throw new ApiError('UNAVAILABLE', 'This member is stopping.');
  const { channel } = connectAs(grpc, client);
  const metadata = token === undefined ? {} : { authorization: token };
  try {
    return await channel.request(path, request, { metadata, deadlineMs: CALL_DEADLINE_MS });
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    const code = CODE_BY_TEXT.get(error.message) ?? CODE_BY_STATUS.get(error.code) ?? ifLost;
    throw new ApiError(code, error.message);
  } finally {
    channel.close();
  }
}

/** etcd's error texts are part of its API, and are the only way to tell these errors from others of their status. */
const CODE_BY_TEXT = new Map<string, ApiErrorCode>([
  [etcdErrors.authFailed.text, 'SIGN_IN_REQUIRED'],
  [etcdErrors.userEmpty.text, 'SIGN_IN_REQUIRED'],
  [etcdErrors.authOldRevision.text, 'SIGN_IN_REQUIRED'],
  [etcdErrors.requestTooLarge.text, 'TOO_LARGE'],
  [etcdErrors.noSpace.text, 'UNAVAILABLE'],
  [etcdErrors.noLeader.text, 'UNAVAILABLE'],
]);

const CODE_BY_STATUS = new Map<number, ApiErrorCode>([
  [Code.UNAUTHENTICATED, 'SIGN_IN_REQUIRED'],
  [Code.PERMISSION_DENIED, 'FORBIDDEN'],
  [Code.INVALID_ARGUMENT, 'BAD_REQUEST'],
  [Code.FAILED_PRECONDITION, 'BAD_REQUEST'],
  [Code.RESOURCE_EXHAUSTED, 'BUSY'],
  [Code.DATA_LOSS, 'UNAVAILABLE'],
]);
