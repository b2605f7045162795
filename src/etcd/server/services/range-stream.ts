// RangeStream: sends a range in chunks, all at one revision. Only one chunk is in memory at a time, and the next is
// read once the client has taken the last, so a slow reader affects only itself.

import { Code, type ErrorStatus } from '../../api/errors.ts';
import { type RangeRequest, SortOrder, SortTarget } from '../../api/kv.ts';
import { emptyRangeRequest } from '../../api/kv-codec.ts';
import { type Encode, toBytes } from '../../api/proto-writer.ts';
import type { RangeResult } from '../../api/results.ts';
import { encodeRangeResult } from '../../api/results-codec.ts';
import { readKey } from '../../api/stored-key-value.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import { successor } from '../../kv/bytes.ts';
import { checkRange } from '../../kv/commands/validate.ts';
import type { Member } from '../member/member.ts';
import { answerInSteps } from './answer-steps.ts';

/** The number of keys in the first chunk. It then doubles or halves to bring chunks close to CHUNK_BYTES. */
const FIRST_KEYS = 10;
const CHUNK_BYTES = 256 * 1024;
/** The field number of the range response in RangeStreamResponse. */
const RANGE_RESPONSE = 1;

const encodeChunk: Encode<Uint8Array> = (response, w) => w.embedded(RANGE_RESPONSE, response);

/** Validates the request. The errors are etcd's, on which its clients fall back to a plain Range. */
export function checkRangeStream(request: RangeRequest): ErrorStatus | null {
  const error = checkRange(request);
  if (error !== null) return error;
  const { sortOrder, sortTarget } = request;
  const isByKey = sortOrder === SortOrder.ASCEND && sortTarget === SortTarget.KEY;
  if (sortOrder !== SortOrder.NONE && !isByKey) return unsupported('custom sort orders');
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const filters = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  return filters.some(bound => bound !== 0) ? unsupported('revision filters') : null;
}

const unsupported = (what: string): ErrorStatus => ({
  code: Code.UNIMPLEMENTED,
  text: `RangeStream does not support ${what}`,
});

export class RangeStream {
  readonly #member: Member;
  readonly #call: StreamCall;
  /** The request for the keys not yet sent. */
  #rest: RangeRequest;
  readonly #limit: number;
  #chunkKeys = FIRST_KEYS;
  #sent = 0;
  /** The newest revision when the first chunk was read. */
  #revision = 0;
  #isBlocked = false;

  constructor(member: Member, call: StreamCall, request: RangeRequest) {
    this.#member = member;
    this.#call = call;
    this.#rest = { ...request, sortTarget: SortTarget.KEY };
    this.#limit = request.limit > 0 ? request.limit : Infinity;
    call.onDrain = () => {
      if (this.#isBlocked) this.readNextChunk();
    };
  }

  readNextChunk(): void {
    this.#isBlocked = false;
    const { kv } = this.#member;
    const limit = Math.min(this.#chunkKeys, this.#limit - this.#sent);
    const request = { ...this.#rest, limit };
    answerInSteps(this.#member, {
      call: this.#call,
      isContinuation: this.#revision !== 0,
      begin: responseBudget =>
        request.countOnly
          ? kv.startRange(request, responseBudget)
          : kv.startPage(request, responseBudget),
      answer: (result, bytes) => this.#answer(result, bytes),
    });
  }

  #answer(result: RangeResult, bytes: number): null {
    if (this.#revision === 0) this.#pin(result.revision);
    if (this.#rest.countOnly) return this.#end(result);
    const { encodedKvs, more } = result;
    this.#sent += encodedKvs.length;
    if (!more) return this.#end({ ...result, count: this.#sent });
    this.#rest = { ...this.#rest, key: successor(readKey(encodedKvs.at(-1)!)) };
    if (this.#sent >= this.#limit) return this.#countRest(result);
    if (bytes < CHUNK_BYTES / 2) this.#chunkKeys *= 2;
    else if (bytes > CHUNK_BYTES * 2) this.#chunkKeys = Math.ceil(this.#chunkKeys / 2);
    const chunk = toBytes(encodeRangeResult, { ...result, more: false, count: 0 });
    this.#isBlocked = !this.#call.send(toBytes(encodeChunk, chunk));
    if (!this.#isBlocked) this.readNextChunk();
    return null;
  }

  #pin(revision: number): void {
    this.#revision = revision;
    if (this.#rest.revision <= 0) this.#rest = { ...this.#rest, revision };
  }

  /** Counts the keys beyond the limit, because the last chunk reports the total. */
  #countRest(last: RangeResult): null {
    const { key, rangeEnd, revision } = this.#rest;
    const request = { ...emptyRangeRequest(), key, rangeEnd, revision, countOnly: true };
    const { kv } = this.#member;
    answerInSteps(this.#member, {
      call: this.#call,
      isContinuation: true,
      begin: responseBudget => kv.startRange(request, responseBudget),
      answer: ({ count }) => this.#end({ ...last, count: this.#sent + count }),
    });
    return null;
  }

  #end(result: RangeResult): null {
    const response = this.#member.replies.message(this.#revision, encodeRangeResult, result);
    this.#call.send(toBytes(encodeChunk, response));
    this.#call.end();
    return null;
  }
}
