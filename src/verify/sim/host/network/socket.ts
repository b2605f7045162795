// One end of a simulated TCP connection.

import type { Socket } from '../../../../core/transport/tcp/connections.ts';
import type { Process } from '../../time/process.ts';
import { Emitter, systemError } from './emitter.ts';
import { type Routes, Stream } from './routes.ts';

/** The kernel buffers of both ends. A writer is blocked while more bytes than this are unread. */
const WINDOW_BYTES = 256 * 1024;
const PACKET_BYTES_MAX = 16 * 1024;

export class SimSocket extends Emitter implements Socket {
  readonly process: Process;
  peer: SimSocket | null = null;
  bytesRead = 0;
  isClosed = false;
  readonly #routes: Routes;
  /** All open sockets of the network. */
  readonly #open: Set<SimSocket>;
  #stream: Stream | null = null;
  #unreadBytes = 0;
  #onDrain: (() => void) | undefined;
  /** Events that have arrived and wait for the process, in order. */
  readonly #inbox: (() => void)[] = [];
  #isReading = true;
  readonly #read = (): void => {
    while (this.#isReading && !this.isClosed && !this.process.isDead && this.#inbox.length > 0)
      this.#inbox.shift()!();
  };

  constructor(process: Process, routes: Routes, open: Set<SimSocket>) {
    super();
    this.process = process;
    this.#routes = routes;
    this.#open = open.add(this);
  }

  get writableLength(): number {
    return Math.max(0, this.#unreadBytes - WINDOW_BYTES);
  }

  attach(peer: SimSocket): void {
    this.peer = peer;
    this.#stream = new Stream(this.process.node, peer.process.node);
  }

  write(bytes: Uint8Array, written?: () => void): void {
    if (this.isClosed || this.process.isDead) return;
    this.#unreadBytes += bytes.length;
    if (this.writableLength > 0) this.#onDrain = written;
    for (let at = 0; at < bytes.length; at += PACKET_BYTES_MAX) {
      const chunk = this.#routes.copy(this.#stream!, bytes.subarray(at, at + PACKET_BYTES_MAX));
      this.send(peer => {
        this.#acknowledge(chunk.length);
        peer.bytesRead += chunk.length;
        peer.emit('data', chunk);
      }, chunk.length);
    }
  }

  end(): void {
    this.destroy();
  }

  /** Bytes that were written before still arrive. */
  destroy(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#open.delete(this);
    this.send(peer => peer.destroy());
    this.process.world.after(0, 'notice', this.process, () => this.emit('close'));
  }

  pause(): void {
    this.#isReading = false;
  }

  resume(): void {
    this.#isReading = true;
    this.process.world.after(0, 'deliver', this.process, this.#read);
  }

  fail(code: string, message?: string): void {
    this.destroy();
    this.emit('error', systemError(code, message));
  }

  /** Sends a packet. `handle` runs in the peer's process, unless its socket is closed by then. */
  send(handle: (peer: SimSocket) => void, bytes = 0): void {
    const { peer } = this;
    if (peer === null || peer.isClosed) return;
    this.#routes.send(this.#stream!, bytes, () => peer.receive(() => handle(peer)));
  }

  /** Queues an event for the process. The first packet that finds a process dead closes all its sockets. */
  receive(event: () => void): void {
    if (this.isClosed || this.process.hasLostPower) return;
    if (this.process.isDead) {
      for (const socket of this.#open) if (socket.process === this.process) socket.destroy();
      return;
    }
    if (this.#inbox.push(event) === 1) this.process.enter(this.#read, 'deliver');
  }

  #acknowledge(bytes: number): void {
    this.#unreadBytes -= bytes;
    if (this.#onDrain === undefined || this.writableLength > 0) return;
    this.process.world.after(0, 'notice', this.process, this.#onDrain);
    this.#onDrain = undefined;
  }
}
