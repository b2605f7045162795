// One request of the gateway: JSON in, a gRPC call, JSON out. Each side is read only as fast as the other takes it.

import type { CallerConnection, ClientStream } from '../../grpc/calls.ts';
import type { HttpExchange } from '../../grpc/server/http-call.ts';
import { Status, StatusError } from '../../grpc/status.ts';
import type { Caller, RequestScheduler, Step } from '../scheduling/request-scheduler.ts';
import { badRequest, fromJson } from './from-json.ts';
import { type Failure, sendError, sendErrorLine } from './json-errors.ts';
import { JsonObjects } from './json-objects.ts';
import type { Route } from './routes.ts';
import { toJson } from './to-json.ts';

/** The limits for one step of writing a response, in JSON fragments and in characters. */
const STEP_PIECES = 2000;
const STEP_CHARS = 256 * 1024;

export interface RelayParts {
  readonly exchange: HttpExchange;
  readonly route: Route;
  readonly call: ClientStream;
  /** The connection to which the relay's buffered bytes are charged. */
  readonly connection: CallerConnection;
  readonly work: RequestScheduler;
  /** The scheduler's caller, shared by all requests of this client. */
  readonly caller: Caller;
  readonly bodyBytesMax: number;
  ended(): void;
}

/** A response message that is being written as JSON. */
interface Answer {
  readonly message: Uint8Array;
  pieces: Iterator<string, void>;
  /** The JSON bytes counted so far while its length is needed and not yet known; otherwise null. */
  countedBytes: number | null;
}

export class Relay {
  readonly #parts: RelayParts;
  readonly #objects: JsonObjects;
  #unreadBytes = 0;
  #hasRequest = false;
  #answer: Answer | null = null;
  /** Set when the call has ended. */
  #outcome: Failure | 'ok' | null = null;
  #isOver = false;

  constructor(parts: RelayParts) {
    this.#parts = parts;
    this.#objects = new JsonObjects(parts.bodyBytesMax);
    const { exchange, call } = parts;
    exchange.onData = chunk => this.#received(chunk);
    exchange.onEnd = () => this.#whenScheduled(() => this.#endRequest());
    exchange.onCancel = () => this.#release();
    call.onDrain = () => exchange.resume();
    call.onMessage = message => this.#beginAnswer(message);
    call.onEnd = error => this.#end(error ?? 'ok');
  }

  abort(): void {
    this.#release();
    this.#parts.exchange.abort();
  }

