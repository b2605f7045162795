// The server's side of a simulated gRPC call. An unexpected error of a handler is not caught, so that it fails the run.

import { concatBytes } from '../../../../core/base/bytes.ts';
import type { EncodeInto, ServerCall, StreamCall, UnaryCall } from '../../../../etcd/grpc/calls.ts';
import type { Metadata } from '../../../../etcd/grpc/metadata.ts';
import { CallError, Status, type StatusCode, StatusError } from '../../../../etcd/grpc/status.ts';
import { BackendError } from '../../../../etcd/kv/backend/backend.ts';
import type { SimConnection } from './connection.ts';

export type CallHead = Pick<ServerCall, 'path' | 'metadata' | 'deadlineMs'>;

/** Receives each message and then the status, which is null for OK. */
type Receiver = (item: Uint8Array | CallError | null) => void;

export class SimServerCall implements UnaryCall, StreamCall {
  readonly connection: SimConnection;
  readonly path: string;
  readonly metadata: Metadata;
  readonly peer: string;
  readonly deadlineMs: number;
  cancelled = false;
  ended = false;
  state: unknown = null;
  queuedBytes = 0;
  onCancel: ((call: ServerCall) => void) | null = null;
  onMessage: ((message: Uint8Array) => void) | null = null;
  onHalfClose: (() => void) | null = null;
  onDrain: (() => void) | null = null;
  readonly #client: Receiver;
  /** Undelivered messages, and null for the client's half-close. */
  readonly #inbox: (Uint8Array | null)[] = [];
  #isPaused = false;
  #needsDrain = false;

  constructor(connection: SimConnection, head: CallHead, client: Receiver) {
    this.connection = connection;
    this.path = head.path;
    this.metadata = head.metadata;
    this.deadlineMs = head.deadlineMs;
    this.peer = connection.peer;
    this.#client = client;
  }

  begin(): void {
    const handler = this.connection.server.handlers[this.path];
    if (handler === undefined) return this.fail(Status.UNIMPLEMENTED, 'unknown method');
    if (handler.kind !== 'unary' && handler.kind !== 'serverStream')
      return this.#guard(() => handler.handle(this));
    const requests: Uint8Array[] = [];
    this.onMessage = message => requests.push(message);
    this.onHalfClose = () =>
      requests.length === 1
        ? handler.handle(this, requests[0]!)
        : this.fail(Status.INTERNAL, 'the call takes one message');
  }

  receive(message: Uint8Array | null): void {
    this.#inbox.push(message);
    this.#deliver();
  }

  reset(): void {
    if (this.ended) return;
    this.cancelled = true;
    this.ended = true;
    const { onCancel } = this;
    this.onCancel = null;
    onCancel?.(this);
  }

  /** Opens the flow-control window by the bytes that the client has read. */
  wasRead(bytes: number): void {
    this.queuedBytes -= bytes;
    if (!this.#needsDrain || this.queuedBytes > 0) return;
    this.#needsDrain = false;
    this.connection.toServer(() => this.ended || this.#guard(() => this.onDrain?.()));
  }

  respond(message: Uint8Array): void {
    this.send(message);
    this.end();
  }

  respondWith<T>(bytesMax: number, encode: EncodeInto<T>, value: T): void {
    const buffer = new Uint8Array(bytesMax);
    this.respond(buffer.subarray(0, encode(value, buffer, 0)));
  }

  respondInPieces(pieces: readonly Uint8Array[], copied: () => void): void {
    if (this.ended) return;
    this.respond(concatBytes(pieces));
    copied();
  }

  sendHeaders(): void {}

  sendJoined(pieces: readonly Uint8Array[]): boolean {
    return this.send(concatBytes(pieces));
  }

  send(message: Uint8Array): boolean {
    if (this.ended) return false;
    this.queuedBytes += message.length;
    // The copy is made on arrival, so that a handler that reuses its bytes too early is noticed.
    this.connection.toClient(() => this.#client(new Uint8Array(message)));
    this.#needsDrain ||= this.queuedBytes > this.connection.windowBytes;
    return !this.#needsDrain;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#deliver();
  }

  fail(code: StatusCode, message: string): void {
    this.end(code, message);
  }

  end(code: StatusCode = Status.OK, message = ''): void {
    if (this.ended) return;
    this.ended = true;
    this.onCancel = null;
    this.connection.toClient(() =>
      this.#client(code === Status.OK ? null : new CallError(code, message, true)),
    );
  }

  #deliver(): void {
    while (this.#inbox.length > 0 && !this.#isPaused && !this.ended) {
      const message = this.#inbox.shift();
      this.#guard(() => (message ? this.onMessage?.(message) : this.onHalfClose?.()));
    }
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (error instanceof BackendError) return this.fail(Status.INTERNAL, 'internal error');
      if (!(error instanceof StatusError)) throw error;
      this.fail(error.code, error.message);
    }
  }
}
