// The file `reserve` holds space back on a small or nearly full volume. A start on a full volume deletes it, so that
// the member can still write its log, delete keys, compact and defragment.

import { randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Volume } from '../../base/files.ts';
import { volumeOf } from '../../base/system-volume.ts';

const MIB = 1024 * 1024;
const FILE = 'reserve';
const UNFINISHED = 'reserve.tmp';
const RESERVE_SHARE = 1 / 8;
const RESERVE_BYTES_MAX = 64 * MIB;
/** With more free space than this, no reserve is created. */
const PLENTY_BYTES = 1024 * MIB;
/** The reserve is created only if this many times its size is free, so that it does not fill the volume itself. */
const ROOM_FACTOR = 3;

export function reserveBytes({ totalBytes }: Volume): number {
  return Math.min(RESERVE_BYTES_MAX, Math.floor(totalBytes * RESERVE_SHARE));
}

export function hasReserve(memberDirectory: string): boolean {
  return existsSync(join(memberDirectory, FILE));
}

/** Deletes the reserve if the volume is nearly full, and returns whether it did. Call it before any data is opened. */
export function releaseReserve(memberDirectory: string): boolean {
  const volume = volumeOf(memberDirectory);
  if (volume.freeBytes >= reserveBytes(volume)) return false;
  const files = [FILE, UNFINISHED].map(name => join(memberDirectory, name)).filter(existsSync);
  for (const file of files) rmSync(file, { force: true });
  return files.length > 0;
}

export function hasRoomForReserve(volume: Volume): boolean {
  return volume.freeBytes >= ROOM_FACTOR * reserveBytes(volume);
}

export function wantsReserve(volume: Volume): boolean {
  return volume.freeBytes < PLENTY_BYTES && hasRoomForReserve(volume);
}

export async function createReserve(memberDirectory: string, volume: Volume): Promise<void> {
  const unfinished = join(memberDirectory, UNFINISHED);
  // Zeros would take no space on a file system that compresses.
  const block = randomBytes(MIB);
  try {
    const file = await open(unfinished, 'w', 0o600);
    try {
      for (let left = reserveBytes(volume); left > 0; left -= MIB) {
        await file.write(block, 0, Math.min(MIB, left));
        await file.datasync();
      }
    } finally {
      await file.close();
    }
    await rename(unfinished, join(memberDirectory, FILE));
  } finally {
    await rm(unfinished, { force: true });
  }
}
