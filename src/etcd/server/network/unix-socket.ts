// Listening on a socket file.

import { once } from 'node:events';
import { lstatSync, rmSync } from 'node:fs';
import { connect, type Server } from 'node:net';

/** A longer path would be cut without an error. */
const PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103;

export async function listenOnFile(server: Server, path: string): Promise<Server> {
  if (Buffer.byteLength(path) > PATH_BYTES_MAX)
    throw new Error(`the path of a socket has ${PATH_BYTES_MAX} bytes at most`);
  if (await isLeftOver(path)) rmSync(path);
  await once(server.listen({ path }), 'listening');
  return server;
}

/** A server that was killed leaves its file behind. Any other file, and the socket of a living server, stay. */
async function isLeftOver(path: string): Promise<boolean> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return false;
  const probe = connect({ path });
  try {
    await once(probe, 'connect');
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ECONNREFUSED';
  } finally {
    probe.destroy();
  }
}