  #received(chunk: Uint8Array): void {
    if (this.#isOver) return;
    this.#holdUnread(chunk.length);
    this.#whenScheduled(() => {
      const before = this.#objects.bytes;
      this.#read(chunk);
      this.#holdUnread(this.#objects.bytes - before - chunk.length);
    });
  }

  /** Parses a chunk of the body. Unless the call is bidirectional, only the first JSON object is used. */
  #read(chunk: Uint8Array): void {
    const { route, call, exchange } = this.#parts;
    if (this.#hasRequest && route.kind !== 'bidi') return;
    for (const text of this.#objects.take(chunk)) {
      this.#hasRequest = true;
      const hasRoom = call.send(fromJson(route.request, text));
      if (route.kind !== 'bidi') return;
      if (!hasRoom) exchange.pause();
    }
  }

  #endRequest(): void {
    const { route, call } = this.#parts;
    if (this.#objects.bytes > 0) throw badRequest('the body ends inside of a JSON object');
    if (!this.#hasRequest && route.kind !== 'bidi') call.send(new Uint8Array());
    call.halfClose();
  }

  #whenScheduled(run: () => void): void {
    const { work, caller } = this.#parts;
    const guarded = (): void => {
      try {
        if (this.#outcome === null) run();
      } catch (error) {
        this.#end(
          error instanceof StatusError ? error : { code: Status.INTERNAL, message: String(error) },
        );
      }
    };
    if (work.hasTimeFor(caller)) guarded();
    else work.enqueue(caller, guarded);
  }

  #beginAnswer(message: Uint8Array): void {
    if (this.#isOver) return;
    const { call, route, connection, exchange } = this.#parts;
    call.pause();
    connection.holdUnsent(message.length);
    const needsLength = route.kind !== 'unary' && exchange.beginChunk !== undefined;
    const pieces = this.#piecesOf(message);
    this.#answer = { message, pieces, countedBytes: needsLength ? 0 : null };
    this.#scheduleWrite();
  }

  #piecesOf(message: Uint8Array): Iterator<string, void> {
    const { route } = this.#parts;
    const json = toJson(route.response, message);
    return route.kind === 'unary' ? json : resultLine(json);
  }

  /** Schedules the next write. Deferred, because the caller may be the step that wrote the previous response. */
  #scheduleWrite(): void {
    const { exchange, work, caller } = this.#parts;
    exchange.onDrain = null;
    queueMicrotask(() => work.runJob(caller, this.#writeSome));
  }

  readonly #writeSome: Step = () => {
    if (this.#answer === null) return null;
    const { exchange, route } = this.#parts;
    const { text, isLast } = takeText(this.#answer.pieces);
    if (this.#count(this.#answer, text, isLast)) return this.#writeSome;
    if (isLast && route.kind === 'unary') this.#finish(text);
    else if (text === '') this.#endAnswer();
    else if (exchange.write(text)) return this.#writeSome;
    else exchange.onDrain = () => this.#scheduleWrite();
    return null;
  };

  /**
   * Clients such as etcd3gw parse each HTTP chunk as one message. A message that takes several steps is converted
   * twice, first only for the length of its chunk, so its JSON is never in memory as a whole.
   * Returns false if `text` is to be written.
   */
  #count(answer: Answer, text: string, isLast: boolean): boolean {
    if (answer.countedBytes === null) return false;
    if (isLast && answer.countedBytes === 0) {
      answer.countedBytes = null;
      return false;
    }
    answer.countedBytes += Buffer.byteLength(text);
    if (!isLast) return true;
    this.#parts.exchange.beginChunk?.(answer.countedBytes);
    answer.countedBytes = null;
    answer.pieces = this.#piecesOf(answer.message);
    return true;
  }

  #endAnswer(): void {
    this.#dropAnswer();
    if (this.#outcome === null) this.#parts.call.resume();
    else this.#end(this.#outcome);
  }

  #end(outcome: Failure | 'ok'): void {
    this.#outcome ??= outcome;
    if (this.#answer !== null || this.#isOver) return;
    if (outcome === 'ok') return this.#finish('');
    this.#release();
    (this.#parts.route.kind === 'unary' ? sendError : sendErrorLine)(this.#parts.exchange, outcome);
  }

  #finish(text: string): void {
    this.#release();
    this.#parts.exchange.end(text);
  }

  #release(): void {
    if (this.#isOver) return;
    this.#holdUnread(-this.#unreadBytes);
    this.#isOver = true;
    this.#dropAnswer();
    this.#parts.call.cancel();
    this.#parts.ended();
  }

  #dropAnswer(): void {
    if (this.#answer !== null) this.#parts.connection.holdUnsent(-this.#answer.message.length);
    this.#answer = null;
  }

  #holdUnread(bytes: number): void {
    if (this.#isOver) return;
    this.#unreadBytes += bytes;
    this.#parts.connection.holdPending(bytes);
  }
}

function* resultLine(json: Iterable<string>): Generator<string, void> {
  yield '{"result":';
  yield* json;
  yield '}\n';
}

function takeText(pieces: Iterator<string, void>): { text: string; isLast: boolean } {
  let text = '';
  for (let i = 0; i < STEP_PIECES && text.length < STEP_CHARS; i++) {
    const { value, done } = pieces.next();
    if (done) return { text, isLast: true };
    text += value;
  }
  return { text, isLast: false };
}
