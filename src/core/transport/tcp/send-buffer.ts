// The bounded send queue of one connection. A turn's messages are collected, encoded together and written at once.
// While one buffer is being written to the socket, later turns are encoded into a second one; then the two swap roles.
// So there is one write per turn while the peer keeps up, and fewer, larger writes when it does not.
//
// A buffer may be reused as soon as `writableLength` is 0: the kernel (or TLS) has copied it by then.

import type { Message } from '../../engine/raft/messages.ts';
import { ByteWriter, WireError } from '../../engine/wire/bytes.ts';
import { beginFrame, endFrame } from '../../engine/wire/frame.ts';
import { encodeMessages, WIRE_VERSION } from '../../engine/wire/message.ts';
import { messageBytes } from '../message-size.ts';
import type { Socket } from './connections.ts';

export interface SendLimits {
  /** The limits of the queue. A message that would exceed either is dropped. */
  readonly queueBytesMax: number;
  readonly queueMessagesMax: number;
}

export interface SendObserver {
  /** A blocked write has completed, so the peer, or at least its kernel, is alive. */
  progress(): void;
  /** This message can't be encoded and was left out. */
  unencodable(error: WireError): void;
}

/**
 * The maximum size of one socket write. Small enough that a slow link shows progress between two pings, and that
 * copying a large batch does not block the event loop.
 */
const WRITE_BYTES_MAX = 256 * 1024;

/** A buffer that has grown beyond this size in a burst is not reused. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;

export class SendBuffer {
  readonly #limits: SendLimits;
  readonly #observer: SendObserver;
  /** Null until the handshake has shown what the peer understands: nothing is encoded before. */
  #socket: Socket | null = null;
  #version = WIRE_VERSION;
  /** Added since the last flush, not encoded yet. */
  #turn: Message[] = [];
  #turnBytes = 0;
  /** Encoded frames that wait until the write in flight has completed. */
  #filling = new ByteWriter();
  #fillingMessages = 0;
  #spare = new ByteWriter();
  /** The bytes being written, a view of #spare; null once the socket has accepted all of them. */
  #inFlight: Uint8Array | null = null;
  #inFlightMessages = 0;
  /** The number of in-flight bytes that were passed to the socket so far. */
  #offset = 0;
  /** True while the socket holds bytes that the kernel could not accept at once. */
  #blocked = false;
  readonly #written = (): void => this.#afterWrite();
  sentBytes = 0;
  sentMessages = 0;

  constructor(limits: SendLimits, observer: SendObserver) {
    this.#limits = limits;
    this.#observer = observer;
  }

  get queuedBytes(): number {
    const inFlight = this.#inFlight === null ? 0 : this.#inFlight.length - this.#offset;
    const written = this.#socket?.writableLength ?? 0;
    return inFlight + written + this.#filling.length + this.#turnBytes;
  }

  /** Nothing waits here; the kernel may still hold what was written. */
  get idle(): boolean {
    return this.#inFlight === null && this.#filling.length === 0 && this.#turn.length === 0;
  }

  /**
   * Attaches the socket after the handshake, and writes the queued messages in the agreed version. Returns the number
   * of messages that could not be encoded.
   */
  attach(socket: Socket, version: number): number {
    this.#socket = socket;
    this.#version = version;
    return this.flush();
  }

  /** Takes the message for the next flush(); false when the queue is full. */
  add(message: Message): boolean {
    const waiting = this.#turn.length + this.#fillingMessages + this.#inFlightMessages;
    if (waiting >= this.#limits.queueMessagesMax) return false;
    const bytes = messageBytes(message);
    const queued = this.queuedBytes;
    // A message larger than the whole queue may pass alone, else it could never be sent.
    if (queued > 0 && queued + bytes > this.#limits.queueBytesMax) return false;
    this.#turn.push(message);
    this.#turnBytes += bytes;
    return true;
  }

  /** Encodes and writes what was added. Returns how many messages could not be encoded. */
  flush(): number {
    if (this.#turn.length === 0 || this.#socket === null) return 0;
    const added = this.#turn.length;
    const taken = this.#encodeTurn();
    this.#fillingMessages += taken;
    this.#turn.length = 0;
    this.#turnBytes = 0;
    this.#write();
    return added - taken;
  }

  /** Queues a ping, which is an empty frame. It waits behind earlier messages, because frames can't be interleaved. */
  ping(): void {
    endFrame(this.#filling, beginFrame(this.#filling));
    this.#write();
  }

  /** The connection is gone. Returns how many messages went with it, as far as known here. */
  detach(): number {
    const lost = this.#turn.length + this.#fillingMessages + this.#inFlightMessages;
    // A socket that is being destroyed may still read the in-flight bytes, so their buffer is not reused.
    if (this.#inFlight !== null) this.#spare = new ByteWriter();
    this.#turn.length = 0;
    this.#turnBytes = 0;
    this.#filling = recycled(this.#filling);
    this.#fillingMessages = 0;
    this.#inFlight = null;
    this.#inFlightMessages = 0;
    this.#blocked = false;
    this.#socket = null;
    return lost;
  }

  #encodeTurn(): number {
    const start = this.#filling.length;
    try {
      encodeMessages(this.#filling, this.#turn, this.#version);
      return this.#turn.length;
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#filling.rewind(start);
      return this.#encodeOneByOne();
    }
  }

  /** Encodes the messages separately, so that one that can't be encoded does not drop the others. */
  #encodeOneByOne(): number {
    let taken = 0;
    for (const message of this.#turn) {
      const start = this.#filling.length;
      try {
        encodeMessages(this.#filling, [message], this.#version);
        taken += 1;
      } catch (error) {
        if (!(error instanceof WireError)) throw error;
        this.#filling.rewind(start);
        this.#observer.unencodable(error);
      }
    }
    return taken;
  }

  #write(): void {
    while (this.#inFlight === null && this.#socket !== null && this.#filling.length > 0) {
      const writer = this.#filling;
      this.#inFlight = writer.view();
      this.#inFlightMessages = this.#fillingMessages;
      this.#offset = 0;
      this.#filling = this.#spare;
      this.#fillingMessages = 0;
      this.#spare = writer;
      this.#pump(this.#socket, this.#inFlight);
    }
  }

  #pump(socket: Socket, bytes: Uint8Array): void {
    while (this.#offset < bytes.length) {
      const end = Math.min(this.#offset + WRITE_BYTES_MAX, bytes.length);
      const part = bytes.subarray(this.#offset, end);
      this.#offset = end;
      this.sentBytes += part.length;
      socket.write(part, this.#written);
      if (socket.writableLength > 0) {
        this.#blocked = true;
        return;
      }
    }
    this.sentMessages += this.#inFlightMessages;
    this.#inFlightMessages = 0;
    this.#inFlight = null;
    this.#spare = recycled(this.#spare);
  }

  /**
   * Node calls this after every write, even one that completed at once, by which time a newer write may be in flight.
   * So only an empty socket buffer proves that the in-flight bytes have been sent.
   */
  #afterWrite(): void {
    const socket = this.#socket;
    if (!this.#blocked || socket === null || socket.writableLength > 0) return;
    this.#blocked = false;
    this.#observer.progress();
    if (this.#inFlight !== null) this.#pump(socket, this.#inFlight);
    this.#write();
  }
}

function recycled(writer: ByteWriter): ByteWriter {
  if (writer.capacity > KEPT_BYTES_MAX) return new ByteWriter();
  writer.reset();
  return writer;
}
