// Text as editors and shells save it: UTF-8, or UTF-16 with a byte-order mark (the default of Windows PowerShell).

import { closeSync, openSync, readSync } from 'node:fs';
import { formatBytes } from './values.ts';

/** Removes the byte-order mark. Invalid bytes throw a TypeError if `fatal` is set, and become U+FFFD otherwise. */
export function decodeText(bytes: Uint8Array, { fatal }: { fatal: boolean }): string {
  const mark = Buffer.from(bytes.subarray(0, 2)).toString('hex');
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[mark];
  return new TextDecoder(encoding, { fatal }).decode(bytes);
}

/** Stops reading at the limit, so the path may also name a pipe or a device. */
export function readSmallFile(path: string, bytesMax: number): Uint8Array {
  const buffer = Buffer.allocUnsafe(bytesMax + 1);
  const descriptor = openSync(path, 'r');
  try {
    for (let length = 0; length <= bytesMax;) {
      const count = readSync(descriptor, buffer, length, buffer.length - length, null);
      if (count === 0) return buffer.subarray(0, length);
      length += count;
    }
    throw new Error(`it is larger than ${formatBytes(bytesMax)}`);
  } finally {
    closeSync(descriptor);
  }
}
