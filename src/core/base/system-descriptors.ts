// The process's limit of file descriptors, and the share of it that clients may use. A node that can't open its next log
// file has to stop.

import { readFileSync } from 'node:fs';

/** For the log, the database and the connections of peers. etcd reserves the same number. */
const RESERVED = 150;

/** The maximum number of client connections. Infinity if the descriptor limit is unknown. */
export function clientSocketsMax(limit = descriptorsMax()): number {
  // With a very low limit, clients get half of it.
  return Math.max(limit - RESERVED, Math.floor(limit / 2));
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
