// Keeps all watches of a client connected. They share one stream, because servers and proxies limit streams, and each
// stream costs etcd memory. If the stream is lost, they resume together on the next endpoint.

import { Code, etcdErrors } from '../../api/errors.ts';
import type { WatchResponse } from '../../api/watch.ts';
import { ClientError } from '../client-error.ts';
import { isTokenRefusal } from '../rpc/auth-token.ts';
import type { StreamConnector } from '../rpc/caller.ts';
import { isTransient } from '../rpc/failure.ts';
import { TrialStreams } from './trial-streams.ts';
import type { WatchHost } from './watch.ts';
import { type Subscriber, WatchStream } from './watch-stream.ts';

const RETRY_MS_MIN = 25;
const RETRY_MS_MAX = 1000;
/** The most consecutive authentications for one watch. After a rejected token, its replacement may be stale too. */
const SIGN_INS_MAX = 3;
/**
 * Status codes after which a watch can resume, on another server or later. Proxies end idle streams with all of them.
 */
const TRANSIENT_CODES: ReadonlySet<number> = new Set([
  Code.CANCELED,
  Code.UNKNOWN,
  Code.DEADLINE_EXCEEDED,
  Code.INTERNAL,
]);

export class Watches implements WatchHost {
  readonly #connector: StreamConnector;
  /** The stream of each watch; null for a watch that is waiting or suspended. */
  readonly #streams = new Map<Subscriber, WatchStream | null>();
  readonly #waiting = new Set<Subscriber>();
  readonly #signIns = new WeakMap<Subscriber, number>();
  readonly #trials = new TrialStreams(subscriber => this.add(subscriber));
  /**
   * Groups of waiting watches that each get their own trial stream. Mixing them with others would restart the
   * bisection.
   */
  readonly #trialGroups: (readonly Subscriber[])[] = [];
  /** The stream for new watches. A stream whose token has expired keeps its watches, but gets no new ones. */
  #current: WatchStream | null = null;
  #sharesStreams = true;
  #retry: NodeJS.Timeout | null = null;
  #retryMs = RETRY_MS_MIN;
  #isSigningIn = false;
  #isClosed = false;

  constructor(connector: StreamConnector) {
    this.#connector = connector;
  }

