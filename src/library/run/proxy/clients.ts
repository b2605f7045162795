// The connections of clients and of other launchers. Each has one request at a time, so a pipelined one never overtakes.

import type { Socket } from 'node:net';
import { CLOSE, ownAnswer } from './headers.ts';
import { type Request, requestOf } from './heads.ts';
import { InvalidMessage, MessageReader } from './message-reader.ts';
import type { Proxies } from './proxies.ts';
import { type Sender, senderAt } from './sender.ts';

/** The time for which a client's connection may be idle. It is longer than load balancers keep one, so that they close it first. */
export const CLIENT_IDLE_MS = 620_000;
/** The application has its own limit for a slow body. */
const HEAD_MS = 60_000;
/** A closed connection is read until it is silent for this long. A reset could discard an answer that is on its way. */
const LINGER_MS = 5000;
const UNREAD_BYTES_MAX = 64 * 1024;
/** No HTTP request begins with this byte. */
const TLS_HANDSHAKE = 0x16;

export interface ClientListener {
  /** More bytes have arrived, or the client has ended its side. */
  clientSent(): void;
  clientDrained(): void;
  clientClosed(): void;
}

export interface ClientsHost {
  readonly proxies: Proxies;
  /** It must set the client's listener, and later call finish(). */
  requested(client: Client, request: Request): void;
  /** Takes a connection that begins with a TLS handshake. Null if the peers have no encryption. */
  readonly secure: ((socket: Socket) => void) | null;
}

export class Clients {
  readonly host: ClientsHost;
  readonly all = new Set<Client>();
  /** Those without a request, the longest idle one first. */
  readonly idle = new Set<Client>();
  readonly #max: number;

  constructor(host: ClientsHost, max: number) {
    this.host = host;
    this.#max = max;
  }

  /** At the limit, the longest idle connection makes room. Returns null if there is none. */
  accept(socket: Socket, isEncrypted: boolean): Client | null {
    if (this.all.size >= this.#max) this.idle.values().next().value?.destroy();
    if (this.all.size >= this.#max) {
      socket.destroy();
      return null;
    }
    const client = new Client(socket, isEncrypted, this);
    this.all.add(client);
    return client;
  }

  closeOverdue(now: number): void {
    for (const client of this.idle) if (now >= client.deadline) client.expire();
  }
}

export class Client {
  readonly socket: Socket;
  readonly isEncrypted: boolean;
  readonly sender: Sender;
  readonly reader = new MessageReader('requests');
  /** Null between requests. */
  listener: ClientListener | null = null;
  /** It sends no more, but may still read. */
  hasEnded = false;
  deadline = performance.now() + HEAD_MS;
  readonly #clients: Clients;
  #state: 'new' | 'open' | 'closing' = 'new';

  constructor(socket: Socket, isEncrypted: boolean, clients: Clients) {
    this.socket = socket;
    this.isEncrypted = isEncrypted;
    this.sender = senderAt(socket.remoteAddress ?? 'unknown', clients.host.proxies);
    this.#clients = clients;
    clients.idle.add(this);
    socket.on('data', this.#received).on('end', this.#ended);
    socket.on('drain', () => this.listener?.clientDrained());
    socket.on('error', () => {}).on('close', () => this.destroy());
  }

  /** For a port of --tcp, whose bytes are neither HTTP nor another launcher's handshake. Set `listener` in the same turn. */
  skipHttp(): void {
    this.#state = 'open';
    this.#clients.idle.delete(this);
  }

  /** Call it after reading from `reader`. */
  adjustFlow(): void {
    if (this.reader.unreadBytes > UNREAD_BYTES_MAX) this.socket.pause();
    else if (this.socket.isPaused()) this.socket.resume();
  }

  /** The answer has left. */
  finish(closes: boolean): void {
    this.listener = null;
    if (this.socket.destroyed) return;
    this.#clients.idle.add(this);
    if (closes || !this.reader.isAtHead) return this.#close('');
    this.deadline = performance.now() + CLIENT_IDLE_MS;
    this.#readRequest();
  }

  expire(): void {
    if (this.#state === 'closing' || !this.reader.hasPartialHead) this.destroy();
    else this.#close(ownAnswer(408, 'The headers of the request took too long.', CLOSE));
  }

  /** As destroy(), but the client can tell that from an orderly close. */
  reset(): void {
    const { socket } = this;
    if (!this.isEncrypted && !socket.destroyed && socket.writable) socket.resetAndDestroy();
    this.destroy();
  }

  destroy(): void {
    const { listener } = this;
    this.listener = null;
    this.#forget();
    this.socket.destroy();
    listener?.clientClosed();
  }

  readonly #received = (bytes: Buffer): void => {
    if (this.#state === 'closing') {
      this.deadline = performance.now() + LINGER_MS;
      return;
    }
    if (this.#state === 'new' && this.#passesToTls(bytes)) return;
    this.#state = 'open';
    this.reader.push(bytes);
    this.#advance();
  };

  readonly #ended = (): void => {
    this.hasEnded = true;
    if (this.#state !== 'closing') this.#advance();
  };

  #advance(): void {
    if (this.listener === null) this.#readRequest();
    else this.listener.clientSent();
    if (this.#state !== 'closing') this.adjustFlow();
  }

  #passesToTls(bytes: Buffer): boolean {
    const { secure } = this.#clients.host;
    if (secure === null || this.isEncrypted || bytes[0] !== TLS_HANDSHAKE) return false;
    this.#forget();
    this.socket.off('data', this.#received).off('end', this.#ended).pause().unshift(bytes);
    secure(this.socket);
    return true;
  }

  #readRequest(): void {
    const { reader } = this;
    let request: Request | null;
    try {
      const head = reader.head();
      request = head && requestOf(head);
    } catch (error) {
      if (!(error instanceof InvalidMessage)) throw error;
      const text = `The request is not valid: ${error.message}.`;
      return this.#close(ownAnswer(error.status, text, CLOSE));
    }
    if (request !== null) {
      reader.expectBody(request.framing);
      this.#clients.idle.delete(this);
      this.#clients.host.requested(this, request);
    } else if (this.hasEnded) return this.#close('');
    else if (reader.hasPartialHead)
      this.deadline = Math.min(this.deadline, performance.now() + HEAD_MS);
    this.adjustFlow();
  }

  #close(lastAnswer: string): void {
    this.#state = 'closing';
    this.deadline = performance.now() + LINGER_MS;
    this.socket.end(lastAnswer).resume();
  }

  #forget(): void {
    this.#clients.all.delete(this);
    this.#clients.idle.delete(this);
  }
}
