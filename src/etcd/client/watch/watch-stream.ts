// One gRPC stream that multiplexes many watches, identified by ids that the client chooses.

import { Code } from '../../api/errors.ts';
import { ProtoError } from '../../api/proto-error.ts';
import { toBytes } from '../../api/proto-writer.ts';
import type { WatchCreateRequest, WatchRequest, WatchResponse } from '../../api/watch.ts';
import { decodeWatchResponse } from '../../api/watch-codec.ts';
import { encodeWatchRequest } from '../../api/watch-request-codec.ts';
import { ClientError } from '../client-error.ts';
import type { OpenStream } from '../rpc/caller.ts';

/** The interface through which a stream serves one watch. */
export interface Subscriber {
  /** Returns the create request, starting at the first revision that the watch has not received. */
  request(): WatchCreateRequest;
  received(response: WatchResponse): void;
  /** Called when the watch has lost its server. It will be resumed on another. */
  interrupted(error: ClientError): void;
  /** Called when the watch has ended permanently. The error is null if the client was closed. */
  ended(error: ClientError | null): void;
}

export interface StreamEvents {
  created(subscriber: Subscriber): void;
  /** The server has refused or ended one watch. */
  canceled(subscriber: Subscriber, response: WatchResponse): void;
  /** Called if the server assigns its own watch ids, out of request order, as etcd's gRPC proxy does. */
  ignoresIds(): void;
  unreadable(error: ClientError): void;
  lost(error: ClientError): void;
}

/** Far from the ids that servers choose, which count from 0. */
const FIRST_ID = 2 ** 40;
/** The watch id in a refusal, and in responses about the whole stream. */
const NO_ID = -1;

export class WatchStream {
  readonly open: OpenStream;
  isOver = false;
  readonly #events: StreamEvents;
  readonly #byId = new Map<number, Subscriber>();
  readonly #ids = new Map<Subscriber, number>();
  /** The ids of unanswered create requests, oldest first. */
  readonly #pendingCreates = new Set<number>();
  #nextId = FIRST_ID;

  constructor(open: OpenStream, events: StreamEvents) {
    this.open = open;
    this.#events = events;
    open.stream.onMessage = message => this.#received(message);
    open.stream.onEnd = error => {
      if (this.isOver) return;
      this.isOver = true;
      events.lost(this.errorOf(error?.code ?? Code.UNAVAILABLE, error?.message ?? 'stream ended'));
    };
  }

  get subscribers(): Subscriber[] {
    return [...this.#ids.keys()];
  }

  /** Whether the stream has only ever carried one watch, so that all responses belong to that watch. */
  get isSingle(): boolean {
    return this.#nextId === FIRST_ID + 1;
  }

  add(subscriber: Subscriber): void {
    const watchId = this.#nextId++;
    this.#byId.set(watchId, subscriber);
    this.#ids.set(subscriber, watchId);
    this.#pendingCreates.add(watchId);
    this.#send({ kind: 'create', create: { ...subscriber.request(), watchId } });
  }

  /** Removes a watch, and closes the stream if that was its last. */
  remove(subscriber: Subscriber): void {
    const watchId = this.#ids.get(subscriber)!;
    this.#ids.delete(subscriber);
    this.#byId.delete(watchId);
    if (this.#ids.size > 0) return this.#send({ kind: 'cancel', cancel: { watchId } });
    this.isOver = true;
    this.open.stream.cancel();
  }

  errorOf(code: number, text: string): ClientError {
    return new ClientError({ code, text, outcome: null, endpoint: this.open.endpoint });
  }

  #send(request: WatchRequest): void {
    this.open.stream.send(toBytes(encodeWatchRequest, request));
  }

  #received(message: Uint8Array): void {
    const response = this.#decoded(message);
    if (response === null) return;
    const id = response.created ? this.#answered(response) : response.watchId;
    const subscriber = this.#byId.get(this.isSingle ? FIRST_ID : id);
    if (subscriber === undefined) return;
    if (response.canceled) return this.#events.canceled(subscriber, response);
    if (response.created) this.#events.created(subscriber);
    subscriber.received(response);
  }

  /** Returns the id of the watch that a create response is for. A refusal has no id, but responses arrive in order. */
  #answered({ watchId }: WatchResponse): number {
    const [oldest = NO_ID] = this.#pendingCreates;
    const id = watchId === NO_ID ? oldest : watchId;
    if (!this.#pendingCreates.delete(id)) this.#events.ignoresIds();
    return id;
  }

  #decoded(message: Uint8Array): WatchResponse | null {
    try {
      const response = decodeWatchResponse(message);
      if (response.events.some(({ kv }) => kv === null))
        throw new ProtoError('an event without a key');
      return response;
    } catch (error) {
      if (!(error instanceof ProtoError)) throw error;
      this.#events.unreadable(
        this.errorOf(Code.INTERNAL, `cannot decode the response: ${error.message}`),
      );
      return null;
    }
  }
}
