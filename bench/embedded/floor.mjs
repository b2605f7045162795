// One node of the floor in bench/embedded.ts: the least that a replicated write costs in Node on this machine. The first
// node sends each batch to its peers, all write it to disk with one synced write, and a command counts once the first node
// and a majority have it. There are no elections, checksums, encoding, promises or state machine.

import { once } from 'node:events';
import { constants, mkdirSync, openSync, write, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

process.on('SIGTERM', () => process.exit());
process.stdin.on('end', () => process.exit()).resume();

const { id, addresses, directory, commandBytes, seconds, loads } = JSON.parse(process.argv[2]);
const BLOCK_BYTES = 4096;
const FILE_BYTES = 64 * 1024 * 1024;
const COUNT_BYTES = 4;

/** A log that only counts its commands. Those that arrive during a write share the next one. */
class Log {
  durable = 0;
  #wanted = 0;
  #position = 0;
  #isWriting = false;
  #file;
  #onDurable;
  /** Direct I/O needs aligned memory, which V8 gives a resizable buffer. */
  #blocks = new Uint8Array(new ArrayBuffer(FILE_BYTES, { maxByteLength: FILE_BYTES }));

  constructor(onDurable) {
    const path = join(directory, 'log');
    mkdirSync(directory, { recursive: true });
    // Overwriting needs no sync of the file's metadata.
    writeFileSync(path, Buffer.alloc(FILE_BYTES), { flush: true });
    this.#file = openSync(path, constants.O_RDWR | constants.O_DSYNC | constants.O_DIRECT);
    this.#onDurable = onDurable;
  }

  appendUpTo(count) {
    this.#wanted = count;
    if (this.#isWriting || count === this.durable) return;
    const bytes = BLOCK_BYTES * Math.ceil(((count - this.durable) * commandBytes) / BLOCK_BYTES);
    if (this.#position + bytes > FILE_BYTES) this.#position = 0;
    this.#isWriting = true;
    write(this.#file, this.#blocks, 0, bytes, this.#position, error => {
      if (error) throw error;
      this.#position += bytes;
      this.#isWriting = false;
      this.durable = count;
      this.#onDurable();
      this.appendUpTo(this.#wanted);
    });
  }
}

function endpointOf(address) {
  const [host, port] = address.split(':');
  return { host, port: Number(port), noDelay: true };
}

/** Answers each write with the number of commands that are durable. */
function follow() {
  let leader;
  let received = 0;
  const log = new Log(() => leader.write(Buffer.from(Uint32Array.of(log.durable).buffer)));
  const server = createServer({ noDelay: true }, socket => {
    leader = socket.on('error', () => {});
    socket.on('data', chunk => {
      received += chunk.length;
      log.appendUpTo(Math.floor(received / commandBytes));
    });
  });
  server.listen(endpointOf(addresses[id - 1]));
}

async function dial(address) {
  for (;;) {
    const socket = connect(endpointOf(address)).on('error', () => {});
    if (await once(socket, 'connect').catch(() => null)) return socket;
    await pause(50);
  }
}

async function lead() {
  const log = new Log(() => setImmediate(advance));
  const sockets = await Promise.all(addresses.slice(1).map(dial));
  const matched = sockets.map(() => 0);
  let inFlight = 0;
  let sent = 0;
  let committed = 0;

  function advance() {
    const ofMajority = matched.toSorted((a, b) => b - a)[(addresses.length >> 1) - 1];
    committed = Math.min(log.durable, ofMajority ?? log.durable);
    const count = committed + inFlight - sent;
    if (count <= 0) return;
    sent += count;
    for (const socket of sockets) socket.write(Buffer.allocUnsafe(count * commandBytes));
    log.appendUpTo(sent);
  }

  for (const [peer, socket] of sockets.entries()) {
    socket.on('data', chunk => {
      matched[peer] = chunk.readUInt32LE(chunk.length - COUNT_BYTES);
      advance();
    });
  }
  console.log('elected');
  for (const load of loads) {
    const before = committed;
    const from = performance.now();
    ({ inFlight } = load);
    advance();
    await pause(1000 * seconds);
    console.log(JSON.stringify([committed - before, (performance.now() - from) / 1000]));
  }
  inFlight = 0;
}

if (id === 1) await lead();
else follow();
