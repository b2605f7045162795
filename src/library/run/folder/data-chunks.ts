// Reads a file without its holes. The map of an LMDB can be a terabyte of them.

import { readSync } from 'node:fs';
import { IS_LINUX, nextData } from '../system/linux.ts';

/**
 * Yields the chunks that may have data, each with its offset, which is a multiple of the buffer's length. It ends at `size`,
 * because the application may keep appending.
 */
export function* chunksWithData(
  file: number,
  size: number,
  buffer: Buffer,
): Generator<[at: number, bytes: Buffer], void> {
  for (let at = 0; at < size; at += buffer.length) {
    const mayBeSparse = IS_LINUX && size - at > buffer.length;
    if (mayBeSparse) at = Math.floor(nextData(file, at) / buffer.length) * buffer.length;
    if (at < size) yield [at, buffer.subarray(0, readSync(file, buffer, 0, buffer.length, at))];
  }
}