  add(subscriber: Subscriber): void {
    if (this.#isClosed) return subscriber.ended(null);
    this.#enqueue(subscriber);
    this.#assignStreams();
  }

  suspend(subscriber: Subscriber): void {
    this.#streams.get(subscriber)?.remove(subscriber);
    this.#streams.set(subscriber, null);
  }

  remove(subscriber: Subscriber): void {
    this.suspend(subscriber);
    this.#streams.delete(subscriber);
    this.#waiting.delete(subscriber);
    if (this.#waiting.size > 0 || this.#retry === null) return;
    clearTimeout(this.#retry);
    this.#retry = null;
  }

  close(): void {
    this.#isClosed = true;
    for (const subscriber of [...this.#streams.keys()]) subscriber.ended(null);
  }

  #enqueue(subscriber: Subscriber): void {
    this.suspend(subscriber);
    this.#waiting.add(subscriber);
  }

  /** Gives each waiting watch a stream. */
  #assignStreams(): void {
    if (this.#retry !== null || this.#isSigningIn || this.#waiting.size === 0) return;
    if (this.#connector.needsAuthentication()) return void this.#signIn();
    for (const group of this.#trialGroups.splice(0)) this.#assignToTrial(group);
    this.#assignToCurrent([...this.#waiting]);
  }

  #assignToTrial(group: readonly Subscriber[]): void {
    const shared = this.#current;
    this.#current = null;
    this.#assignToCurrent(group);
    if (this.#current !== null) this.#trials.add(this.#current);
    this.#current = shared;
  }

  #assignToCurrent(subscribers: readonly Subscriber[]): void {
    for (const subscriber of subscribers) {
      if (!this.#waiting.delete(subscriber)) continue;
      if (this.#current?.isOver !== false || !this.#sharesStreams) this.#current = this.#open();
      this.#streams.set(subscriber, this.#current);
      this.#current.add(subscriber);
    }
  }

  async #signIn(): Promise<void> {
    this.#isSigningIn = true;
    try {
      await this.#connector.signIn();
    } catch (error) {
      this.#failed([...this.#waiting], error as ClientError);
    }
    this.#isSigningIn = false;
    this.#assignStreams();
  }

  #open(): WatchStream {
    const stream: WatchStream = new WatchStream(this.#connector.open(), {
      created: subscriber => {
        this.#retryMs = RETRY_MS_MIN;
        this.#signIns.delete(subscriber);
        this.#trials.answered(stream, subscriber);
      },
      canceled: (subscriber, response) => this.#canceled(stream, subscriber, response),
      ignoresIds: () => this.#stopSharing(stream),
      unreadable: error => endAll(stream.subscribers, error),
      lost: error => this.#lost(stream, error),
    });
    return stream;
  }

  #stopSharing(stream: WatchStream): void {
    this.#sharesStreams = false;
    if (!stream.isSingle) for (const subscriber of stream.subscribers) this.add(subscriber);
  }

  #lost(stream: WatchStream, error: ClientError): void {
    if (isTokenRefusal(error.text)) {
      for (const subscriber of stream.subscribers) this.#refused(stream, subscriber, error);
      return;
    }
    if (isTooLarge(error) && !stream.isSingle) return this.#split(stream.subscribers);
    if (this.#trials.has(stream)) this.#trialGroups.push(stream.subscribers);
    if (isRetryable(error)) stream.open.failOver();
    this.#failed(stream.subscribers, error);
  }

  /**
   * An oversized message ends its stream without identifying the watch. Bisection finds that watch with few streams.
   */
  #split(subscribers: readonly Subscriber[]): void {
    const middle = subscribers.length >> 1;
    this.#trialGroups.push(subscribers.slice(0, middle), subscribers.slice(middle));
    for (const subscriber of subscribers) this.#enqueue(subscriber);
    this.#assignStreams();
  }

  #failed(subscribers: readonly Subscriber[], error: ClientError): void {
    if (!isRetryable(error)) return endAll(subscribers, error);
    for (const subscriber of subscribers) {
      this.#enqueue(subscriber);
      subscriber.interrupted(error);
    }
    if (this.#retry === null && this.#waiting.size > 0) this.#retryLater();
  }

  #retryLater(): void {
    this.#retry = setTimeout(() => {
      this.#retry = null;
      this.#assignStreams();
    }, this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
  }

  #canceled(
    stream: WatchStream,
    subscriber: Subscriber,
    { compactRevision, cancelReason }: WatchResponse,
  ): void {
    if (compactRevision !== 0) {
      const { code, text } = etcdErrors.compacted;
      const message = `${text}; changes before revision ${compactRevision} are gone: read the keys again`;
      return subscriber.ended(stream.errorOf(code, message));
    }
    const error = stream.errorOf(Code.FAILED_PRECONDITION, cancelReason || 'watch canceled');
    // etcd 3.4 also reports an expired token as "permission denied".
    const isDenied = cancelReason.endsWith(etcdErrors.permissionDenied.text);
    if (isDenied || isTokenRefusal(cancelReason)) this.#refused(stream, subscriber, error);
    else subscriber.ended(error);
  }

  /** A stream keeps the token with which it was opened, so a new token needs a new stream. */
  #refused(stream: WatchStream, subscriber: Subscriber, error: ClientError): void {
    const signIns = this.#signIns.get(subscriber) ?? 0;
    if (this.#current === stream) this.#current = null;
    if (signIns === SIGN_INS_MAX || !stream.open.dropToken()) return subscriber.ended(error);
    this.#signIns.set(subscriber, signIns + 1);
    this.add(subscriber);
  }
}

function isRetryable(error: unknown): boolean {
  return error instanceof ClientError && (TRANSIENT_CODES.has(error.code) || isTransient(error));
}

function isTooLarge({ code, text }: ClientError): boolean {
  return code === Code.RESOURCE_EXHAUSTED && text.includes('larger than max');
}

function endAll(subscribers: readonly Subscriber[], error: ClientError): void {
  for (const subscriber of subscribers) subscriber.ended(error);
}
