// The call interfaces for a gRPC server's handlers and a gRPC client's callers. Messages are raw bytes; the caller
// supplies the codecs. Nothing here allocates a promise or a timer per call, because the server must handle more than
// 40,000 small calls a second on one core.
//
// Ownership of bytes: a received message belongs to the receiver. It is a copy (or, above 4 KiB, the buffer it was
// assembled in) that this layer never touches again, so it can be kept without pinning the socket's 64 KiB chunk. Bytes
// passed to `respond` or `send` are only read. They must not change until the call has ended, because flow control may
// delay them.
import type { Metadata } from './metadata.ts';
import type { StatusCode } from './status.ts';

/** Writes `value` at `at` in `into` and returns the offset after its last byte. */
export type EncodeInto<T> = (value: T, into: Uint8Array, at: number) => number;

/** The client's connection, to which the memory used by its calls is charged. */
export interface CallerConnection {
  /** The common name of the client's verified certificate; empty if there is none. */
  readonly commonName: string;
  /** Whether the client reads responses too slowly. If so, wait before producing another large response. */
  readonly isHeldUp: boolean;
  /** Charges the bytes of a response that is being assembled to the connection. A negative number releases them. */
  holdUnsent(bytes: number): void;
  /** Charges bytes that a stream will turn into messages as the client reads on. They cause no backpressure. */
  holdPending(bytes: number): void;
  /** Charges bytes shared with other connections and counted elsewhere. Used only to find the largest consumer. */
  holdShared(bytes: number): void;
  /** Charges the bytes of queued requests. Too many of them stop the client from sending for a while. */
  holdWaiting(bytes: number): void;
}

export interface ServerCall {
  readonly connection: CallerConnection;
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly metadata: Metadata;
  /** `address:port` of the client. */
  readonly peer: string;
  /** The time left until the client's deadline when the call arrived, in milliseconds; Infinity if it set none. */
  readonly deadlineMs: number;
  /** True once nobody waits for the answer: reset by the client, past its deadline, or disconnected. */
  readonly cancelled: boolean;
  /** True once the answer was given or the call cancelled; further answers are then ignored. */
  readonly ended: boolean;
  /** Set it to learn of cancellation; called at most once, and never after the call has ended. */
  onCancel: ((call: ServerCall) => void) | null;
  /** Storage for the handler's own data, for use in `onCancel`. */
  state: unknown;
  /** Ends the call with an error. Ignored once the call has ended. */
  fail(code: StatusCode, message: string): void;
}

/** One request, one answer. Answer now or any time later, from any callback, exactly once. */
export interface UnaryCall extends ServerCall {
  respond(message: Uint8Array): void;
  /**
   * Encodes the answer straight into the output buffer. `bytesMax` is an upper bound (exact is best)
   * on what `encode` writes; more is a bug of the caller and fails the call with INTERNAL.
   */
  respondWith<T>(bytesMax: number, encode: EncodeInto<T>, value: T): void;
  /** Answers with the concatenation of `pieces`. `copied` is called once they may change, unless the call ends first. */
  respondInPieces(pieces: readonly Uint8Array[], copied: () => void): void;
}

/** A call whose answer, and maybe request, is a stream of messages. */
export interface StreamCall extends ServerCall {
  /** A message from the client; not called while reading is paused. */
  onMessage: ((message: Uint8Array) => void) | null;
  /** Called when the client has finished sending. */
  onHalfClose: (() => void) | null;
  /** Called when the output buffer is below its limit again, after `send` returned false. */
  onDrain: (() => void) | null;
  /** Bytes waiting for the client's flow-control window or the socket. */
  readonly queuedBytes: number;
  /** Sends the response headers now, so that the client knows the call was accepted. */
  sendHeaders(): void;
  /** Queues a message; false when the output is over its bound and the sender should wait for onDrain. */
  send(message: Uint8Array): boolean;
  /** Like `send`, for the concatenation of `pieces`. */
  sendJoined(pieces: readonly Uint8Array[]): boolean;
  /** Stops delivery; the client is slowed down once its flow-control window is used up. */
  pause(): void;
  resume(): void;
  /** Ends the call, OK or with an error, after everything sent before. */
  end(code?: StatusCode, message?: string): void;
}

export type MethodHandler =
  | { readonly kind: 'unary'; handle(call: UnaryCall, message: Uint8Array): void }
  | { readonly kind: 'serverStream'; handle(call: StreamCall, message: Uint8Array): void }
  | { readonly kind: 'clientStream' | 'bidi'; handle(call: StreamCall): void };

/** By full path, `/package.Service/Method`. */
export type Handlers = Readonly<Record<string, MethodHandler>>;

/** Receives the durations of unary calls. */
export interface CallTimes {
  /** If false, only the first of the calls that arrive together is timed, which costs a busy server almost nothing. */
  readonly ofAll: boolean;
  answered(call: ServerCall, ms: number): void;
}

/** Cheap counters for metrics; they only grow. */
export interface MethodStats {
  readonly path: string;
  readonly kind: MethodHandler['kind'];
  readonly started: number;
  readonly messagesReceived: number;
  readonly messagesSent: number;
  /** Calls ended, by status code (17 numbers). */
  readonly handled: readonly number[];
}

export interface ServerStats {
  /** The memory held for all clients, and the limit above which the largest consumer is disconnected. */
  readonly heldBytes: number;
  readonly heldBytesMax: number;
  readonly connections: number;
  readonly connectionsTotal: number;
  readonly activeCalls: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly methods: readonly MethodStats[];
}

// ---- client side

export interface CallOptions {
  /** Milliseconds from now; sent as grpc-timeout and enforced here too. */
  readonly deadlineMs?: number;
  /** Lower-case names; `-bin` names take bytes. Reusing one object for many calls is the fast way. */
  readonly metadata?: Readonly<Record<string, string | Uint8Array>>;
}

export interface ClientCall {
  /** Response headers, once they have come. */
  readonly headers: Metadata | null;
  /** Response trailers, once they have come. */
  readonly trailers: Metadata | null;
  /** Cancels the call: it ends with CANCELLED, and the server is notified. */
  cancel(): void;
}

export interface ClientStream extends ClientCall {
  onHeaders: (() => void) | null;
  onMessage: ((message: Uint8Array) => void) | null;
  /** Called exactly once; null means status OK. The error is a CallError. */
  onEnd: ((error: import('./status.ts').CallError | null) => void) | null;
  onDrain: (() => void) | null;
  readonly queuedBytes: number;
  send(message: Uint8Array): boolean;
  halfClose(): void;
  pause(): void;
  resume(): void;
}
