// Finds the HTTP servers of this process through Node's diagnostics channels, because a framework creates its server out
// of the application's reach. No prototype is changed: tracing agents replace the same methods, and would hide the change.

import { subscribe } from 'node:diagnostics_channel';
import { Server as HttpServer } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import type { Server } from 'node:net';

interface Message {
  readonly server?: Server;
  readonly socket?: { readonly server?: Server };
  readonly stream?: { readonly session?: { readonly server?: Server } };
}

/** A server that listens already is found by its next connection, or by the next request on an open one. */
const CHANNELS = [
  'tracing:net.server.listen:asyncStart',
  'net.server.socket',
  'http.server.request.start',
  'http2.server.stream.start',
];

/** `emit` calls the server's listeners, and whatever else has replaced its emit(). */
type EventHandler = (name: string, values: unknown[], emit: () => boolean) => boolean;

const ignored = new WeakSet<Server>();

export function ignoreServer(server: Server): void {
  ignored.add(server);
}

/** Calls `found` once for each server. The handler that it returns gets all later events of that server. */
export function findServers(found: (server: Server) => EventHandler): void {
  const known = new WeakSet<Server>();
  const onMessage = (message: unknown): void => {
    const { socket, stream, server = (socket ?? stream?.session)?.server } = message as Message;
    if (!server || known.has(server)) return;
    known.add(server);
    if (isWebServer(server)) intercept(server, found(server));
  };
  for (const name of CHANNELS) subscribe(name, onMessage);
}

/** The class of HTTP/2's servers is not exported. */
function isWebServer(server: Server): boolean {
  const isWeb =
    server instanceof HttpServer || server instanceof HttpsServer || 'updateSettings' in server;
  return isWeb && !ignored.has(server);
}

function intercept(server: Server, handler: EventHandler): void {
  const own = Object.hasOwn(server, 'emit') ? server.emit : null;
  server.emit = (name: string, ...values: unknown[]): boolean => {
    // Read for each event, because an agent may be loaded later.
    const emit = own ?? Object.getPrototypeOf(server).emit;
    return handler(name, values, () => emit.call(server, name, ...values));
  };
}
