// Sends the services' responses: encodes them directly into the connection's buffer with this member's header, and maps
// errors to etcd's codes and texts.

import { type ErrorCode, KontikiError } from '../../../core/base/errors.ts';
import { type ErrorStatus, EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { ProtoError } from '../../api/proto-error.ts';
import { copyWritten, type Encode, ProtoWriter, toBytes } from '../../api/proto-writer.ts';
import { HeaderEncoder } from '../../api/results-codec.ts';
import type { ServerCall, UnaryCall } from '../../grpc/calls.ts';
import { Status, type StatusCode, StatusError } from '../../grpc/status.ts';
import { wideId } from '../config/identity.ts';
import type { Step } from '../scheduling/request-scheduler.ts';
import type { PagedList } from './paged-list.ts';

/** The limits for one step of encoding a list, in items and in bytes. */
const STEP_ITEMS = 1000;
const STEP_BYTES = 512 * 1024;
/** Responses up to this size are encoded and sent in one step. */
const SHORT_BYTES_MAX = 64 * 1024;
/** The encoding overhead of each item, and of the rest of the message. */
const ITEM_OVERHEAD_BYTES = 16;
const MESSAGE_OVERHEAD_BYTES = 256;

export interface LongList {
  readonly field: number;
  readonly items: readonly Uint8Array[];
  /** The total size of the items. */
  readonly bytes: number;
}

/** Whether a list is better sent by listSteps(). */
export function isLongList(items: readonly Uint8Array[], bytes: number): boolean {
  return items.length > STEP_ITEMS || bytes > SHORT_BYTES_MAX;
}

export function bytesOf(items: readonly Uint8Array[]): number {
  let bytes = 0;
  for (let i = 0; i < items.length; i++) bytes += items[i]!.length;
  return bytes;
}

/** One writer serves all answers: each is copied out before the next begins. */
const writer = new ProtoWriter(64 * 1024);

export interface HeaderIds {
  readonly memberId: number;
  /** Returns the cluster id, or 0 until this member has joined a cluster. */
  readonly cluster: () => number;
  readonly areWide?: () => boolean;
}

interface EncodedHeader {
  readonly encoder: HeaderEncoder;
  readonly revision: number;
  readonly term: number;
  readonly bytes: Uint8Array;
}

export class Replies {
  readonly #ids: HeaderIds;
  readonly #term: () => number;
  #cluster = 0;
  #areWide = false;
  #encoder: HeaderEncoder;
  #lastHeader: EncodedHeader | null = null;

  constructor(ids: HeaderIds, term: () => number) {
    this.#ids = ids;
    this.#term = term;
    this.#encoder = new HeaderEncoder({ clusterId: 0n, memberId: BigInt(ids.memberId) });
  }

  get #headers(): HeaderEncoder {
    const cluster = this.#ids.cluster();
    const areWide = this.#ids.areWide?.() ?? false;
    if (cluster === this.#cluster && areWide === this.#areWide) return this.#encoder;
    this.#cluster = cluster;
    this.#areWide = areWide;
    const shown = areWide ? wideId : BigInt;
    this.#encoder = new HeaderEncoder({
      clusterId: shown(cluster),
      memberId: shown(this.#ids.memberId),
    });
    return this.#encoder;
  }

  /** `encode` writes everything but the header. */
  send<T>(call: UnaryCall, revision: number, encode: Encode<T>, body: T): void {
    writer.reset();
    encode(body, writer);
    this.#headers.encode({ revision, raftTerm: this.#term() }, writer);
    call.respondWith(writer.length, copyWritten, writer);
  }

  /** Sends a response whose list is encoded already, and releases the list. `encode` writes the fields after it. */
  sendPaged<T>(
    call: UnaryCall,
    revision: number,
    list: PagedList,
    encode: Encode<T>,
    body: T,
  ): void {
    const header = this.header(revision);
    call.respondInPieces([header, ...list.pieces(), toBytes(encode, body)], () => list.release());
  }

  /**
   * Sends a response with a long list, encoding it in steps. `encode` writes the fields before the list. Returns the
   * first step.
   */
  listSteps<T>(
    call: UnaryCall,
    revision: number,
    { field, items, bytes }: LongList,
    encode: Encode<T>,
    body: T,
  ): Step {
    const long = new ProtoWriter(capacityFor(items, bytes));
    return fillSteps(
      long,
      items,
      item => long.embedded(field, item),
      () => {
        encode(body, long);
        this.#headers.encode({ revision, raftTerm: this.#term() }, long);
        call.respond(long.view());
        return null;
      },
    );
  }

  /** Like listSteps(), for a stream message whose list consists of encoded fields. `send` receives the message. */
  fieldSteps<T>(
    revision: number,
    fields: readonly Uint8Array[],
    encode: Encode<T>,
    body: T,
    send: (message: Uint8Array) => void,
  ): Step {
    const long = new ProtoWriter(capacityFor(fields, bytesOf(fields)));
    return fillSteps(
      long,
      fields,
      field => long.raw(field),
      () => {
        encode(body, long);
        this.#headers.encode({ revision, raftTerm: this.#term() }, long);
        send(long.view());
        return null;
      },
    );
  }

  /** The encoded header field. The last one is kept, because all watchers of a change get the same. */
  header(revision: number): Uint8Array {
    const encoder = this.#headers;
    const term = this.#term();
    const last = this.#lastHeader;
    if (last?.revision === revision && last.term === term && last.encoder === encoder)
      return last.bytes;
    const bytes = this.message(revision, encodeNothing, null);
    this.#lastHeader = { encoder, revision, term, bytes };
    return bytes;
  }

  /** Encodes one stream message into a new buffer. */
  message<T>(revision: number, encode: Encode<T>, body: T): Uint8Array {
    writer.reset();
    encode(body, writer);
    this.#headers.encode({ revision, raftTerm: this.#term() }, writer);
    return writer.finish();
  }

  /** Sends a response that has no header. */
  sendBare<T>(call: UnaryCall, encode: Encode<T>, body: T): void {
    writer.reset();
    encode(body, writer);
    call.respondWith(writer.length, copyWritten, writer);
  }
}

