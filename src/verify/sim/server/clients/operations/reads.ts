// Ranges: single, sorted, historical, repeated, paged, streamed, and in transactions that only read.

import { etcdErrors } from '../../../../../etcd/api/errors.ts';
import {
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  SortOrder,
  SortTarget,
} from '../../../../../etcd/api/kv.ts';
import {
  decodeRangeStreamResponse,
  emptyRangeRequest,
  encodeRangeRequest,
} from '../../../../../etcd/api/kv-codec.ts';
import { methods } from '../../../../../etcd/api/methods.ts';
import { toBytes } from '../../../../../etcd/api/proto-writer.ts';
import { calls } from '../../../../../etcd/client/rpc/calls.ts';
import { successor } from '../../../../../etcd/kv/bytes.ts';
import type { CallOracle } from '../call-oracle.ts';
import type { Caller } from '../caller.ts';
import { onKeys, requirementOf } from '../model/permissions.ts';
import type { State } from '../model/state.ts';
import { ALL_USERS, drawOwner, drawRange, drawRevision, prefixRange } from './keys.ts';
import { drawCompare, isResponseAt, put } from './writes.ts';

const PAGES_MAX = 5;

function drawRequest(caller: Caller): RangeRequest {
  const { random } = caller;
  return {
    ...emptyRangeRequest(),
    ...(random.chance(0.04) ? ALL_USERS : drawRange(caller)),
    serializable: random.chance(0.3),
    limit: random.chance(0.3) ? random.between(1, 30) : 0,
    keysOnly: random.chance(0.1),
    countOnly: random.chance(0.05),
  };
}

async function read(caller: Caller, request: RangeRequest): Promise<RangeResponse | null> {
  const { response, error, oracle } = await caller.ask(
    calls.range,
    request,
    onKeys('read', request),
    { isLocal: request.serializable },
  );
  const { revision } = request;
  if (response !== null) checkRange(oracle, request, response);
  if (error?.message === etcdErrors.compacted.text)
    oracle.checkSomeState(
      'A-33',
      state => revision > 0 && revision < state.compactRevision,
      `revision ${revision} is not compacted`,
    );
  if (error?.message === etcdErrors.futureRevision.text)
    oracle.checkSomeState(
      'A-33',
      state => revision > state.kv.revision,
      `revision ${revision} is not in the future`,
    );
  return response;
}

function checkRange(oracle: CallOracle, range: RangeRequest, response: RangeResponse): void {
  const { revision } = response.header!;
  const at = range.revision || revision;
  oracle.checkPermission(onKeys('read', range), at);
  oracle.checkSomeState(
    'A-33',
    state => at >= state.compactRevision || at === revision,
    `read the compacted revision ${at}`,
  );
  if (range.revision > 0 && at < (oracle.model?.first.state.kv.revision ?? 0)) return;
  checkRead(oracle, revision, state =>
    isResponseAt(
      sorted(state, range),
      { kind: 'range', range },
      { kind: 'range', range: response },
      revision,
    ),
  );
}

function checkRead(oracle: CallOracle, revision: number, isRight: (state: State) => boolean): void {
  const isCurrent = (state: State): boolean => state.kv.revision === revision;
  oracle.checkSomeState(
    'A-22',
    isCurrent,
    `answered at revision ${revision}, which was not current during the call`,
  );
  oracle.checkSomeState(
    'answer',
    state => isCurrent(state) && isRight(state),
    `the response at revision ${revision} is wrong`,
  );
}

/** Puts the model's keys into the descending order that the request asks for. */
function sorted(state: State, { sortOrder, sortTarget }: RangeRequest): State {
  if (sortOrder === SortOrder.NONE) return state;
  const { kv } = state;
  const kvs =
    sortTarget === SortTarget.KEY
      ? kv.kvs.toReversed()
      : kv.kvs.toSorted((a, b) => b.modRevision - a.modRevision);
  return { ...state, kv: { ...kv, kvs } };
}

export async function range(caller: Caller): Promise<void> {
  const { random } = caller;
  const order = {
    sortOrder: SortOrder.DESCEND,
    sortTarget: random.pick([SortTarget.KEY, SortTarget.MOD]),
  };
  await read(caller, {
    ...drawRequest(caller),
    ...random.pick([{}, {}, order, { revision: drawRevision(caller) }]),
  });
}

/** Reads one prefix at one member, before and after a write and then in the past, which uses the range cache. */
export async function repeatedRange(caller: Caller): Promise<void> {
  const request = { ...emptyRangeRequest(), ...prefixRange(`/${drawOwner(caller)}/`) };
  const first = await read(caller, request);
  if (first === null) return;
  await put(caller);
  await read(caller, request);
  await read(caller, { ...request, serializable: true, revision: first.header!.revision });
}

export async function pagedRange(caller: Caller): Promise<void> {
  const { random, context } = caller;
  let request = {
    ...drawRequest(caller),
    ...prefixRange(`/${drawOwner(caller)}/`),
    limit: random.between(3, 40),
  };
  for (let page = 0; page < PAGES_MAX; page++) {
    const response = await read(caller, request);
    if (!response?.more) return;
    request = {
      ...request,
      key: successor(response.kvs.at(-1)!.key),
      revision: request.revision || response.header!.revision,
    };
    await context.sleep(random.logUniform(1, 1000));
    caller.failOver();
  }
}

export async function streamedRange(
  caller: Caller,
  request: RangeRequest = drawRequest(caller),
): Promise<void> {
  const { call, oracle, ended } = caller.stream(
    methods.kv.rangeStream,
    toBytes(encodeRangeRequest, request),
    { isLocal: request.serializable },
  );
  const chunks: RangeResponse[] = [];
  call.onMessage = message => chunks.push(decodeRangeStreamResponse(message).rangeResponse!);
  const error = await ended;
  if (chunks.length > 0) oracle.checkAccess(onKeys('read', request));
  if (error === null)
    checkRange(oracle, request, { ...chunks.at(-1)!, kvs: chunks.flatMap(chunk => chunk.kvs) });
}

export async function readTxn(caller: Caller): Promise<void> {
  const { random } = caller;
  const one = (): RequestOp => ({
    kind: 'range',
    range: { ...drawRequest(caller), serializable: random.chance(0.5) },
  });
  const branch = (): RequestOp[] => Array.from({ length: random.between(0, 2) }, one);
  const txn = {
    compare: [drawCompare(caller, drawOwner(caller))],
    success: branch(),
    failure: branch(),
  };
  // As in etcd, one linearizable range in either branch makes the whole transaction linearizable.
  const isLocal = [...txn.success, ...txn.failure].every(
    op => op?.kind === 'range' && op.range.serializable,
  );
  const op: RequestOp = { kind: 'txn', txn };
  const { response, oracle } = await caller.ask(calls.txn, txn, requirementOf(op), { isLocal });
  if (response === null) return;
  const { revision } = response.header!;
  oracle.checkPermission(requirementOf(op), revision);
  checkRead(oracle, revision, state =>
    isResponseAt(state, op, { kind: 'txn', txn: response }, revision),
  );
}
