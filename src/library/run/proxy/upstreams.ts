// The proxy's connections to the application and to the active launcher, and the pool of those that are idle.

import { Socket } from 'node:net';
import { isPlainGet, isRepeatable, type Request } from './heads.ts';
import type { KeepAlive } from './keep-alive.ts';
import { MessageReader } from './message-reader.ts';

/** An application that has been blocked closes its idle connections, also those on which a request has just arrived. */
const APPLICATION_IDLE_MS = 50;
const LAUNCHER_IDLE_MS = 5000;
/** The side that closes first can't bind its port again for a minute, and Linux has 28,000 ports. A reset frees it. */
const TIME_WAIT = { ms: 60_000, countMax: 5000 };

export interface Destination {
  /** Connections of the same name are interchangeable. */
  readonly name: string;
  /** The name of those that belong to this client's connection. */
  readonly ownName: string;
  readonly isApplication: boolean;
  /** Absent for a launcher, which says when it closes a connection. */
  readonly keepAlive?: KeepAlive | undefined;
  dial(ready: () => void): Socket;
}

export interface UpstreamListener {
  upstreamConnected(): void;
  upstreamSent(): void;
  upstreamDrained(): void;
  /** The socket has been destroyed. */
  upstreamEnded(error: Error | null): void;
}

type Callback = (error?: Error | null) => void;

/**
 * A socket that ignores failed writes. A server may answer and close before it has read the body, as with 403 or 413. A
 * failed write would destroy the socket with that answer unread, so only the reading side ends the connection.
 */
export class ReadingSocket extends Socket {
  override _write(chunk: unknown, encoding: BufferEncoding, done: Callback): void {
    super._write(chunk, encoding, () => done());
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], done: Callback): void {
    super._writev!(chunks, () => done());
  }
}

export class Upstream {
  readonly socket: Socket;
  readonly destination: Destination;
  readonly reader = new MessageReader('answers');
  /** Null while it is idle. */
  listener: UpstreamListener | null = null;
  isConnected = false;
  /** The key under which it waits in the pool. */
  key: string;
  usableUntil = 0;
  /** It has been released after an answer, and has got no byte since. */
  isUnconfirmed = false;
  /** The server has closed it while it was unconfirmed, and not in answer to the end of the proxy's side. */
  wasClosedSilently = false;

  constructor(destination: Destination) {
    this.destination = destination;
    this.key = destination.name;
    this.socket = destination.dial(() => {
      this.isConnected = true;
      this.listener?.upstreamConnected();
    });
    this.socket.on('data', (bytes: Buffer) => {
      if (this.listener === null) return void this.socket.destroy();
      if (this.isUnconfirmed) destination.keepAlive?.answeredAgain();
      this.isUnconfirmed = false;
      this.reader.push(bytes);
      this.listener.upstreamSent();
    });
    this.socket.on('drain', () => this.listener?.upstreamDrained());
    this.socket.on('end', () => this.#ended(null)).on('error', error => this.#ended(error));
  }

  #ended(error: Error | null): void {
    this.wasClosedSilently = this.isUnconfirmed && !this.socket.writableEnded;
    if (this.wasClosedSilently) this.destination.keepAlive?.closedSilently();
    this.socket.destroy();
    this.listener?.upstreamEnded(error);
  }
}

export class Upstreams {
  /** The last one of each list is the most recently used. */
  readonly #idle = new Map<string, Upstream[]>();
  readonly #max: number;
  #count = 0;
  #closed = { count: 0, since: 0 };

  /** @param max At this number of connections, idle ones make room for new ones. */
  constructor(max: number) {
    this.#max = max;
  }

  /**
   * After anything but a plain GET, the connection belongs to its client. An application that leaves a body unread, sends one
   * in answer to HEAD, or fails after its answer would otherwise harm another client's request.
   */
  take(destination: Destination, request: Request): Upstream {
    const { name, ownName, keepAlive } = destination;
    const mayReuse = keepAlive?.allowsReuse(isRepeatable(request)) ?? true;
    const idle = mayReuse ? (this.#reuse(ownName) ?? this.#reuse(name)) : undefined;
    const upstream = idle ?? this.open(destination);
    if (!isPlainGet(request)) upstream.key = ownName;
    return upstream;
  }

  open(destination: Destination): Upstream {
    if (this.#count >= this.#max) this.closeIdle(Number.POSITIVE_INFINITY);
    const upstream = new Upstream(destination);
    this.#count += 1;
    upstream.socket.on('close', () => this.#count--);
    return upstream;
  }

  release(upstream: Upstream, isReusable: boolean): void {
    const { socket, destination, key, reader } = upstream;
    upstream.listener = null;
    if (!isReusable || reader.unreadBytes > 0 || !socket.writable) return void socket.destroy();
    const idleMs = destination.isApplication ? APPLICATION_IDLE_MS : LAUNCHER_IDLE_MS;
    upstream.usableUntil = performance.now() + idleMs;
    upstream.isUnconfirmed = true;
    if (socket.isPaused()) socket.resume();
    const list = this.#idle.get(key);
    if (list === undefined) this.#idle.set(key, [upstream]);
    else list.push(upstream);
  }

  /** Closes the connections that are no longer usable at this time. */
  closeIdle(at: number): void {
    for (const [key, list] of this.#idle) {
      while (list[0] !== undefined && at >= list[0].usableUntil) this.#close(list.shift()!);
      if (list.length === 0) this.#idle.delete(key);
    }
  }

  #reuse(key: string): Upstream | undefined {
    const list = this.#idle.get(key);
    for (let one = list?.pop(); one !== undefined; one = list!.pop()) {
      if (!one.socket.destroyed && performance.now() < one.usableUntil) return one;
      this.#close(one);
    }
    return undefined;
  }

  /** Some servers log each reset, so it is the exception. */
  #close({ socket, destination }: Upstream): void {
    if (socket.destroyed) return;
    const now = performance.now();
    if (now - this.#closed.since >= TIME_WAIT.ms) this.#closed = { count: 0, since: now };
    if (destination.isApplication && ++this.#closed.count > TIME_WAIT.countMax)
      socket.resetAndDestroy();
    else socket.destroy();
  }
}
