// Encodes the responses that sessions cache for deduplicating writes. They are replicated state, so every member must
// encode a result to the same bytes.

import { Code, type ErrorStatus, kontikiErrors } from '../../api/errors.ts';
import { encodeLeaseGrantResponse } from '../../api/lease-codec.ts';
import { EMPTY_BYTES, ProtoReader } from '../../api/proto-reader.ts';
import { ProtoWriter } from '../../api/proto-writer.ts';
import type { OpResult } from '../../api/results.ts';
import {
  encodeDeleteRangeResult,
  encodePutResult,
  encodeTxnResult,
} from '../../api/results-codec.ts';
import { encodeAppendResponse } from '../../api/store-codec.ts';
import { ANSWER_TOO_LARGE } from '../mvcc/response-budget.ts';
import { isRefusal } from '../mvcc/store.ts';
import type { CommandResult } from './command.ts';

/** The maximum number of sessions. Opening another evicts the least recently used. Must be equal on all members. */
export const SESSIONS_MAX = 10_000;
/** The maximum size of a cached response. Each session keeps eight, also in memory. Must be equal on all members. */
export const CACHED_BYTES_MAX = 1024;

const writer = new ProtoWriter();

/** The cached response to a retried write, without its header. */
export class CachedResponse {
  readonly revision: number;
  readonly body: Uint8Array;

  constructor(revision: number, body: Uint8Array) {
    this.revision = revision;
    this.body = body;
  }
}

/** Implements the driver's ReplyCodec structurally, because this layer may not import that type. */
export const responseCacheCodec = {
  /** Called for every write in a session, on every member. */
  encode(result: unknown): Uint8Array {
    writer.reset();
    encodeCached(result as CommandResult, writer);
    return writer.finish();
  },
  decode(bytes: Uint8Array): CachedResponse | ErrorStatus {
    const reader = new ProtoReader(bytes);
    const kept = { revision: 0, body: EMPTY_BYTES as Uint8Array, code: 0, text: '', puts: 0 };
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 1) kept.revision = reader.int();
      else if (field === 2) kept.body = reader.bytes();
      else if (field === 3) kept.code = reader.int();
      else if (field === 4) kept.text = reader.string();
      else if (field === 5) kept.puts = reader.int();
      else reader.skip();
    }
    const { code, text, revision, puts } = kept;
    if (code !== Code.OK) return { code: code as Code, text };
    return new CachedResponse(
      revision,
      puts === 0 ? kept.body : withPuts(kept.body, puts, revision),
    );
  },
};

function encodeCached(result: CommandResult, w: ProtoWriter): void {
  // A member with a larger heap may have built this answer, and then caches the same error.
  if (result === ANSWER_TOO_LARGE) return encodeRefusal(kontikiErrors.answerTooLong, w);
  if (isRefusal(result)) return encodeRefusal(result, w);
  // Store only the count of plain puts, so that a transaction with thousands of them still fits.
  const puts = 'responses' in result && result.responses.every(isPlainPut);
  encodeBody(puts ? { ...result, responses: [] } : result, w);
  if (w.length > CACHED_BYTES_MAX) {
    w.reset();
    return encodeRefusal(kontikiErrors.answerTooLong, w);
  }
  w.close(2, 0);
  w.int(1, result.revision);
  if (puts) w.int(5, result.responses.length);
}

/** Whether this is a put without a previous value. All such responses in one transaction are identical. */
function isPlainPut(response: OpResult): boolean {
  return response.kind === 'put' && response.put.encodedPrevKv === null;
}

function withPuts(body: Uint8Array, count: number, revision: number): Uint8Array {
  const put: OpResult = { kind: 'put', put: { revision, encodedPrevKv: null } };
  const responses = new Array<OpResult>(count).fill(put);
  writer.reset();
  encodeTxnResult({ revision, succeeded: false, responses }, writer);
  writer.raw(body);
  return writer.finish();
}

function encodeRefusal({ code, text }: ErrorStatus, w: ProtoWriter): void {
  w.string(4, text);
  w.int(3, code);
}

function encodeBody(result: Exclude<CommandResult, ErrorStatus>, w: ProtoWriter): void {
  if ('encodedPrevKv' in result) encodePutResult(result, w);
  else if ('encodedPrevKvs' in result) encodeDeleteRangeResult(result, w);
  else if ('responses' in result) encodeTxnResult(result, w);
  else if ('length' in result) encodeAppendResponse({ ...result, header: null }, w);
  else if ('ttl' in result) encodeLeaseGrantResponse({ ...result, header: null, error: '' }, w);
}
