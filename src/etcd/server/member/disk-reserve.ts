// The file `reserve` holds space back on a small or nearly full volume. A start on a full volume deletes it, so that
// the member can still write its log, delete keys, compact and defragment.

import type { Volume } from '../../../core/base/files.ts';
import type { Host } from '../../../core/base/host.ts';
import { join } from '../../../core/base/path.ts';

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

export function hasReserve({ files }: Host, memberDirectory: string): boolean {
  return files.existsSync(join(memberDirectory, FILE));
}

/** Deletes the reserve if the volume is nearly full, and returns whether it did. Call it before any data is opened. */
export function releaseReserve({ files }: Host, memberDirectory: string): boolean {
  const volume = files.volumeOf(memberDirectory);
  if (volume.freeBytes >= reserveBytes(volume)) return false;
  const paths = [FILE, UNFINISHED]
    .map(name => join(memberDirectory, name))
    .filter(path => files.existsSync(path));
  for (const file of paths) files.rmSync(file);
  return paths.length > 0;
}

export function hasRoomForReserve(volume: Volume): boolean {
  return volume.freeBytes >= ROOM_FACTOR * reserveBytes(volume);
}

export function wantsReserve(volume: Volume): boolean {
  return volume.freeBytes < PLENTY_BYTES && hasRoomForReserve(volume);
}

export async function createReserve(
  host: Host,
  memberDirectory: string,
  volume: Volume,
): Promise<void> {
  const { files } = host;
  const unfinished = join(memberDirectory, UNFINISHED);
  // Zeros would take no space on a file system that compresses.
  const block = host.randomBytes(MIB);
  try {
    await files.rm(unfinished);
    const file = await files.create(unfinished, 0o600);
    try {
      for (let left = reserveBytes(volume); left > 0; left -= MIB) {
        await file.appendFile(block.subarray(0, left));
        await file.datasync();
      }
    } finally {
      await file.close();
    }
    await files.rename(unfinished, join(memberDirectory, FILE));
  } finally {
    await files.rm(unfinished);
  }
}
