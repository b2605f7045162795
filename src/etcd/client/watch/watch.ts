// A watch, as an async iterator of changes. If its connection is lost, it resumes on the next endpoint after the last
// revision that it received, so every change is delivered once and in order.

import { onAbort } from '../../../core/base/abort.ts';
import { captureContext } from '../../../core/base/system-context.ts';
import type { Event, KeyValue, ResponseHeader } from '../../api/common.ts';
import { EventType } from '../../api/common.ts';
import { etcdErrors } from '../../api/errors.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { type WatchCreateRequest, WatchFilter, type WatchResponse } from '../../api/watch.ts';
import { emptyWatchCreateRequest, encodeWatchCreateRequest } from '../../api/watch-codec.ts';
import { ClientError } from '../client-error.ts';
import { stripKeys } from '../rpc/prefix.ts';
import type { Subscriber } from './watch-stream.ts';

/** A change of one key. After a deletion `kv` has the key and modRevision only. */
export interface WatchEvent {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  /** Null unless `prevKv` was requested, and also if the key is new or its history was compacted. */
  readonly prevKv: KeyValue | null;
}

/** A batch of changes. The changes of one revision are never split across updates. */
export interface WatchUpdate {
  /** All changes up to this revision have now been delivered. */
  readonly revision: number;
  /** Empty for a progress notification. */
  readonly events: readonly WatchEvent[];
}

export interface WatchOptions {
  /** The first revision to deliver, past or future. Default: the next one. */
  readonly startRevision?: number;
  /** Includes the key's previous value with each change. Default false. */
  readonly prevKv?: boolean;
  /** Leave out changes of this type. Default: none are left out. */
  readonly without?: 'put' | 'delete';
  /** Delivers periodic progress notifications (updates without events) while nothing changes. Default false. */
  readonly progress?: boolean;
  /** Called when a server has accepted the watch: initially, and after each `onDisconnect`. */
  readonly onConnect?: (header: ResponseHeader | null) => void;
  /** Called when the watch has lost its server, or finds none. It keeps retrying, and misses no change. */
  readonly onDisconnect?: (error: ClientError) => void;
  /** Ends the watch: the iterator is then done. */
  readonly signal?: AbortSignal;
}

/** The client operations that a watch needs. */
export interface WatchHost {
  /** Starts or resumes the watch on a server. */
  add(subscriber: Subscriber): void;
  /** Stops the watch until add() is called again. */
  suspend(subscriber: Subscriber): void;
  remove(subscriber: Subscriber): void;
}

/**
 * A watch is suspended once this many updates and bytes are unread. Its stream is shared, so pausing the stream would
 * block other watches and locks.
 */
const UNREAD_UPDATES_MAX = 64;
const UNREAD_BYTES_MAX = 1024 * 1024;
/** The memory that an event takes in addition to its key and value. */
const EVENT_BYTES = 200;

type Reader = {
  resolve(result: IteratorResult<WatchUpdate, undefined>): void;
  reject(error: unknown): void;
};

export class Watch implements AsyncIterableIterator<WatchUpdate>, AsyncDisposable {
  /** The context of the call of watch(). The connection belongs to whichever call opened it. */
  readonly #inContext = captureContext();
  readonly #host: WatchHost;
  readonly #options: WatchOptions;
  readonly #subscriber: Subscriber;
  /** The length of the namespace's prefix, which is removed from keys. */
  readonly #prefixBytes: number;
  #forget = () => {};
  #settleReady: (error: ClientError | null) => void = () => {};
  /** The next revision to receive; 0 until the server has said where the watch starts. */
  #next: number;
  readonly #unread: WatchUpdate[] = [];
  #unreadBytes = 0;
  #isSuspended = false;
  /** Null before the first attempt has ended. */
  #isConnected: boolean | null = null;
  readonly #readers: Reader[] = [];
  #fragments: Event[] = [];
  /** Null while the watch is active. */
  #end: { readonly error: ClientError | null } | null = null;
  /**
   * Resolves when a server has accepted the watch, so that all later changes are delivered, or when the watch ends.
   * Rejects if the watch is refused.
   */
  readonly ready = new Promise<void>((resolve, reject) => {
    this.#settleReady = error => (error === null ? resolve() : reject(error));
  });

