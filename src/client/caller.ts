// Makes one call, over as many endpoints and attempts as its kind allows. A read may be repeated
// whenever a server was unavailable. A write may be repeated only if no server can have seen it:
// repeating one that was applied would apply it twice.

import { Code, plainErrors } from '../api/errors.ts';
import { ProtoError } from '../api/proto-error.ts';
import type { Decode } from '../api/proto-reader.ts';
import { type Encode, toBytes } from '../api/proto-writer.ts';
import { SESSION_METADATA } from '../api/store.ts';
import type { CallOptions, ClientCall, ClientStream } from '../grpc/calls.ts';
import type { GrpcChannel } from '../grpc/channel.ts';
import { CallError } from '../grpc/status.ts';
import { onAbort } from '../node/calls/abort.ts';
import { ClientError, outcomeOf } from './client-error.ts';
import type { Endpoint, EndpointList } from './endpoints.ts';
import { pause } from './pause.ts';

/** An RPC as the client makes it. */
export interface Call<Request, Response> {
  readonly path: string;
  readonly writes: boolean;
  readonly encode: Encode<Request>;
  readonly decode: Decode<Response>;
}

/** Settings of one call; what is left out comes from the client. */
export interface CallSettings {
  /** For the whole call, retries included. */
  readonly deadlineMs?: number;
  /** Gives up when it is aborted. */
  readonly signal?: AbortSignal;
}

export interface WriteSettings extends CallSettings {
  /** The number of a write in its session: with it, the write may be repeated. */
  readonly session?: string;
}

/** Opens a stream to the server that is in use, and tells where it leads. */
export interface StreamConnector {
  open(): { readonly stream: ClientStream; readonly endpoint: string; leave(): void };
}

export interface CallerDefaults {
  readonly deadlineMs: number;
  readonly metadata: Readonly<Record<string, string>>;
}

const ATTEMPTS_MAX = 100;
const PAUSE_MS_MIN = 25;
const PAUSE_MS_MAX = 500;
/**
 * A server that does not answer a write in its session leaves time for another one. When none of them answers,
 * they are slow: each round gives them twice as long, or they would get nothing but the same writes again.
 */
const ATTEMPT_MS_MIN = 1000;
const ATTEMPT_MS_MAX = 2500;
export const ABORTED = 'the call was aborted';
/** What a call is told that comes too late. */
export const CLOSED = 'the client is closed';

export class Caller {
  readonly #endpoints: EndpointList;
  /** Shared by the first attempts of all calls: the channel then builds its headers once. */
  readonly #options: CallOptions & CallerDefaults;
  #closed = false;

  constructor(endpoints: EndpointList, defaults: CallerDefaults) {
    this.#endpoints = endpoints;
    this.#options = { deadlineMs: defaults.deadlineMs, metadata: defaults.metadata };
  }

  /** The deadline of calls that name none. */
  get deadlineMs(): number {
    return this.#options.deadlineMs;
  }

