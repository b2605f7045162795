// Compresses the blocks of backups and log segments with zlib's format. Node does the work in its thread pool.

import { concatBytes } from '../../../core/base/bytes.ts';

interface Transform {
  readonly writable: {
    getWriter(): { write(bytes: Uint8Array): Promise<void>; close(): Promise<void> };
  };
  readonly readable: AsyncIterable<Uint8Array>;
}

declare const CompressionStream: new (format: 'deflate') => Transform;
declare const DecompressionStream: new (format: 'deflate') => Transform;

export function compress(bytes: Uint8Array): Promise<Uint8Array> {
  return pass(bytes, new CompressionStream('deflate'), Number.POSITIVE_INFINITY);
}

/** Decompresses bytes in the deflate format. Rejects for invalid input, and for a result above `bytesMax`. */
export function decompress(bytes: Uint8Array, bytesMax: number): Promise<Uint8Array> {
  return pass(bytes, new DecompressionStream('deflate'), bytesMax);
}

async function pass(bytes: Uint8Array, stream: Transform, bytesMax: number): Promise<Uint8Array> {
  const writer = stream.writable.getWriter();
  // The readable side reports the same errors.
  void Promise.allSettled([writer.write(bytes), writer.close()]);
  const pieces: Uint8Array[] = [];
  let length = 0;
  for await (const piece of stream.readable) {
    length += piece.length;
    if (length > bytesMax) throw new Error(`it expands to more than ${bytesMax} bytes`);
    pieces.push(piece);
  }
  return concatBytes(pieces);
}
