// How the services answer: encoded straight into the connection's buffer, with this member's header,
// and with etcd's codes and texts for what went wrong.

import { type ErrorStatus, EtcdError, etcdErrors, kontikiErrors } from '../../api/errors.ts';
import { ProtoError } from '../../api/proto-error.ts';
import { copyWritten, type Encode, ProtoWriter } from '../../api/proto-writer.ts';
import { HeaderEncoder } from '../../api/results-codec.ts';
import { type ErrorCode, KontikiError } from '../../base/errors.ts';
import type { ServerCall, UnaryCall } from '../../grpc/calls.ts';
import { Status, type StatusCode, StatusError } from '../../grpc/status.ts';
import { wideId } from '../config/identity.ts';
import type { Step } from '../scheduling/request-scheduler.ts';

/** A step of encoding a list ends after so many items, or so many bytes of them. */
const STEP_ITEMS = 1000;
const STEP_BYTES = 512 * 1024;
/** Answers up to here are encoded and sent in one go. */
const SHORT_BYTES_MAX = 64 * 1024;
/** What an item takes beside its bytes, and a message beside its list. */
const ITEM_OVERHEAD_BYTES = 16;
const MESSAGE_OVERHEAD_BYTES = 256;

export interface LongList {
  readonly field: number;
  readonly items: readonly Uint8Array[];
  /** Of all items together. */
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
  /** 0 until this member has its place in a cluster. */
  readonly cluster: () => number;
  readonly areWide?: () => boolean;
}

export class Replies {
  readonly #ids: HeaderIds;
  readonly #term: () => number;
  #cluster = 0;
  #areWide = false;
  #encoder: HeaderEncoder;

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

  /**
   * A message of the list at `field` and, before it, what `encode` writes. The list is long, so it is
   * encoded in steps: the first of them is returned.
   */
  listSteps<T>(
    call: UnaryCall,
    revision: number,
    { field, items, bytes }: LongList,
    encode: Encode<T>,
    body: T,
  ): Step {
    const long = new ProtoWriter(roomFor(items, bytes));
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

  /** The same for a message of a stream whose list is of encoded fields; `send` gets the message. */
  fieldSteps<T>(
    revision: number,
    fields: readonly Uint8Array[],
    encode: Encode<T>,
    body: T,
    send: (message: Uint8Array) => void,
  ): Step {
    const long = new ProtoWriter(roomFor(fields, bytesOf(fields)));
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

  /** One message of a stream, in bytes of its own. */
  message<T>(revision: number, encode: Encode<T>, body: T): Uint8Array {
    writer.reset();
    encode(body, writer);
    this.#headers.encode({ revision, raftTerm: this.#term() }, writer);
    return writer.finish();
  }

  /** For the few messages without a header. */
  sendBare<T>(call: UnaryCall, encode: Encode<T>, body: T): void {
    writer.reset();
    encode(body, writer);
    call.respondWith(writer.length, copyWritten, writer);
  }
}

function roomFor(items: readonly Uint8Array[], bytes: number): number {
  return bytes + items.length * ITEM_OVERHEAD_BYTES + MESSAGE_OVERHEAD_BYTES;
}

/** From the last item to the first, as messages are written. */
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

/** What the node says, in the words that clients of etcd act upon. */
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
  // Changes of others, or of a leader that can't commit them, did not end in time.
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
  // Whatever stopped the node stopped this request: others may still answer it.
  return etcdErrors.stopped;
}

/** Runs a handler whose request may not decode. */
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

/** Ends the call with an error that is meant for callers; false for any other. */
export function failKnown(call: ServerCall, error: unknown): boolean {
  if (error instanceof ProtoError)
    call.fail(Status.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
  else if (error instanceof EtcdError || error instanceof StatusError)
    call.fail(error.code as StatusCode, error.message);
  else if (error instanceof KontikiError) failWith(call, error);
  else return false;
  return true;
}
