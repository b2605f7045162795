// The socket interface that a connection needs, so that it can run on TCP, on TLS, or in memory.
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

export interface Link {
  /** The connection does not change the bytes until hasCopiedAll() is true. */
  write(bytes: Uint8Array): void;
  /** Whether the kernel has all written bytes. Never true for a link in memory, whose reader gets the very bytes. */
  hasCopiedAll(): boolean;
  /** Bytes written and not yet taken by the operating system. */
  pendingBytes(): number;
  /** Several writes between cork and uncork may go out as one. */
  cork(): void;
  uncork(): void;
  pause(): void;
  resume(): void;
  /** Closes the socket after all written bytes have been sent. */
  end(): void;
  destroy(): void;
}

/** The events that a socket reports to its connection. */
export interface LinkEvents {
  receive(chunk: Uint8Array): void;
  drained(): void;
  /** Called once; `error` is null when the peer simply closed. */
  lost(error: Error | null): void;
}

/** How long a peer may take to close its side after we have closed ours. */
const LINGER_MS = 1000;

export function socketLink(socket: Duplex): Link {
  const copies = socket instanceof Socket;
  return {
    hasCopiedAll: () => copies && socket.writableLength === 0 && !socket.destroyed,
    write: bytes => void socket.write(bytes),
    pendingBytes: () => socket.writableLength,
    cork: () => socket.cork(),
    uncork: () => socket.uncork(),
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    end: () => {
      socket.resume(); // a paused socket would never see the peer's end
      socket.end();
      const linger = setTimeout(() => socket.destroy(), LINGER_MS);
      socket.once('close', () => clearTimeout(linger));
    },
    destroy: () => void socket.destroy(),
  };
}

/** Forwards the socket's events to the connection, for the socket's whole lifetime. */
export function attachSocket(socket: Duplex, events: LinkEvents): void {
  let error: Error | null = null;
  socket.on('data', (chunk: Uint8Array) => events.receive(chunk));
  socket.on('drain', () => events.drained());
  socket.on('error', (problem: Error) => {
    error = problem;
  });
  // Half-open connections are not supported: when the peer closes its side, so do we.
  socket.on('end', () => void socket.end());
  socket.on('close', () => events.lost(error));
}
