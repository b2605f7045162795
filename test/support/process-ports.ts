// Free ports and directories for real processes. Ports lie below the range from which the kernel
// takes the ports of outgoing connections: a member that is down for a while must get its port back.

import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const FIRST_PORT = 12_000;
const BLOCKS = 200;
const BLOCK_PORTS = 100;
/** The second node of a demo that runs on its default ports. */
const DEMO_PORT = 22_379;
const TMPFS_MAGIC = 0x01021994;

const reserved: number[] = [];
let previousCall: Promise<unknown> = Promise.resolve();

/** Ports of loopback on which nobody listens. While this process runs, no test gets them again. */
export function freePorts(count: number): Promise<number[]> {
  const ports = previousCall.then(() => takePorts(count));
  previousCall = ports.catch(() => {});
  return ports;
}

async function takePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    if (reserved.length === 0) await reserveBlock();
    const port = reserved.shift()!;
    const server = await listenOn(port);
    if (server === null) continue;
    await once(server.close(), 'close');
    ports.push(port);
  }
  return ports;
}

/**
 * A port looks free until its server has started, and whenever that server is down, so another test process could
 * choose it too. A process therefore owns a block of ports, by listening on the block's first port until it exits.
 */
async function reserveBlock(): Promise<void> {
  const offset = randomInt(BLOCKS);
  for (let i = 0; i < BLOCKS; i++) {
    const first = FIRST_PORT + ((offset + i) % BLOCKS) * BLOCK_PORTS;
    if (first <= DEMO_PORT && DEMO_PORT < first + BLOCK_PORTS) continue;
    const server = await listenOn(first);
    if (server === null) continue;
    server.unref();
    for (let port = first + 1; port < first + BLOCK_PORTS; port++) reserved.push(port);
    return;
  }
  throw new Error(`all ${BLOCKS} blocks of ports from ${FIRST_PORT} on are reserved`);
}

/** Returns null if the port is in use. */
function listenOn(port: number): Promise<Server | null> {
  return new Promise(resolve => {
    const server = createServer(socket => socket.destroy());
    server.once('error', () => resolve(null));
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}

/** A directory of its own, on a disk if there is one: memory forgets nothing in a power cut. */
export function temporaryDirectory(): string {
  const parents = [tmpdir(), '/var/tmp'];
  const parent = parents.find(isOnDisk) ?? tmpdir();
  return mkdtempSync(join(parent, 'kontiki-processes-'));
}

export function isOnDisk(path: string): boolean {
  try {
    return statfsSync(path).type !== TMPFS_MAGIC;
  } catch {
    return false;
  }
}

export function removeDirectory(path: string): void {
  rmSync(path, { recursive: true, force: true, maxRetries: 5 });
}