function capacityFor(items: readonly Uint8Array[], bytes: number): number {
  return bytes + items.length * ITEM_OVERHEAD_BYTES + MESSAGE_OVERHEAD_BYTES;
}

/** Writes the items in steps from last to first, because ProtoWriter fills its buffer backwards. */
function fillSteps(
  long: ProtoWriter,
  items: readonly Uint8Array[],
  write: (item: Uint8Array) => void,
  end: Step,
): Step {
  let left = items.length;
  const step: Step = () => {
    const until = long.length + STEP_BYTES;
    for (let i = 0; left > 0 && i < STEP_ITEMS && long.length < until; i++) write(items[--left]!);
    return left > 0 ? step : end();
  };
  return step;
}

export function encodeNothing(): void {}

export function refuse(call: ServerCall, { code, text }: ErrorStatus): void {
  call.fail(code as StatusCode, text);
}

export function failWith(call: ServerCall, error: KontikiError): void {
  refuse(call, statusOf(error));
}

/** Maps Kontiki's error codes to the etcd errors that clients act on. */
const STATUS_BY_CODE: Partial<Record<ErrorCode, ErrorStatus>> = {
  NO_LEADER: etcdErrors.noLeader,
  NOT_LEADER: etcdErrors.leaderChanged,
  LEADER_CHANGED: etcdErrors.leaderChanged,
  ABORTED: etcdErrors.leaderChanged,
  TRANSFER_IN_PROGRESS: etcdErrors.leaderChanged,
  OVERLOADED: etcdErrors.tooManyRequests,
  TOO_LARGE: etcdErrors.requestTooLarge,
  TIMEOUT: etcdErrors.timeout,
  RESULT_LOST: etcdErrors.timeoutConnectionLost,
  STOPPED: etcdErrors.stopped,
  MEMBERSHIP_LEARNER_BEHIND: etcdErrors.learnerNotReady,
  // Another change, or a leader that can't commit one, blocked this change until the timeout.
  MEMBERSHIP_IN_PROGRESS: etcdErrors.timeout,
  MEMBERSHIP_NOT_READY: etcdErrors.timeout,
  MEMBERSHIP_CONFLICT: etcdErrors.timeout,
  TRANSFER_FAILED: etcdErrors.transferTimeout,
  SESSION_EXPIRED: kontikiErrors.sessionEnded,
  SEQUENCE_TOO_OLD: kontikiErrors.numberTooOld,
};

export function statusOf(error: KontikiError): ErrorStatus {
  const status = STATUS_BY_CODE[error.code];
  if (status !== undefined) return status;
  // Any other error has stopped the node. Another member may still serve the request.
  return etcdErrors.stopped;
}

/** Wraps a handler so that decoding errors and other expected errors fail the call. */
export function guarded<C extends ServerCall>(
  handle: (call: C, message: Uint8Array) => void,
): (call: C, message: Uint8Array) => void {
  return (call, message) => {
    try {
      handle(call, message);
    } catch (error) {
      if (!failKnown(call, error)) throw error;
    }
  };
}

/** Fails the call if the error is meant for clients. Returns false for any other error. */
export function failKnown(call: ServerCall, error: unknown): boolean {
  if (error instanceof ProtoError)
    call.fail(Status.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
  else if (error instanceof EtcdError || error instanceof StatusError)
    call.fail(error.code as StatusCode, error.message);
  else if (error instanceof KontikiError) failWith(call, error);
  else return false;
  return true;
}
