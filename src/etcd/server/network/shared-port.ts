// A port that is listed with both http and https. The first byte of each connection tells which it speaks.

import type { Socket } from 'node:net';
import { isSecure, socketFileOf } from '../config/config.ts';

type Accept = (socket: Socket) => void;

/** The record type of a TLS handshake. Neither HTTP/1.1 nor HTTP/2 begins with this byte. */
const TLS_HANDSHAKE = 0x16;
/** A connection that sends nothing for this long is closed. */
const FIRST_BYTE_MS = 10_000;

/** Whether the URLs are the plain and the TLS form of one address. Port 0 gives each URL a port of its own. */
export function sharePort(one: string, other: string): boolean {
  const address = (url: string) => url.replace(/^(http|unix)s?:\/\/|\/$/g, '$1');
  const isAnyPort = socketFileOf(one) === null && address(one).endsWith(':0');
  return isSecure(one) !== isSecure(other) && address(one) === address(other) && !isAnyPort;
}

export class SharedPort {
  readonly #plain: Accept;
  readonly #secure: Accept;
  readonly #silent = new Set<Socket>();

  constructor(plain: Accept, secure: Accept) {
    this.#plain = plain;
    this.#secure = secure;
  }

  accept(socket: Socket): void {
    const close = () => socket.destroy();
    const timer = setTimeout(close, FIRST_BYTE_MS).unref();
    const forget = () => {
      clearTimeout(timer);
      this.#silent.delete(socket);
    };
    this.#silent.add(socket);
    socket.on('error', close).once('close', forget);
    socket.once('data', (first: Buffer) => {
      forget();
      socket.pause().unshift(first);
      // TLS takes the buffered bytes and reads the socket by itself.
      if (first[0] === TLS_HANDSHAKE) return this.#secure(socket);
      this.#plain(socket);
      socket.resume();
    });
  }

  /** Closes the connections that have sent nothing yet. */
  close(): void {
    for (const socket of this.#silent) socket.destroy();
  }
}