  /** Asks whichever endpoint answers. */
  async call<Request, Response>(
    call: Call<Request, Response>,
    request: Request,
    settings: WriteSettings = {},
  ): Promise<Response> {
    const bytes = toBytes(call.encode, request);
    const deadlineMs = settings.deadlineMs ?? this.#options.deadlineMs;
    const endAt = performance.now() + deadlineMs;
    const { signal, session } = settings;
    let options = this.#optionsFor(deadlineMs, session, 0);
    /** Some attempt may have taken effect. */
    let isOpen = false;
    let before: Failure | null = null;
    for (let attempt = 1; ; attempt++) {
      const endpoint = this.#endpoints.current;
      const failure = await this.#attempt(call, bytes, options, endpoint, signal);
      if (!(failure instanceof Failure)) return failure;
      if (failure.leavesEndpoint) this.#endpoints.leave(endpoint);
      isOpen ||= call.writes && outcomeOf(failure) === 'unknown';
      if (isAborted(signal)) throw told(failure.aborted(call.writes, endpoint, signal), isOpen);
      const mayRepeat = this.#mayRepeat(call.writes && session === undefined, failure);
      const isLate = failure.code === Code.DEADLINE_EXCEEDED && session !== undefined;
      if (attempt === ATTEMPTS_MAX || !(mayRepeat || isLate)) {
        // Time that ends during one more try to connect says less than why the tries before it failed.
        const isSilent = failure.code === Code.DEADLINE_EXCEEDED && !failure.sent;
        if (isSilent && before !== null)
          throw told(before.outOfTime(call.writes, endpoint), isOpen);
        throw told(failure.toError(call.writes, endpoint), isOpen);
      }
      before = failure;
      await this.#pauseAfterRound(attempt, endAt, signal);
      if (isAborted(signal)) throw told(failure.aborted(call.writes, endpoint, signal), isOpen);
      const leftMs = endAt - performance.now();
      if (leftMs <= 0) throw told(failure.outOfTime(call.writes, endpoint), isOpen);
      options = this.#optionsFor(leftMs, session, attempt);
    }
  }

  /** Asks this endpoint, once. */
  async callAt<Request, Response>(
    address: string | undefined,
    call: Call<Request, Response>,
    request: Request,
    settings: CallSettings = {},
  ): Promise<Response> {
    const { current } = this.#endpoints;
    const endpoint = address === undefined ? current : this.#endpoints.get(address);
    const options = this.#optionsFor(settings.deadlineMs ?? this.#options.deadlineMs);
    const bytes = toBytes(call.encode, request);
    const { signal } = settings;
    const answer = await this.#attempt(call, bytes, options, endpoint, signal);
    if (!(answer instanceof Failure)) return answer;
    if (isAborted(signal)) throw answer.aborted(call.writes, endpoint, signal);
    throw answer.toError(call.writes, endpoint);
  }

