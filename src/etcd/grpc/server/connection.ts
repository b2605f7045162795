// The server's side of one connection: admits requests, sends small responses in one piece, and shuts down gracefully
// without losing calls.

import type { CallTimes, EncodeInto } from '../calls.ts';
import { Deadline, type DeadlineTimer } from '../deadline-wheel.ts';
import { HpackDecoder } from '../hpack/decoder.ts';
import { DEFAULT_TABLE_BYTES } from '../hpack/table.ts';
import { Connection } from '../http2/connection.ts';
import type { Flusher } from '../http2/frame-writer.ts';
import {
  ConnectionError,
  DEFAULT_WINDOW_BYTES,
  ErrorCode,
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  PREFACE,
  Setting,
  STREAM_ID_MAX,
  writeFrameHeader,
} from '../http2/frames.ts';
import { HeadCache } from '../http2/head-cache.ts';
import type { Link } from '../http2/link.ts';
import { MESSAGE_PREFIX_BYTES } from '../http2/message-reader.ts';
import { type SettingsChange, settingsPayload } from '../http2/settings.ts';
import { type Stream, writeMessage, writeMessagePrefix } from '../http2/stream.ts';
import type { ServerLimits } from '../options.ts';
import { Status } from '../status.ts';
import { type ServerStream, StreamServerCall, UnaryServerCall } from './calls.ts';
import { HttpCall, type HttpHandler } from './http-call.ts';
import type { MethodTable } from './methods.ts';
import { type RequestHead, readRequestHead } from './request-head.ts';
import * as blocks from './response-blocks.ts';

/** Frame headers and header blocks of a whole response, in the worst case. */
const RESPONSE_OVERHEAD_BYTES = 128;
const REFUSED_COST = 5;
/** The approximate heap size of an open call. */
const CALL_BYTES = 1024;
/** Header blocks up to this size are cached, so their strings are shared by many calls. */
const SHARED_BLOCK_BYTES_MAX = 1024;
const DRAIN_PING = new TextEncoder().encode('draining');

/** The server facilities that a connection needs. */
export interface ServerHost {
  readonly limits: ServerLimits;
  readonly methods: MethodTable;
  readonly http2?: HttpHandler | undefined;
  readonly times?: CallTimes | undefined;
  readonly flusher: Flusher;
  readonly timer: DeadlineTimer;
  handlerThrew(error: unknown, path: string): void;
  connectionClosed(connection: ServerConnection): void;
  heldChanged(bytes: number): void;
}

