// The proxy's connections to the application and to the active launcher.

import type { Agent } from 'node:http';
import { type NetConnectOpts, Socket } from 'node:net';
import { http } from '../../../core/base/system-http.ts';

type Callback = (error?: Error | null) => void;

/**
 * A server may answer and close before it has read the body, as with 403 or 413. A failed write would destroy the socket
 * with that answer unread, so only the reading side ends the connection.
 */
class ReadingSocket extends Socket {
  override _write(chunk: unknown, encoding: BufferEncoding, done: Callback): void {
    super._write(chunk, encoding, () => done());
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], done: Callback): void {
    super._writev!(chunks, () => done());
  }
}

/** @param timeout The time after which an idle connection is closed. */
export function createAgent(timeout: number): Agent {
  const agent = new http.Agent({ keepAlive: true, timeout });
  agent.createConnection = given => {
    const options = given as NetConnectOpts;
    return new ReadingSocket(options).setTimeout(timeout).connect(options);
  };
  return agent;
}
