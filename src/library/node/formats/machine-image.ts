// The format of a state machine's snapshot, as a stream of frames:
//
//     "KMS2"                              the last character is the format version
//     1 length name, 2 length value       one pair for each named value of the bookkeeping
//     3 length state                      the whole state, or
//     4 length part                       one frame for each part of the state
//     0 count                             the end, with the number of preceding frames
//
// Lengths and the count are 4 bytes, little-endian. A snapshot is read frame by frame, so at most one frame is in
// memory. The end is validated before it is reported.

import { KontikiError } from '../../../core/base/errors.ts';
import { newerFormat, RELEASE_BYTES } from '../../../core/base/newer-data.ts';

const PIECE_BYTES = 64 * 1024;
const MAGIC = Uint8Array.of(0x4b, 0x4d, 0x53);
const VERSION = 2;
const DIGITS_FROM = 0x30;
const FRAME_HEADER_BYTES = 5;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** An empty named value, which says that the parts are the bytes of a durable state machine's exportState(). */
export const DURABLE_STATE = 'durable-state';

export const FrameKind = { END: 0, NAME: 1, VALUE: 2, STATE: 3, PART: 4 } as const;
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind];

export interface Frame {
  readonly kind: FrameKind;
  readonly bytes: Uint8Array;
}

export function* nameFrames(names: [string, Uint8Array][]): Iterable<Frame> {
  for (const [name, bytes] of names) {
    yield { kind: FrameKind.NAME, bytes: encoder.encode(name) };
    yield { kind: FrameKind.VALUE, bytes };
  }
}

export function* chain(...lists: Iterable<Frame>[]): Iterable<Frame> {
  for (const list of lists) yield* list;
}

/** Encodes frames as chunks of at most 64 KiB. Each frame is pulled only after the previous one has been written. */
export async function* writeImage(
  frames: Iterable<Frame>,
  parts?: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  const pieces = new PieceWriter();
  for (const frame of frames) for (const piece of pieces.frame(frame)) yield piece;
  if (parts !== undefined)
    for await (const bytes of parts) yield* pieces.frame({ kind: FrameKind.PART, bytes });
  for (const piece of pieces.end()) yield piece;
}

/** Copies an image, with the named values that `change` returns in place of its own. */
export async function* rewriteImage(
  content: AsyncIterable<Uint8Array>,
  change: (names: Map<string, Uint8Array>) => [string, Uint8Array][],
): AsyncGenerator<Uint8Array, void> {
  const frames = readImage(content);
  try {
    const pieces = new PieceWriter();
    const { names, frame: first } = await takeNames(frames);
    for (const frame of nameFrames(change(names))) yield* pieces.frame(frame);
    for (let frame = first; frame.kind !== FrameKind.END; frame = await nextFrame(frames))
      yield* pieces.frame(frame);
    yield* pieces.end();
  } finally {
    await frames.return(undefined);
  }
}

/** Decodes the frames. The END frame is yielded last, and only if the content is complete. */
export async function* readImage(
  content: AsyncIterable<Uint8Array>,
): AsyncGenerator<Frame, undefined> {
  const received = new ByteQueue();
  let isBegun = false;
  let isEnded = false;
  let count = 0;
  for await (const piece of content) {
    received.push(piece);
    isBegun ||= takeMagic(received);
    for (let frame = takeFrame(received, isBegun); frame !== null;) {
      if (isEnded) throw invalidSnapshotError();
      isEnded = frame.kind === FrameKind.END;
      if (!isEnded) {
        count += 1;
        yield frame;
      } else if (frame.bytes.length !== 0 || frame.count !== count) throw invalidSnapshotError();
      frame = takeFrame(received, isBegun);
    }
  }
  if (!isEnded || received.length > 0) throw invalidSnapshotError();
  yield { kind: FrameKind.END, bytes: new Uint8Array(0) };
  return undefined;
}

export async function nextFrame(frames: AsyncGenerator<Frame>, wanted?: FrameKind): Promise<Frame> {
  const step = await frames.next();
  if (step.done === true || (wanted !== undefined && step.value.kind !== wanted)) {
    throw invalidSnapshotError();
  }
  return step.value;
}

/** Reads the named values of the bookkeeping, and returns them with the frame that follows. */
export async function takeNames(
  frames: AsyncGenerator<Frame>,
): Promise<{ names: Map<string, Uint8Array>; frame: Frame }> {
  const names = new Map<string, Uint8Array>();
  let frame = await nextFrame(frames);
  while (frame.kind === FrameKind.NAME) {
    const value = await nextFrame(frames, FrameKind.VALUE);
    names.set(decoder.decode(frame.bytes), value.bytes);
    frame = await nextFrame(frames);
  }
  return { names, frame };
}

export function invalidSnapshotError(): KontikiError {
  const text = 'the snapshot is damaged, or belongs to a different kind of state machine.';
  return new KontikiError('STORAGE_CORRUPT', 'unknown', text);
}

