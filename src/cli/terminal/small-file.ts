import { closeSync, openSync, readSync } from 'node:fs';
import { formatBytes } from './values.ts';

/** Reads a file of limited size. It stops at the limit, so the path may also name a pipe or a device. */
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
