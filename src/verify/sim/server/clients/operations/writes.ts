// Puts, deletions, transactions, appends and compactions. An acknowledged write must be a command that was applied during
// its call, in its caller's name and with the model's response.

import { utf8Of } from '../../../../../core/base/utf8.ts';
import type { HeaderOnlyResponse } from '../../../../../etcd/api/common.ts';
import {
  type Compare,
  CompareTarget,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RequestOp,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from '../../../../../etcd/api/kv.ts';
import { emptyRangeRequest } from '../../../../../etcd/api/kv-codec.ts';
import { toBytes } from '../../../../../etcd/api/proto-writer.ts';
import { SESSION_METADATA } from '../../../../../etcd/api/store.ts';
import { type Call, calls } from '../../../../../etcd/client/rpc/calls.ts';
import { compareBytes, EMPTY } from '../../../../../etcd/kv/bytes.ts';
import { CommandTag, encodeCommand } from '../../../../../etcd/kv/commands/command.ts';
import { kvModel } from '../../../../check/kv-model.ts';
import { CallOracle } from '../call-oracle.ts';
import { type Caller, isDefinite } from '../caller.ts';
import type { Step } from '../model/cluster-model.ts';
import { find, type KeyRange, requestOf, responseOf } from '../model/messages.ts';
import {
  ANY_USER,
  allOf,
  onKeys,
  type Requirement,
  ROOT_ONLY,
  requirementOf,
} from '../model/permissions.ts';
import type { State } from '../model/state.ts';
import {
  drawKey,
  drawOwner,
  drawPut,
  drawRange,
  drawRevision,
  drawValue,
  KEYS_PER_USER,
  keyAt,
} from './keys.ts';

interface Write<Q, A> {
  readonly method: Call<Q, A>;
  readonly tag: CommandTag;
  readonly request: Q;
  readonly requirement: Requirement;
  /** Whether no other operation sends the same request. */
  readonly isUnique?: boolean;
  isRight?(step: Step, response: A): boolean;
}

const MISSING_LEASE = -1n;
const STORE = kvModel();

export function isResponseAt(
  { kv }: State,
  op: RequestOp,
  seen: ResponseOp,
  revision: number,
): boolean {
  const response = responseOf(op, seen);
  return (
    response !== null && STORE.step(kv, requestOf(op, kv), { revision, response }) !== undefined
  );
}

export async function write<Q, A extends HeaderOnlyResponse>(
  caller: Caller,
  what: Write<Q, A>,
): Promise<void> {
  if (what.isUnique && caller.random.chance(0.12)) return writeInSession(caller, what);
  const { response, error, oracle } = await caller.ask(what.method, what.request, what.requirement);
  if (response !== null) checkAcknowledged(caller, oracle, what, response);
  if (!what.isUnique) return;
  const isRefused = error !== null && isDefinite(error);
  caller.context.finalChecks.push(() => {
    const count = applications(oracle, what).length;
    if (isRefused) oracle.check('A-25', count === 0, `applied after "${error.message}"`);
    else oracle.check('once', count <= 1, `applied ${count} times`);
  });
}

/** Sends the same write three times, to any members. */
async function writeInSession<Q, A extends HeaderOnlyResponse>(
  caller: Caller,
  what: Write<Q, A>,
): Promise<void> {
  const opened = await caller.ask(calls.openSession, {}, ANY_USER, { isLocal: true });
  if (opened.response === null) return;
  const metadata = { [SESSION_METADATA]: `${opened.response.session}/1` };
  const oracle = new CallOracle(caller, what.method.path, false);
  for (let attempt = 0; attempt < 3; attempt++) {
    // A cached response was authorized when its write was applied.
    const { response } = await caller.askOnce(what.method, what.request, ANY_USER, {
      metadata,
      isLocal: true,
      mayBeDenied: true,
    });
    if (response !== null && caller.model === oracle.model)
      checkAcknowledged(caller, oracle, what, response);
    await caller.context.sleep(caller.random.logUniform(1, 4000));
    caller.failOver();
  }
  oracle.check('A-23', applications(oracle, what).length <= 1, 'applied twice in a session');
}

function applications<Q, A>(oracle: CallOracle, { tag, method, request }: Write<Q, A>): Step[] {
  const sent = encodeCommand(tag, toBytes(method.encode, request));
  const isSent = ({ command }: Step): boolean =>
    command.length === sent.length && compareBytes(command, sent) === 0;
  return (
    oracle.steps?.filter((step, i) => i > 0 && step.outcome === 'applied' && isSent(step)) ?? []
  );
}

function checkAcknowledged<Q, A extends HeaderOnlyResponse>(
  { token }: Caller,
  oracle: CallOracle,
  what: Write<Q, A>,
  response: A,
): void {
  if (oracle.steps === null) return;
  const { revision } = response.header!;
  const steps = applications(oracle, what).filter(step => step.state.kv.revision === revision);
  oracle.check(
    'A-24',
    steps.length > 0,
    `acknowledged at revision ${revision}, but not applied there during the call`,
  );
  oracle.check(
    'access',
    steps.some(step => !step.before.accounts.isOn || step.user === token?.user),
    "applied in another user's name",
  );
  oracle.check(
    'answer',
    steps.some(step => what.isRight?.(step, response) ?? true),
    `the response at revision ${revision} is wrong`,
  );
}

function kvWrite<A>(
  op: RequestOp,
  seen: (response: A) => ResponseOp,
): Pick<Write<unknown, A>, 'requirement' | 'isRight'> {
  return {
    requirement: requirementOf(op),
    isRight: ({ before, state }, response) =>
      isResponseAt(before, op, seen(response), state.kv.revision),
  };
}

export function put(caller: Caller, request: PutRequest = drawPut(caller)): Promise<void> {
  const checks = kvWrite<PutResponse>({ kind: 'put', put: request }, put => ({ kind: 'put', put }));
  return write(caller, {
    method: calls.put,
    tag: CommandTag.PUT,
    request,
    isUnique: true,
    ...checks,
  });
}

export function deleteRange(
  caller: Caller,
  range: Required<KeyRange> = drawRange(caller),
): Promise<void> {
  const request = { ...range, prevKv: caller.random.chance(0.5) };
  const kind = 'deleteRange';
  const checks = kvWrite<DeleteRangeResponse>({ kind, deleteRange: request }, deleteRange => ({
    kind,
    deleteRange,
  }));
  return write(caller, { method: calls.delete, tag: CommandTag.DELETE_RANGE, request, ...checks });
}

function transact(caller: Caller, request: TxnRequest): Promise<void> {
  const checks = kvWrite<TxnResponse>({ kind: 'txn', txn: request }, txn => ({ kind: 'txn', txn }));
  return write(caller, {
    method: calls.txn,
    tag: CommandTag.TXN,
    request,
    isUnique: true,
    ...checks,
  });
}

export function drawCompare(caller: Caller, owner: string): Compare {
  const { random } = caller;
  const operand = random.pick<Pick<Compare, 'target' | 'targetUnion'>>([
    { target: CompareTarget.VERSION, targetUnion: { kind: 'version', version: random.below(3) } },
    {
      target: CompareTarget.MOD,
      targetUnion: { kind: 'modRevision', modRevision: drawRevision(caller) },
    },
    { target: CompareTarget.CREATE, targetUnion: { kind: 'createRevision', createRevision: 0 } },
    { target: CompareTarget.VALUE, targetUnion: { kind: 'value', value: drawValue(caller) } },
    { target: CompareTarget.LEASE, targetUnion: { kind: 'lease', lease: 0n } },
  ]);
  return { ...drawRange(caller, owner), result: random.below(4), ...operand };
}

export function smallTxn(caller: Caller): Promise<void> {
  const { random } = caller;
  const owner = drawOwner(caller);
  const key = (): Uint8Array => drawKey(caller, random.chance(0.9) ? owner : drawOwner(caller));
  const change = (): RequestOp => ({
    kind: 'put',
    put: { ...drawPut(caller, key()), ignoreLease: random.chance(0.1) },
  });
  const read = (): RequestOp => ({
    kind: 'range',
    range: { ...emptyRangeRequest(), ...drawRange(caller, owner), limit: 5 },
  });
  const remove = (): RequestOp => ({
    kind: 'deleteRange',
    deleteRange: { key: key(), rangeEnd: EMPTY, prevKv: random.chance(0.5) },
  });
  const any = (): RequestOp => random.pick([change, read, remove])();
  const txn = (first: RequestOp): TxnRequest => ({
    compare: [drawCompare(caller, owner)],
    success: [first, any()],
    failure: [any()],
  });
  // A nested transaction comes first, because the model would let its comparison see the earlier operations.
  return transact(caller, txn(random.chance(0.2) ? { kind: 'txn', txn: txn(change()) } : change()));
}

/** Puts 10 to 100 keys. The last put of some fails, and then none may take effect. */
export async function largeTxn(caller: Caller): Promise<void> {
  const { random } = caller;
  const owner = drawOwner(caller);
  const count = Math.floor(random.logUniform(10, 100));
  const from = random.pick([0, KEYS_PER_USER - count, random.below(KEYS_PER_USER - count)]);
  const isHeavy = random.chance(0.04);
  const value = utf8Of(`${caller.number};`.padEnd(isHeavy ? 70_000 / count : 0, '.'));
  const common = { ...drawPut(caller), value };
  const puts = Array.from({ length: count }, (_, i) => ({
    ...common,
    key: keyAt(owner, from + i),
  }));
  if (random.chance(0.15)) puts.at(-1)!.lease = MISSING_LEASE;
  await transact(caller, {
    compare: [],
    success: puts.map(put => ({ kind: 'put', put })),
    failure: [],
  });
  if (!isHeavy) return;
  await caller.context.sleep(3000);
  await deleteRange(caller, { key: keyAt(owner, from), rangeEnd: keyAt(owner, from + count) });
}

export function append(caller: Caller): Promise<void> {
  const request = { key: drawKey(caller), value: drawValue(caller) };
  return write(caller, {
    method: calls.append,
    tag: CommandTag.APPEND,
    request,
    requirement: allOf([onKeys('read', request), onKeys('write', request)]),
    isUnique: true,
    isRight: ({ state }, { length }) => find(state.kv, request.key)?.value.length === length,
  });
}

export function compact(caller: Caller): Promise<void> {
  const request = { revision: drawRevision(caller), physical: caller.random.chance(0.5) };
  return write(caller, {
    method: calls.compact,
    tag: CommandTag.COMPACT,
    request,
    requirement: ROOT_ONLY,
  });
}