export function otherKindError(clusters: string, own: string): KontikiError {
  const text = `the cluster's state was kept ${clusters}, but this node keeps it ${own}. Start the node with the cluster's kind of state machine. To change the kind, propose the data to a new cluster.`;
  return new KontikiError('STORAGE_MISMATCH', 'unknown', text);
}

function frameHeader(kind: FrameKind, length: number): Uint8Array {
  const header = new Uint8Array(FRAME_HEADER_BYTES);
  header[0] = kind;
  new DataView(header.buffer).setUint32(1, length, true);
  return header;
}

function takeMagic(received: ByteQueue): boolean {
  const magic = received.peek(MAGIC.length + 1);
  if (magic === null) return false;
  const version = magic[MAGIC.length]! - DIGITS_FROM;
  if (MAGIC.some((byte, i) => byte !== magic[i]) || version < VERSION) throw invalidSnapshotError();
  if (version > VERSION) return refuseNewer(version, received);
  received.take(magic.length);
  return true;
}

/** Throws for a newer format. Returns false until the release number, which follows the version, has arrived. */
function refuseNewer(found: number, received: ByteQueue): false {
  const head = received.peek(MAGIC.length + 1 + RELEASE_BYTES);
  if (head === null) return false;
  const rest = head.subarray(MAGIC.length + 1);
  const text = newerFormat('the snapshot of the state machine', { found, known: VERSION }, rest);
  throw new KontikiError('STORAGE_VERSION', 'unknown', text);
}

/** Returns the next frame, or null if it is incomplete. `count` is the frame count of an END frame. */
function takeFrame(received: ByteQueue, isBegun: boolean): (Frame & { count: number }) | null {
  const header = isBegun ? received.peek(FRAME_HEADER_BYTES) : null;
  if (header === null) return null;
  const kind = header[0] as FrameKind;
  if (kind > FrameKind.PART) throw invalidSnapshotError();
  const number = new DataView(header.buffer, header.byteOffset).getUint32(1, true);
  const length = kind === FrameKind.END ? 0 : number;
  if (received.length < FRAME_HEADER_BYTES + length) return null;
  received.take(FRAME_HEADER_BYTES);
  return { kind, bytes: received.take(length), count: number };
}

/** Encodes the frames of one image, and collects their bytes into chunks of a fixed size. */
class PieceWriter {
  readonly #ready: Uint8Array[] = [];
  #piece = new Uint8Array(PIECE_BYTES);
  #used = 0;

  #frames = 0;

  constructor() {
    this.#write(Uint8Array.of(...MAGIC, DIGITS_FROM + VERSION));
  }

  /** Yields the chunks that this frame completes. */
  *frame({ kind, bytes }: Frame): Iterable<Uint8Array> {
    this.#frames += 1;
    this.#write(frameHeader(kind, bytes.length));
    for (let at = 0; at <= bytes.length; at += PIECE_BYTES) {
      this.#write(bytes.subarray(at, at + PIECE_BYTES));
      yield* this.#ready.splice(0);
    }
  }

  *end(): Iterable<Uint8Array> {
    this.#write(frameHeader(FrameKind.END, this.#frames));
    yield* this.#ready.splice(0);
    yield this.#piece.subarray(0, this.#used);
  }

  #write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + PIECE_BYTES - this.#used);
      this.#piece.set(part, this.#used);
      this.#used += part.length;
      at += part.length;
      if (this.#used < PIECE_BYTES) continue;
      this.#ready.push(this.#piece);
      this.#piece = new Uint8Array(PIECE_BYTES);
      this.#used = 0;
    }
  }
}

/** A queue of bytes that is written and read in chunks of any size. The reader owns the arrays that it gets. */
export class ByteQueue {
  #pieces: Uint8Array[] = [];
  /** The number of bytes already consumed from the first chunk. */
  #taken = 0;
  length = 0;

  push(piece: Uint8Array): void {
    if (piece.length === 0) return;
    this.#pieces.push(new Uint8Array(piece));
    this.length += piece.length;
  }

  peek(length: number): Uint8Array | null {
    return this.length < length ? null : this.#copy(length, false);
  }

  take(length: number): Uint8Array {
    return this.#copy(length, true);
  }

  #copy(length: number, takes: boolean): Uint8Array {
    const bytes = new Uint8Array(length);
    let done = 0;
    let piece = 0;
    let from = this.#taken;
    while (done < length) {
      const part = this.#pieces[piece]!.subarray(from, from + length - done);
      bytes.set(part, done);
      done += part.length;
      from += part.length;
      if (from < this.#pieces[piece]!.length) continue;
      piece += 1;
      from = 0;
    }
    if (!takes) return bytes;
    this.#pieces.splice(0, piece);
    this.#taken = from;
    this.length -= length;
    return bytes;
  }
}
