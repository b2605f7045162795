// The life of a server's process. With --auto-members a removed server does not exit, but waits to be added again: a
// restart would look like a new declaration of its old list.

import type { KontikiError } from '../../../core/base/errors.ts';
import { isRemoval } from '../../../core/engine/driver/errors.ts';
import { ConfigError } from '../config/config.ts';
import type { OpenOptions } from '../startup/start.ts';
import type { RunningServer } from './running-server.ts';

export interface ServeLoop {
  readonly autoMembers: boolean;
  /** Resolves when the process is told to stop. */
  readonly stopRequested: Promise<unknown>;
  start(options: OpenOptions): Promise<RunningServer>;
  onReady(server: RunningServer): void;
}

/** Resolves to the error that ended a running server, or to null after a requested stop. Rejects if a start fails. */
export async function serveUntilEnd(loop: ServeLoop): Promise<KontikiError | null> {
  const stopping = new AbortController();
  const { signal } = stopping;
  void loop.stopRequested.then(() => stopping.abort());
  const isExpected = (error: unknown) => loop.autoMembers && isRemoval(error);
  // A stop ends the waits of a start with the errors that they would have had later.
  const isInterrupted = (error: unknown) =>
    signal.aborted && (isExpected(error) || error instanceof ConfigError);
  let hasServed = false;
  do {
    const server = await loop
      .start({ signal, hasServed })
      .catch(error => (isInterrupted(error) ? null : Promise.reject(error)));
    if (server === null) break;
    server.member.logger.info('serving clients', { urls: server.clientUrls });
    void server.ready.then(() => {
      hasServed = true;
      loop.onReady(server);
    });
    await Promise.race([loop.stopRequested, server.closed]);
    await server.stop();
    const failure = await server.closed;
    if (failure !== null && !isExpected(failure)) return failure;
  } while (!signal.aborted);
  return null;
}
