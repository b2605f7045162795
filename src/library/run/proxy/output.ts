// Writes the parts of a message with one system call.

import type { Socket } from 'node:net';

/** The pieces of one write to a socket. A string is Latin-1. */
export type Parts = (Buffer | string)[];

/** Up to this size, a copy costs less than a write of several buffers. */
const COPIED_BYTES_MAX = 16 * 1024;

/**
 * Writes the parts to the socket together.
 * @param flushed Is called once the system has taken the bytes, or the socket has failed.
 */
export function writeParts(socket: Socket, parts: Parts, flushed?: () => void): void {
  if (parts.length === 1) return void socket.write(parts[0]!, 'latin1', flushed);
  let size = 0;
  for (const part of parts) size += part.length;
  if (size > COPIED_BYTES_MAX) {
    socket.cork();
    for (const [i, part] of parts.entries())
      socket.write(part, 'latin1', i === parts.length - 1 ? flushed : undefined);
    return socket.uncork();
  }
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const part of parts) {
    if (typeof part === 'string') bytes.write(part, at, 'latin1');
    else bytes.set(part, at);
    at += part.length;
  }
  socket.write(bytes, flushed);
}
