// File descriptors for clients: the log, the database and the links to peers keep theirs, for a member
// that can't open its next log file stops.

import { readdirSync, readFileSync } from 'node:fs';

/** etcd keeps as many for itself. */
const RESERVED = 150;

/** How many client connections this process may have at a time; Infinity where nobody knows. */
export function clientSocketsMax(limit = descriptorsMax()): number {
  // With a very low limit both have half.
  return Math.max(limit - RESERVED, Math.floor(limit / 2));
}

/** NaN where the system does not tell. */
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

/** The soft limit, as Linux shows it. */
export function parseLimits(text: string): number {
  const found = /^Max open files\s+(\d+)/m.exec(text);
  return found === null ? Number.POSITIVE_INFINITY : Number(found[1]);
}

/** Counts the sockets of all listeners together, and turns away what is too many. */
export class SocketPlaces {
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

  /** Hands a socket on if there is a place for it, and closes it if not. */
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
