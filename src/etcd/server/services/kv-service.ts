// The KV service. Writes become log commands with the client's own bytes; reads wait until this
// member has applied all that was committed when they came, unless they are serializable.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { ReadSink } from '../../../core/engine/driver/driver-types.ts';
import { EtcdError, etcdErrors } from '../../api/errors.ts';
import type { CompactionRequest, RangeRequest, TxnRequest } from '../../api/kv.ts';
import {
  decodeCompactionRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
} from '../../api/kv-codec.ts';
import type { Encode } from '../../api/proto-writer.ts';
import type { DeleteRangeResult, RangeResult } from '../../api/results.ts';
import {
  encodeDeleteRangeResult,
  encodePutResult,
  encodeRangeResult,
  encodeTxnResult,
} from '../../api/results-codec.ts';
import { decodeAppendRequest, encodeAppendResponse } from '../../api/store-codec.ts';
import { decodeTxnRequest } from '../../api/txn-codec.ts';
import type { StreamCall, UnaryCall } from '../../grpc/calls.ts';
import { Status, type StatusCode } from '../../grpc/status.ts';
import type { AppendResult } from '../../kv/commands/append.ts';
import { CommandTag } from '../../kv/commands/command.ts';
import {
  checkDelete,
  checkPut,
  checkRange,
  checkTxn,
  isReadOnlyTxn,
  txnMessagesMax,
} from '../../kv/commands/validate.ts';
import { ANSWER_BYTES_MAX } from '../../kv/mvcc/response-budget.ts';
import { isRefusal } from '../../kv/mvcc/store.ts';
import type { Member } from '../member/member.ts';
import { PagedList } from '../member/paged-list.ts';
import { bytesOf, encodeNothing, failWith, isLongList, refuse } from '../member/replies.ts';
import type { Step } from '../scheduling/request-scheduler.ts';
import type { PendingWrite } from '../scheduling/write-admission.ts';
import { answerInSteps } from './answer-steps.ts';
import { failIfNoLeader, failIfUnauthorized, readLinearizable } from './linearizable-reads.ts';
import { checkRangeStream, RangeStream } from './range-stream.ts';
import { proposeWrite, type WriteSink } from './session-writes.ts';

/** Field numbers of the lists in RangeResponse and DeleteRangeResponse. */
const RANGE_KVS = 2;
const DELETE_PREV_KVS = 3;
/** The overhead charged to the quota for each put, in addition to its key and value, as in etcd. */
const PUT_COST_BYTES = 256;

export class KvService {
  readonly #member: Member;

  constructor(member: Member) {
    this.#member = member;
  }

