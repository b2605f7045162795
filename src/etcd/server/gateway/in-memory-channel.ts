// A gRPC connection to this process, on which it makes calls with the address and certificate of an HTTP client.

import type { Duplex } from 'node:stream';
import type { CallerConnection } from '../../grpc/calls.ts';
import { GrpcChannel } from '../../grpc/client/channel.ts';
import { socketPair } from '../../grpc/http2/pipe.ts';
import type { HttpClient } from '../../grpc/server/http-call.ts';
import type { GrpcServer } from '../../grpc/server/server.ts';

/** Disables timeouts: an in-memory connection is never lost, however long the process is paused. */
const NEVER_MS = 2 ** 30;

export interface InMemoryChannel {
  readonly channel: GrpcChannel;
  /** The channel's socket. */
  readonly socket: Duplex;
  /** The server's end. */
  readonly connection: CallerConnection;
}

export function connectAs(grpc: GrpcServer, client: HttpClient): InMemoryChannel {
  const [socket, far] = socketPair();
  const connection = grpc.acceptFor(far, client);
  const channel = GrpcChannel.connect('gateway:1', {
    connect: () => socket,
    connectMs: NEVER_MS,
    keepAliveMs: NEVER_MS,
  });
  return { channel, socket, connection };
}
