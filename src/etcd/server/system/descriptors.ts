// Limits client connections so that file descriptors remain for the log, the database and peer connections. A member
// that can't open its next log file has to stop.

import { readdirSync, readFileSync } from 'node:fs';

/** etcd reserves the same number. */
const RESERVED = 150;

/** The maximum number of client connections. Infinity if the descriptor limit is unknown. */
export function clientSocketsMax(limit = descriptorsMax()): number {
  // With a very low limit, clients get half of it.
  return Math.max(limit - RESERVED, Math.floor(limit / 2));
}

/** Counts the open file descriptors. Returns NaN on systems without /proc. */
export function openDescriptors(): number {
  try {
    return readdirSync('/proc/self/fd').length;
  } catch {
    return Number.NaN;
  }
}

export function descriptorsMax(): number {
  try {
    return parseLimits(readFileSync('/proc/self/limits', 'utf8'));
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/** Extracts the soft limit of open files from the text of /proc/self/limits. */
export function parseLimits(text: string): number {
  const found = /^Max open files\s+(\d+)/m.exec(text);
  return found === null ? Number.POSITIVE_INFINITY : Number(found[1]);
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