  constructor(
    host: WatchHost,
    range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
    options: WatchOptions,
    prefixBytes: number,
  ) {
    this.#host = host;
    this.#options = { ...options };
    this.#prefixBytes = prefixBytes;
    this.#next = options.startRevision ?? 0;
    this.#subscriber = this.#subscriberOf({ ...range, ...requestOf(options) });
    this.ready.catch(() => {}); // the loop gets the same error
    this.#forget = onAbort(options.signal, () => void this.return());
    if (this.#end === null) host.add(this.#subscriber);
  }

  /** Rejects with a ClientError when the watch can't go on: its next revision was compacted, or it is not permitted. */
  next(): Promise<IteratorResult<WatchUpdate, undefined>> {
    const update = this.#unread.shift();
    if (update !== undefined) {
      this.#unreadBytes -= bytesIn(update);
      if (this.#isSuspended && this.#unread.length <= UNREAD_UPDATES_MAX / 2) this.#resume();
      return Promise.resolve({ done: false, value: update });
    }
    if (this.#end !== null) return this.#last(this.#end.error);
    return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
  }

  /** Ends the watch, and drops unread updates. */
  return(): Promise<IteratorResult<WatchUpdate, undefined>> {
    this.#unread.length = 0;
    this.#finish(null);
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  /** Returns the iterator's final result. An error is thrown once; after that the iterator is done. */
  #last(error: ClientError | null): Promise<IteratorResult<WatchUpdate, undefined>> {
    this.#end = { error: null };
    return error === null
      ? Promise.resolve({ done: true, value: undefined })
      : Promise.reject(error);
  }

  #subscriberOf(request: WatchCreateRequest): Subscriber {
    return {
      request: () => ({ ...request, startRevision: this.#next }),
      received: response => (response.created ? this.#created(response) : this.#changed(response)),
      interrupted: error => this.#interrupted(error),
      ended: error => (error === null ? void this.return() : this.#finish(error)),
    };
  }

  #created({ header }: WatchResponse): void {
    this.#fragments = [];
    // Fix the start revision now, so that the watch can resume from it on any server.
    if (this.#next === 0) this.#next = (header?.revision ?? 0) + 1;
    if (this.#isConnected !== true) this.#callBack(() => this.#options.onConnect?.(header));
    this.#isConnected = true;
    this.#settleReady(null);
  }

  #interrupted(error: ClientError): void {
    if (this.#isConnected !== false) this.#callBack(() => this.#options.onDisconnect?.(error));
    this.#isConnected = false;
  }

  /** Deferred, so that a callback that throws can't break the connection. */
  #callBack(callback: () => void): void {
    queueMicrotask(() => this.#inContext(callback));
  }

  #changed(response: WatchResponse): void {
    for (const event of response.events) this.#fragments.push(event);
    if (response.fragment) return;
    const events = this.#fragments.map(event => eventOf(event, this.#prefixBytes));
    this.#fragments = [];
    // While a watch catches up, a server's header may be ahead of what it has sent.
    const revision = events.at(-1)?.kv.modRevision ?? response.header?.revision ?? 0;
    this.#next = Math.max(this.#next, revision + 1);
    if (events.length > 0 || this.#options.progress) this.#deliver({ revision, events });
  }

  #deliver(update: WatchUpdate): void {
    const reader = this.#readers.shift();
    if (reader !== undefined) return reader.resolve({ done: false, value: update });
    this.#unread.push(update);
    this.#unreadBytes += bytesIn(update);
    if (this.#unread.length < UNREAD_UPDATES_MAX || this.#unreadBytes < UNREAD_BYTES_MAX) return;
    this.#isSuspended = true;
    this.#host.suspend(this.#subscriber);
  }

  #resume(): void {
    this.#isSuspended = false;
    if (this.#end === null) this.#host.add(this.#subscriber);
  }

  #finish(error: ClientError | null): void {
    if (this.#end !== null) return;
    this.#end = { error };
    this.#host.remove(this.#subscriber);
    this.#forget();
    this.#settleReady(error);
    const [first, ...others] = this.#readers.splice(0);
    if (first === undefined) return;
    this.#last(error).then(first.resolve, first.reject);
    for (const reader of others) reader.resolve({ done: true, value: undefined });
  }
}

/** Whether the error means that the revision requested by a watch or read has been compacted. */
export function isCompacted(error: unknown): boolean {
  return error instanceof ClientError && error.text.startsWith(etcdErrors.compacted.text);
}

/**
 * Builds the create request. Test-encodes it, so that bad options throw a TypeError now, while the caller can catch it.
 */
function requestOf({ startRevision = 0, prevKv = false, without }: WatchOptions) {
  const filters =
    without === undefined
      ? []
      : { put: [WatchFilter.NOPUT], delete: [WatchFilter.NODELETE] }[without];
  if (filters === undefined)
    throw new TypeError(`without must be 'put' or 'delete', not ${without}`);
  // Progress notifications move an idle watch past compactions, so that it can resume on another server.
  const request = {
    startRevision,
    prevKv,
    filters,
    progressNotify: true,
    watchId: 0,
    fragment: true,
  };
  toBytes(encodeWatchCreateRequest, { ...emptyWatchCreateRequest(), ...request });
  return request;
}

function eventOf({ type, kv, prevKv }: Event, prefixBytes: number): WatchEvent {
  if (prefixBytes > 0) stripKeys([kv, prevKv], prefixBytes);
  return { type: type === EventType.DELETE ? 'delete' : 'put', kv: kv!, prevKv };
}

function bytesIn({ events }: WatchUpdate): number {
  let bytes = EVENT_BYTES;
  for (const { kv, prevKv } of events) {
    bytes += EVENT_BYTES + kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
  }
  return bytes;
}