  range(call: UnaryCall, message: Uint8Array): void {
    const request = decodeRangeRequest(message);
    const error = checkRange(request);
    if (error !== null) return refuse(call, error);
    const isLocal = request.serializable && !this.#isAhead(request);
    if (isLocal) return answerRange(this.#member, call, request);
    if (failIfNoLeader(this.#member, call)) return;
    this.#member.driver.read(new RangeRead(this.#member, call, request));
  }

  rangeStream(call: StreamCall, message: Uint8Array): void {
    const request = decodeRangeRequest(message);
    const error = checkRangeStream(request);
    if (error !== null) return refuse(call, error);
    const stream = new RangeStream(this.#member, call, request);
    if (request.serializable && !this.#isAhead(request)) return stream.readNextChunk();
    if (!failIfNoLeader(this.#member, call))
      readLinearizable(this.#member, call, () => stream.readNextChunk());
  }

  put(call: UnaryCall, message: Uint8Array): void {
    const request = decodePutRequest(message);
    const error = checkPut(request);
    if (error !== null) return refuse(call, error);
    if (this.#lacksSpace(call, PUT_COST_BYTES + request.key.length + request.value.length)) return;
    this.#propose(call, CommandTag.PUT, message, encodePutResult);
  }

  append(call: UnaryCall, message: Uint8Array): void {
    const { key, value } = decodeAppendRequest(message);
    if (key.length === 0) return refuse(call, etcdErrors.emptyKey);
    if (this.#lacksSpace(call, PUT_COST_BYTES + key.length + value.length)) return;
    this.#propose<AppendResult>(call, CommandTag.APPEND, message, (result, writer) => {
      encodeAppendResponse({ ...result, header: null }, writer);
    });
  }

  deleteRange(call: UnaryCall, message: Uint8Array): void {
    const error = checkDelete(decodeDeleteRangeRequest(message));
    if (error !== null) return refuse(call, error);
    if (this.#isRefused(call, message)) return;
    const command = this.#member.callers.command(call, CommandTag.DELETE_RANGE, message);
    this.#member.admission.submit(
      new Deletion(this.#member, call, command, encodeDeleteRangeResult),
    );
  }

  txn(call: UnaryCall, message: Uint8Array): void {
    const { maxTxnOps } = this.#member.config;
    const request = decodeTxnRequest(message, txnMessagesMax(maxTxnOps));
    const error = checkTxn(request, maxTxnOps);
    if (error !== null) return refuse(call, error);
    if (isReadOnlyTxn(request)) return this.#readTxn(call, request);
    if (this.#lacksSpace(call, txnCost(request))) return;
    this.#propose(call, CommandTag.TXN, message, encodeTxnResult);
  }

  compact(call: UnaryCall, message: Uint8Array): void {
    const request = decodeCompactionRequest(message);
    if (this.#isRefused(call, message)) return;
    const command = this.#member.callers.command(call, CommandTag.COMPACT, message);
    this.#member.admission.submit(new Compaction(this.#member, call, command, request));
  }

  #readTxn(call: UnaryCall, request: TxnRequest): void {
    const ops = [...request.success, ...request.failure];
    const isLocal = ops.every(
      op => op?.kind === 'range' && op.range.serializable && !this.#isAhead(op.range),
    );
    const answer = () => answerTxn(this.#member, call, request);
    if (isLocal) return answer();
    if (!failIfNoLeader(this.#member, call)) readLinearizable(this.#member, call, answer);
  }

  /**
   * Whether the request names a revision that this member has not applied yet. The STM of etcd's clients sends such
   * reads after talking to another member. Here they wait briefly, whereas etcd fails them.
   */
  #isAhead({ revision }: RangeRequest): boolean {
    return revision > this.#member.kv.store.readRevision;
  }

  #propose<T extends Answer>(
    call: UnaryCall,
    tag: CommandTag,
    message: Uint8Array,
    encode: Encode<T>,
  ): void {
    if (this.#isRefused(call, message)) return;
    const command = this.#member.callers.command(call, tag, message);
    this.#member.admission.submit(new Write(this.#member, call, command, encode));
  }

  #isRefused(call: UnaryCall, message: Uint8Array): boolean {
    const { config } = this.#member;
    if (message.length > config.maxRequestBytes) {
      refuse(call, etcdErrors.requestTooLarge);
      return true;
    }
    return failIfNoLeader(this.#member, call);
  }

  #lacksSpace(call: UnaryCall, cost: number): boolean {
    if (this.#member.alarms.admits(cost)) return false;
    refuse(call, etcdErrors.noSpace);
    return true;
  }
}

interface Answer {
  readonly revision: number;
}

const INTERNAL = { code: Status.INTERNAL, message: 'internal error' };

/** A client's write: waits for admission, proposes its command, and responds once the command is applied. */
class Write<T extends Answer> implements WriteSink, PendingWrite {
  protected readonly member: Member;
  readonly call: UnaryCall;
  position: PendingWrite['position'] = null;
  protected readonly command: Uint8Array;
  readonly #encode: Encode<T>;

  constructor(member: Member, call: UnaryCall, command: Uint8Array, encode: Encode<T>) {
    this.member = member;
    this.call = call;
    this.command = command;
    this.#encode = encode;
  }

  get bytes(): number {
    return this.command.length;
  }

  propose(): void {
    try {
      proposeWrite(this.member, this.call, this.command, this);
    } catch (error) {
      this.member.admission.done(this);
      const isKnown = error instanceof EtcdError;
      // Do not rethrow: this may run in a later turn, where nothing would catch the error.
      if (!isKnown) this.member.logger.error('a write failed', { error: String(error) });
      const { code, message } = isKnown ? error : INTERNAL;
      this.call.fail(code as StatusCode, message);
    }
  }

  refuse(): void {
    this.member.measures.failedProposals += 1;
    refuse(this.call, etcdErrors.tooManyRequests);
  }

  applied(result: unknown): void {
    this.member.admission.done(this);
    this.answer(result);
  }

  repeated(): void {
    this.member.admission.done(this);
  }

  failed(error: KontikiError): void {
    if (error.code === 'OVERLOADED') return this.member.admission.requeue(this);
    this.member.measures.failedProposals += 1;
    this.member.admission.done(this);
    failWith(this.call, error);
  }

  protected answer(result: unknown): void {
    const answer = result as T;
    if (isRefusal(answer)) refuse(this.call, answer);
    else this.member.replies.send(this.call, answer.revision, this.#encode, answer);
  }
}

class Deletion extends Write<DeleteRangeResult> {
  protected override answer(result: unknown): void {
    const answer = result as DeleteRangeResult;
    if (isRefusal(answer)) return super.answer(result);
    const { revision, encodedPrevKvs: items } = answer;
    const bytes = bytesOf(items);
    if (!isLongList(items, bytes)) return super.answer(result);
    const rest = { ...answer, encodedPrevKvs: [] };
    const list = { field: DELETE_PREV_KVS, items, bytes };
    const { replies, work } = this.member;
    const first = replies.listSteps(this.call, revision, list, encodeDeleteRangeResult, rest);
    work.runJob(this.call.connection, first);
  }
}

/** A physical compaction is answered once the space is free for new data. */
class Compaction extends Write<Answer> {
  readonly #request: CompactionRequest;

  constructor(member: Member, call: UnaryCall, command: Uint8Array, request: CompactionRequest) {
    super(member, call, command, encodeNothing);
    this.#request = request;
  }

  override propose(): void {
    this.member.driver.propose(this.command, this);
  }

  protected override answer(result: unknown): void {
    const refused = isRefusal(result as object);
    if (!refused) this.member.callers.audit(this.call, 'compact', { to: this.#request.revision });
    if (refused || !this.#request.physical) super.answer(result);
    else this.member.sweeper.whenSwept(() => super.answer(result));
  }
}

/** A pending linearizable read. It is a class so that the hot read path allocates no closures. */
class RangeRead implements ReadSink {
  readonly #member: Member;
  readonly #call: UnaryCall;
  readonly #request: RangeRequest;

  constructor(member: Member, call: UnaryCall, request: RangeRequest) {
    this.#member = member;
    this.#call = call;
    this.#request = request;
  }

  ready(): void {
    if (!failIfUnauthorized(this.#member, this.#call))
      answerRange(this.#member, this.#call, this.#request);
  }

  failed(error: KontikiError): void {
    failWith(this.#call, error);
  }
}

function answerTxn(member: Member, call: UnaryCall, request: TxnRequest): void {
  const { kv, replies } = member;
  answerInSteps(member, {
    call,
    bytesMax: ANSWER_BYTES_MAX,
    begin: responseBudget => kv.startReadTxn(request, responseBudget),
    answer(result) {
      if (isRefusal(result)) refuse(call, result);
      else replies.send(call, result.revision, encodeTxnResult, result);
      return null;
    },
  });
}

/** Answers a single-key read at once. Reads a range in steps at one revision, while writes continue. */
function answerRange(member: Member, call: UnaryCall, request: RangeRequest): void {
  const { kv, work } = member;
  const { connection } = call;
  const isOne = request.rangeEnd.length === 0;
  if (isOne && !connection.isHeldUp && work.hasTimeFor(connection)) {
    const result = kv.range(request);
    if (isRefusal(result)) return refuse(call, result);
    return member.replies.send(call, result.revision, encodeRangeResult, result);
  }
  const list = new PagedList(RANGE_KVS);
  answerInSteps(member, {
    call,
    begin(responseBudget) {
      const job = kv.startRange(request, responseBudget);
      return 'text' in job ? job : job.streamTo(list);
    },
    answer(result, bytes) {
      if (list.isEmpty) return sendRange(member, call, result, bytes);
      member.replies.sendPaged(call, result.revision, list, encodeRangeResult, result);
      return null;
    },
  });
}

function sendRange(
  { replies }: Member,
  call: UnaryCall,
  result: RangeResult,
  bytes: number,
): Step | null {
  const { revision, encodedKvs: items } = result;
  if (!isLongList(items, bytes)) {
    replies.send(call, revision, encodeRangeResult, result);
    return null;
  }
  const list = { field: RANGE_KVS, items, bytes: bytesOf(items) };
  return replies.listSteps(call, revision, list, encodeRangeResult, { ...result, encodedKvs: [] });
}

/** Bytes that the transaction may add, whichever branch it takes. */
function txnCost(request: TxnRequest): number {
  let cost = 0;
  for (const op of [...request.success, ...request.failure]) {
    if (op?.kind === 'put') cost += PUT_COST_BYTES + op.put.key.length + op.put.value.length;
    if (op?.kind === 'txn') cost += txnCost(op.txn);
  }
  return cost;
}