  /**
   * Streams without a deadline, each to the endpoint that is in use then. Servers end them when they
   * have no leader, for others may have one.
   */
  streams(path: string): StreamConnector {
    const options = { metadata: { ...this.#options.metadata, hasleader: 'true' } };
    return {
      open: () => {
        const endpoint = this.#endpoints.current;
        const leave = () => this.#endpoints.leave(endpoint);
        return {
          stream: endpoint.channel().stream(path, options),
          endpoint: endpoint.address,
          leave,
        };
      },
    };
  }

  /** A stream to one server, which needs no leader for it. */
  streamAt(address: string | undefined, path: string, deadlineMs = Number.POSITIVE_INFINITY) {
    const endpoint = address === undefined ? this.#endpoints.current : this.#endpoints.get(address);
    if (this.#closed) throw new Failure(Code.UNAVAILABLE, CLOSED, false).toError(false, endpoint);
    const stream = endpoint.channel().stream(path, this.#optionsFor(deadlineMs));
    return { stream, endpoint: endpoint.address };
  }

  /** Calls in flight fail now; those to come, at once. */
  close(): void {
    this.#closed = true;
    this.#endpoints.close();
  }

  async #attempt<Request, Response>(
    call: Call<Request, Response>,
    bytes: Uint8Array,
    options: CallOptions,
    endpoint: Endpoint,
    signal: AbortSignal | undefined,
  ): Promise<Response | Failure> {
    if (this.#closed) return new Failure(Code.UNAVAILABLE, CLOSED, false);
    try {
      const channel = endpoint.channel();
      const asked =
        signal === undefined
          ? channel.request(call.path, bytes, options)
          : abortable(channel, call.path, bytes, options, signal);
      return call.decode(await asked);
    } catch (error) {
      if (error instanceof CallError) return new Failure(error.code, error.message, error.sent);
      if (!(error instanceof ProtoError)) throw error;
      return new Failure(Code.INTERNAL, `answer is not readable: ${error.message}`, true);
    }
  }

  #mayRepeat(writes: boolean, failure: Failure): boolean {
    if (this.#closed || failure.code !== Code.UNAVAILABLE) return false;
    return !writes || !failure.sent;
  }

  /** Waits only once all endpoints have failed in turn, each time twice as long. */
  #pauseAfterRound(attempt: number, endAt: number, signal?: AbortSignal): Promise<void> | null {
    const { length } = this.#endpoints.all;
    if (attempt % length !== 0) return null;
    const doubled = PAUSE_MS_MIN * 2 ** Math.min(attempt / length - 1, 10);
    const pauseMs = Math.min(doubled, PAUSE_MS_MAX, Math.max(0, endAt - performance.now()));
    return pause(pauseMs, signal);
  }

  /** For the next attempt, after so many. */
  #optionsFor(deadlineMs: number, session?: string, attempts = 0): CallOptions {
    if (session !== undefined) {
      const metadata = { ...this.#options.metadata, [SESSION_METADATA]: session };
      const round = Math.floor(attempts / this.#endpoints.all.length);
      const halfMs = Math.min(ATTEMPT_MS_MAX, Math.max(ATTEMPT_MS_MIN, deadlineMs / 2));
      const attemptMs = Math.min(deadlineMs, round === 0 ? halfMs : ATTEMPT_MS_MAX * 2 ** round);
      return { deadlineMs: attemptMs, metadata };
    }
    return deadlineMs === this.#options.deadlineMs
      ? this.#options
      : { deadlineMs, metadata: this.#options.metadata };
  }
}

/** The outcome speaks for all attempts. */
function told(error: ClientError, isOpen: boolean): ClientError {
  return isOpen && error.outcome !== 'applied' ? error.withOutcome('unknown') : error;
}

function isAborted(signal: AbortSignal | undefined): signal is AbortSignal {
  return signal?.aborted === true;
}

function abortable(
  channel: GrpcChannel,
  path: string,
  bytes: Uint8Array,
  options: CallOptions,
  signal: AbortSignal,
): Promise<Uint8Array> {
  if (signal.aborted) return Promise.reject(new CallError(Code.CANCELED, ABORTED, false));
  return new Promise((resolve, reject) => {
    let call: ClientCall | null = null;
    const forget = onAbort(signal, () => call?.cancel());
    // The callback may come before there is a call.
    call = channel.unary(path, bytes, options, (error, answer) => {
      forget();
      if (answer === null) reject(error);
      else resolve(answer);
    });
  });
}

/** One attempt that failed. */
class Failure {
  readonly code: number;
  readonly message: string;
  /** false: surely no server has seen the request. */
  readonly sent: boolean;

  constructor(code: number, message: string, sent: boolean) {
    this.code = code;
    this.message = message;
    this.sent = sent;
  }

  /** A server that is gone, without leader or mute: the next call should try another. */
  get leavesEndpoint(): boolean {
    return this.code === Code.UNAVAILABLE || this.code === Code.DEADLINE_EXCEEDED;
  }

  toError(writes: boolean, endpoint: Endpoint): ClientError {
    const outcome = writes ? outcomeOf(this) : null;
    const { code, message: text } = this;
    return new ClientError({ code, text, outcome, endpoint: endpoint.address });
  }

  /** Given up by its caller; what was in the way before is worth telling. */
  aborted(writes: boolean, endpoint: Endpoint, { reason }: AbortSignal): ClientError {
    const text = this.code === Code.CANCELED ? ABORTED : `${ABORTED} (${this.message})`;
    const error = new Failure(Code.CANCELED, text, this.sent).toError(writes, endpoint);
    error.cause = reason;
    return error;
  }

  /** The deadline passed between two attempts; the reason of the last failure is worth telling. */
  outOfTime(writes: boolean, endpoint: Endpoint): ClientError {
    const { code, text } = plainErrors.deadlineExceeded;
    const why = this.message === text ? text : `${text} (${this.message})`;
    return new Failure(code, why, this.sent).toError(writes, endpoint);
  }
}
