// Limits client connections so that file descriptors remain for the log, the database and peer connections. A member
// that can't open its next log file has to stop.

import { readdirSync } from 'node:fs';

/** Counts the open file descriptors. Returns NaN on systems without /proc. */
export function openDescriptors(): number {
  try {
    return readdirSync('/proc/self/fd').length;
  } catch {
    return Number.NaN;
  }
}

/** Limits the number of connections across all listeners. */
export class ConnectionLimiter {
  readonly max: number;
  #taken = 0;
  #refused = 0;

  constructor(max: number) {
    this.max = max;
  }

  get taken(): number {
    return this.#taken;
  }

  get refused(): number {
    return this.#refused;
  }

  /** Wraps `accept` so that a socket beyond the limit is closed instead. */
  admit<S extends { destroy(): unknown; once(event: 'close', listener: () => void): unknown }>(
    accept: (socket: S) => void,
  ): (socket: S) => void {
    return socket => {
      if (this.#taken >= this.max) {
        this.#refused += 1;
        socket.destroy();
        return;
      }
      this.#taken += 1;
      socket.once('close', () => {
        this.#taken -= 1;
      });
      accept(socket);
    };
  }
}
