// Keeps WebSockets and event streams from delaying a framework's own close() of its server, which waits for all connections.

import type { Server } from 'node:http';
import { OpenResponses, POLL_MS, QUIET_MS } from './open-responses.ts';

/** Returns `close`, extended to end those connections once the requests have finished. The framework's hooks come first. */
export function closingStreams(
  server: Server,
  close: () => Promise<unknown>,
): () => Promise<unknown> {
  // The framework closes the sessions of HTTP/2 itself.
  if ('updateSettings' in server) return close;
  const responses = new OpenResponses();
  // A listener for `upgrade` would change how the server answers. So a connection counts as upgraded until its first request.
  server.on('connection', socket => responses.add(socket, { method: undefined, response: null }));
  server.on('request', ({ socket, method }, response) => {
    if (socket?.destroyed === false) responses.add(socket, { method, response });
  });
  return () => {
    let busyAt = performance.now();
    const timer = setInterval(() => {
      if (responses.isBusy) busyAt = performance.now();
      else if (performance.now() - busyAt >= QUIET_MS) responses.closeEndless();
    }, POLL_MS).unref();
    return close().finally(() => clearInterval(timer));
  };
}
