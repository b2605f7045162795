// Loopback servers with scripted responses, for tests.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { expect } from 'vitest';
import { EtcdClient } from '../../src/etcd/client/client.ts';
import { ClientError } from '../../src/etcd/client/client-error.ts';
import type { MethodHandler, UnaryCall } from '../../src/etcd/grpc/calls.ts';
import { createGrpcServer } from '../../src/etcd/grpc/server/server.ts';

export type Handle = (call: UnaryCall, message: Uint8Array) => void;

export const cleanup: (() => void)[] = [];

export function closeAll(): void {
  for (const close of cleanup.splice(0)) close();
}

export async function listen(server: Server): Promise<string> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts a server with these methods, and returns its address. */
export async function serve(handlers: Record<string, Handle | MethodHandler>): Promise<string> {
  const grpc = createGrpcServer({
    handlers: Object.fromEntries(
      Object.entries(handlers).map(([path, handle]) => [
        path,
        typeof handle === 'function' ? { kind: 'unary', handle } : handle,
      ]),
    ),
  });
  const server = createServer(socket => grpc.accept(socket));
  cleanup.push(() => {
    server.close();
    grpc.close();
  });
  return listen(server);
}

/** Returns an address on which nothing listens. */
export async function nobody(): Promise<string> {
  const server = createServer();
  const address = await listen(server);
  server.close();
  await once(server, 'close');
  return address;
}

export function clientOf(...endpoints: string[]): EtcdClient {
  const client = new EtcdClient({ endpoints });
  cleanup.push(() => client.close());
  return client;
}

export async function errorOf(promise: Promise<unknown>): Promise<ClientError> {
  const error = await promise.then(
    () => null,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(ClientError);
  return error as ClientError;
}