export class ServerConnection extends Connection {
  readonly peer: string;
  commonName = '';
  isSecure = false;
  /** Set while the next unary call is to be timed. */
  times: CallTimes | undefined;
  readonly #host: ServerHost;
  readonly #heads: HeadCache<RequestHead>;
  /** The timeout for the client's SETTINGS. */
  readonly #settingsDeadline = new Deadline(() => {
    this.abort(ErrorCode.SETTINGS_TIMEOUT, 'timed out waiting for SETTINGS');
  });
  /** The timeout for the end of a header block. */
  readonly #headerBlockDeadline = new Deadline(() => {
    // While the socket is congested we don't read, so the end may have arrived unseen.
    if (this.congested) this.blockBegun();
    else this.abort(ErrorCode.ENHANCE_YOUR_CALM, 'timed out waiting for the end of a header block');
  });
  #prefaceBytes = 0;
  #lastId = 0;
  /** Whether the peer's HPACK table holds our two fields. Stays false once the peer has asked for a small table. */
  #warm = false;
  #mayIndex = true;
  #tableUpdateDue = false;
  /**
   * `announced`: the client was told to go elsewhere, and its last calls may still come; `final`:
   * no more calls are taken.
   */
  #drain: 'no' | 'announced' | 'final' = 'no';

  constructor(link: Link, host: ServerHost, peer: string) {
    super(link, host.limits, host.flusher);
    this.peer = peer;
    this.#host = host;
    const decoder = new HpackDecoder(host.limits.headerListBytesMax);
    this.#heads = new HeadCache(decoder, fields => readRequestHead(fields, host.methods));
    this.#sendSettings();
    host.timer.add(this.#settingsDeadline, host.limits.handshakeMs);
  }

  /** The total bytes that the server holds for this client. */
  get keptBytes(): number {
    return this.heldBytes + this.unsentBytes + this.pendingStreamBytes + this.sharedBytes;
  }

  get isHeldUp(): boolean {
    return this.unsentBytes > this.limits.unsentBytesMax;
  }

  protected override heldChanged(bytes: number): void {
    this.#host.heldChanged(bytes);
  }

  /** Disconnects this client because it holds the most memory while the server is over its limit. */
  evict(): void {
    this.abort(
      ErrorCode.ENHANCE_YOUR_CALM,
      'this client holds too much memory in unread responses or unfinished requests',
    );
  }

  /** Sends SETTINGS without waiting for the client, because Go clients wait for them before their first call. */
  #sendSettings(): void {
    const limits = this.#host.limits;
    const settings = settingsPayload([
      [Setting.MAX_CONCURRENT_STREAMS, limits.concurrentStreamsMax],
      [Setting.INITIAL_WINDOW_SIZE, limits.streamWindowBytes],
      [Setting.MAX_HEADER_LIST_SIZE, limits.headerListBytesMax],
    ]);
    this.writeFrame(FrameType.SETTINGS, 0, 0, settings);
    const more = limits.connectionWindowBytes - DEFAULT_WINDOW_BYTES;
    if (more > 0) this.writeWindowUpdate(0, more);
  }

  override receive(chunk: Uint8Array): void {
    this.times = this.#host.times;
    if (this.#prefaceBytes === PREFACE.length) return super.receive(chunk);
    let at = 0;
    while (this.#prefaceBytes < PREFACE.length && at < chunk.length) {
      if (chunk[at++] !== PREFACE[this.#prefaceBytes++]) {
        this.#prefaceBytes = PREFACE.length;
        return this.abort(ErrorCode.PROTOCOL_ERROR, 'bad connection preface');
      }
    }
    if (at < chunk.length) super.receive(chunk.subarray(at));
  }

  // ---- requests

  protected override headersReceived(
    id: number,
    endStream: boolean,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): void {
    const head = this.#heads.read(bytes, start, end);
    const known = this.streams.get(id);
    if (known !== undefined) return this.#trailers(known, endStream);
    if ((id & 1) === 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, 'even stream number');
    if (id <= this.#lastId) {
      if (this.ignoresLateFrames(id)) return;
      throw new ConnectionError(ErrorCode.STREAM_CLOSED, 'HEADERS on a closed stream');
    }
    this.#lastId = id;
    this.#admit(id, endStream, head, end - start);
  }

  protected override blockBegun(): void {
    this.#host.timer.add(this.#headerBlockDeadline, this.#host.limits.handshakeMs);
  }

  protected override blockEnded(): void {
    this.#host.timer.remove(this.#headerBlockDeadline);
  }

  #trailers(stream: Stream, endStream: boolean): void {
    if (stream.remoteClosed) return this.resetStream(stream, ErrorCode.STREAM_CLOSED);
    if (!endStream) return this.resetStream(stream, ErrorCode.PROTOCOL_ERROR);
    stream.receiveEnd();
  }

  #admit(id: number, endStream: boolean, head: RequestHead, blockBytes: number): void {
    const { concurrentStreamsMax, heldBytesMax } = this.#host.limits;
    const isFull = this.streams.size >= concurrentStreamsMax || this.heldBytes > heldBytesMax;
    // A refused call still costs work, so the connection is charged for it.
    if (isFull) this.chargeIdle(REFUSED_COST);
    if (this.#drain === 'final' || isFull) {
      return this.#resetRequest(id, ErrorCode.REFUSED_STREAM);
    }
    if (head.malformed) return this.#resetRequest(id, ErrorCode.PROTOCOL_ERROR);
    const openBytes = CALL_BYTES + (blockBytes > SHARED_BLOCK_BYTES_MAX ? 2 * blockBytes : 0);
    const call = this.#callFor(id, head, openBytes);
    if (call === null) return this.#refuse(id, endStream, head);
    this.streams.set(id, call);
    this.holdUnread(openBytes);
    call.method.started += 1;
    if (Number.isFinite(head.timeoutMs)) this.#host.timer.add(call, head.timeoutMs);
    call.begin();
    if (endStream && !call.remoteClosed) call.receiveEnd();
  }

  /** Null for a request that is refused. */
  #callFor(id: number, head: RequestHead, openBytes: number): ServerStream | null {
    const { method } = head;
    if (head.refusal === null && method !== null) {
      return method.handler.kind === 'unary'
        ? new UnaryServerCall(this, id, head, method, openBytes)
        : new StreamServerCall(this, id, head, method, openBytes);
    }
    const { http2 } = this.#host;
    if (head.plainMethod === null || http2 === undefined) return null;
    return new HttpCall(this, id, head, http2, openBytes);
  }

  #resetRequest(id: number, code: ErrorCode): void {
    this.ignoreLateFrames(id);
    this.writeRst(id, code);
  }

  #refuse(id: number, endStream: boolean, head: RequestHead): void {
    const refusal = head.refusal!;
    const block = blocks.trailersOnly(refusal.httpStatus, refusal.code, refusal.message);
    this.writeHeaders(id, block, true);
    if (head.method !== null) {
      head.method.started += 1;
      head.method.handled[refusal.code]! += 1;
    }
    if (!endStream) this.#resetRequest(id, ErrorCode.NO_ERROR);
  }

  protected override isIdle(id: number): boolean {
    return (id & 1) === 0 || id > this.#lastId;
  }

  protected override lastPeerStreamId(): number {
    return this.#lastId;
  }

  // ---- responses

  override writeHeaders(id: number, block: Uint8Array, endStream: boolean): void {
    if (!this.#tableUpdateDue) return super.writeHeaders(id, block, endStream);
    this.#tableUpdateDue = false;
    const prefixed = new Uint8Array(block.length + 1);
    prefixed[0] = 0x20; // the table is empty from here on (RFC 7541 §4.2)
    prefixed.set(block, 1);
    super.writeHeaders(id, prefixed, endStream);
  }

  writeResponseHeaders(id: number): void {
    this.writeHeaders(id, this.#warm ? blocks.WARM_HEADERS : blocks.PLAIN_HEADERS, false);
  }

  /** Headers, message and trailers in one go, if the windows allow it. */
  respondFast(call: ServerStream, message: Uint8Array): boolean {
    const size = message.length + MESSAGE_PREFIX_BYTES;
    if (!this.#fitsNow(call, size)) return false;
    const at = this.out.reserve(size + RESPONSE_OVERHEAD_BYTES);
    const out = this.out.bytes;
    let end = this.#putHeaders(out, at, call.id);
    end = writeFrameHeader(out, end, size, FrameType.DATA, 0, call.id);
    end = writeMessage(out, end, message);
    this.#sendFast(call, size, this.#putTrailers(out, end, call.id));
    return true;
  }

  /** Like respondFast(), but encodes the message directly into the output buffer. */
  respondFastWith<T>(
    call: ServerStream,
    bytesMax: number,
    encode: EncodeInto<T>,
    value: T,
  ): boolean {
    // The first response of a connection puts its fields into the peer's table the plain way.
    if (!this.#warm || !this.#fitsNow(call, bytesMax + MESSAGE_PREFIX_BYTES)) return false;
    const at = this.out.reserve(bytesMax + RESPONSE_OVERHEAD_BYTES);
    const out = this.out.bytes;
    const data = this.#putHeaders(out, at, call.id);
    const body = data + FRAME_HEADER_BYTES + MESSAGE_PREFIX_BYTES;
    const end = encode(value, out, body);
    if (end > body + bytesMax) throw new RangeError('encode wrote more than it announced');
    const size = end - data - FRAME_HEADER_BYTES;
    writeFrameHeader(out, data, size, FrameType.DATA, 0, call.id);
    writeMessagePrefix(out, data + FRAME_HEADER_BYTES, end - body);
    this.#sendFast(call, size, this.#putTrailers(out, end, call.id));
    return true;
  }

  #fitsNow(call: ServerStream, size: number): boolean {
    return (
      size <= this.sendWindow &&
      size <= call.sendWindow &&
      size <= this.peerFrameMax &&
      this.#mayIndex &&
      !this.congested &&
      !this.closed
    );
  }

  #sendFast(call: ServerStream, size: number, end: number): void {
    this.out.commit(end);
    this.sendWindow -= size;
    this.#warm = true;
    call.localClosed = true;
    this.streamSent(call);
    this.scheduleFlush();
  }

  #putHeaders(out: Uint8Array, at: number, id: number): number {
    if (!this.#warm) return putBlock(out, at, id, blocks.INSERTING_HEADERS, Flag.END_HEADERS);
    at = writeFrameHeader(out, at, 2, FrameType.HEADERS, Flag.END_HEADERS, id);
    out[at] = blocks.WARM_HEADERS[0]!;
    out[at + 1] = blocks.WARM_HEADERS[1]!;
    return at + 2;
  }

  #putTrailers(out: Uint8Array, at: number, id: number): number {
    const flags = Flag.END_HEADERS | Flag.END_STREAM;
    if (!this.#warm) return putBlock(out, at, id, blocks.INSERTING_TRAILERS, flags);
    at = writeFrameHeader(out, at, 1, FrameType.HEADERS, flags, id);
    out[at] = blocks.WARM_TRAILERS[0]!;
    return at + 1;
  }

  protected override settingsReceived(change: SettingsChange): void {
    this.#host.timer.remove(this.#settingsDeadline);
    if (change.headerTableBytes === undefined) return;
    if (change.headerTableBytes >= DEFAULT_TABLE_BYTES || !this.#mayIndex) return;
    this.#mayIndex = false;
    this.#warm = false;
    this.#tableUpdateDue = true;
  }

  /** The answer was complete before the request: the rest of it is not wanted (RFC 9113 §8.1). */
  protected override sentBeforeEnd(stream: Stream): void {
    this.#resetRequest(stream.id, ErrorCode.NO_ERROR);
    this.dropStream(stream);
  }

  // ---- closing

  /**
   * Asks the client to go elsewhere: the first GOAWAY leaves room for requests in flight, the second,
   * sent when the PING between them comes back, names the last one served (RFC 9113 §6.8).
   */
  drain(): void {
    if (this.#drain !== 'no' || this.closed) return;
    this.#drain = 'announced';
    this.writeGoaway(STREAM_ID_MAX, ErrorCode.NO_ERROR, 'server is shutting down');
    this.writeFrame(FrameType.PING, 0, 0, DRAIN_PING);
  }

  protected override pingAcked(): void {
    if (this.#drain !== 'announced') return;
    this.#drain = 'final';
    this.writeGoaway(this.#lastId, ErrorCode.NO_ERROR, 'server is shutting down');
    this.#finishIfIdle();
  }

  /** Ends every call with UNAVAILABLE and then the connection. */
  shutDown(): void {
    if (this.closed) return;
    for (const stream of [...this.streams.values()]) {
      (stream as ServerStream).abortCall(Status.UNAVAILABLE, 'server is shutting down');
    }
    this.writeGoaway(this.#lastId, ErrorCode.NO_ERROR, 'server is shutting down');
    this.finish('server is shutting down');
  }

  #finishIfIdle(): void {
    if (this.#drain === 'final' && this.streams.size === 0) this.finish('drained');
  }

  protected override streamRemoved(stream: Stream): void {
    this.holdUnread(-(stream as ServerStream).openBytes);
    if (stream.wheelSlot >= 0) this.#host.timer.remove(stream);
    if (this.#drain === 'final') this.#finishIfIdle();
  }

  protected override goawayReceived(): void {
    // The client will open no more streams; it closes the connection when its calls are done.
  }

  protected override connectionOver(_why: string): void {
    this.#host.timer.remove(this.#settingsDeadline);
    this.#host.connectionClosed(this);
  }

  protected override pausesWhenCongested(): boolean {
    return true;
  }

  handlerThrew(error: unknown, path: string): void {
    this.#host.handlerThrew(error, path);
  }

  protected override reportBug(error: unknown): void {
    this.#host.handlerThrew(error, '');
  }
}

function putBlock(
  out: Uint8Array,
  at: number,
  id: number,
  block: Uint8Array,
  flags: number,
): number {
  at = writeFrameHeader(out, at, block.length, FrameType.HEADERS, flags, id);
  out.set(block, at);
  return at + block.length;
}
