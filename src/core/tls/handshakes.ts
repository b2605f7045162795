// Server-side TLS handshakes: takes the raw sockets that a listener has accepted, and emits them as TLS sockets once
// their handshake has succeeded.

import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket, type TlsOptions } from 'node:tls';
import type { Credentials } from './credentials.ts';
import { tlsProblem } from './problems.ts';
import type { Reloadable } from './reloadable.ts';

export interface HandshakeEvents {
  secured(socket: TLSSocket): void;
  /** Called at most once in five seconds, because anyone can cause a failure. The socket is already closed. */
  failed(why: string, remote: string | undefined): void;
}

const FAILURES_EVERY_MS = 5000;

export class Handshakes {
  readonly #server: Server;
  readonly #credentials: Reloadable<Credentials> | null;
  readonly #pendingMax: number;
  #used: Credentials | null;
  readonly #pending = new Map<string, Socket>();
  readonly #events: HandshakeEvents;
  #failedAtMs = Number.NEGATIVE_INFINITY;

  /** @param pendingMax With this many handshakes in progress, the oldest is closed to make room for a new one. */
  constructor(
    options: TlsOptions,
    credentials: Reloadable<Credentials> | null,
    events: HandshakeEvents,
    pendingMax = Number.POSITIVE_INFINITY,
  ) {
    this.#events = events;
    this.#credentials = credentials;
    this.#used = credentials?.current ?? null;
    this.#pendingMax = pendingMax;
    this.#server = createServer({ ...this.#used?.options, ...options });
    this.#server.on('secureConnection', socket => {
      this.#pending.delete(nameOf(socket));
      const refusal = this.#used?.refusal(socket) ?? null;
      if (refusal === null) return events.secured(socket);
      const remote = socket.remoteAddress;
      socket.destroy();
      this.#failed(refusal, remote);
    });
    this.#server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      const remote = socket.remoteAddress;
      socket.destroy();
      // A rejected certificate looks like a disconnect by the peer, except for `authorizationError`.
      const refused = socket.authorizationError as unknown as string | null | undefined;
      if (refused) this.#failed(reasonOf({ code: refused, message: refused }), remote);
      // A reset is not reported: TCP health checks connect and disconnect at once.
      else if (error.code !== 'ECONNRESET') this.#failed(reasonOf(error), remote);
    });
  }

  accept(socket: Socket): void {
    this.#useNewest();
    if (this.#pending.size >= this.#pendingMax) {
      const [oldest] = this.#pending.values();
      oldest?.destroy();
    }
    const name = nameOf(socket);
    this.#pending.set(name, socket);
    socket.once('close', () => {
      if (this.#pending.get(name) === socket) this.#pending.delete(name);
    });
    this.#server.emit('connection', socket);
  }

  /** Closes the sockets whose handshake is still in progress. */
  close(): void {
    for (const socket of this.#pending.values()) socket.destroy();
  }

  #failed(why: string, remote: string | undefined): void {
    const now = performance.now();
    if (now - this.#failedAtMs < FAILURES_EVERY_MS) return;
    this.#failedAtMs = now;
    this.#events.failed(why, remote);
  }

  #useNewest(): void {
    const newest = this.#credentials?.current ?? null;
    if (newest === null || newest === this.#used) return;
    this.#used = newest;
    this.#server.setSecureContext(newest.options);
  }
}

/** A key that is the same for a raw socket and the TLS socket that wraps it. */
function nameOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/** Prefers `reason` for OpenSSL's errors, whose message is cluttered with source file names and numbers. */
function reasonOf(error: { code?: string | undefined; message: string; reason?: string }): string {
  return tlsProblem(error) ?? error.reason ?? error.message;
}
