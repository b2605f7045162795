// The free space that the launcher leaves on its disk. A full disk would stop the node too, and so cost its vote.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { hasCode } from '../../../core/base/files.ts';
import type { Entry } from '../../run-format/folder-entries.ts';

/** Room for the growth of the application's WAL and of the node's log. */
const SPARE_BYTES = 32 * 1024 * 1024;
const DISK_BLOCK_BYTES = 4096;
const STAT_BLOCK_BYTES = 512;

export class NoRoom extends Error {
  /** The free bytes with which the work could go on. */
  readonly neededBytes: number;

  constructor(lacking: number, neededBytes: number) {
    super(
      `the disk lacks ${Math.ceil(lacking / 2 ** 20)} MiB for the application's data. Give each node room for four times that data, and 150 MiB more`,
    );
    this.neededBytes = neededBytes;
  }
}

/** The NoRoom that an error stands for, or null. A system call may find the disk full in spite of the check. */
export function noRoomIn(error: unknown): NoRoom | null {
  if (error instanceof NoRoom) return error;
  return hasCode(error, 'ENOSPC', 'EDQUOT') ? new NoRoom(SPARE_BYTES, SPARE_BYTES) : null;
}

/** The free bytes of the folder's file system, or null if it reports no sizes. */
export function freeBytesIn(folder: string): number | null {
  const { bavail, bsize, blocks } = fs.statfsSync(folder);
  return blocks === 0 ? null : bavail * bsize;
}

/** The bytes that the disk lacks for `bytes` more at this path, or 0. */
export function lackingBytes(path: string, bytes: number): number {
  return Math.max(0, bytes + SPARE_BYTES - (freeBytesIn(dirname(path)) ?? Infinity));
}

export function checkRoom(path: string, growth: number): void {
  const lacking = growth > 0 ? lackingBytes(path, growth) : 0;
  if (lacking > 0) throw new NoRoom(lacking, growth);
}

/**
 * The room to check for before an entry is written: 0 except for a file without holes. The size of a file with holes says
 * nothing about its room, which is checked before each write instead.
 */
export function roomOf(entry: Entry | null | undefined): number {
  return entry?.kind === 'file' && entry.holes === undefined ? roomFor(entry.size) : 0;
}

/** The bytes that a file on the disk has, without its holes. */
export function usedRoom({ size, blocks }: fs.BigIntStats): number {
  return Math.min(roomFor(Number(size)), Number(blocks) * STAT_BLOCK_BYTES);
}

function roomFor(fileBytes: number): number {
  return Math.ceil(fileBytes / DISK_BLOCK_BYTES) * DISK_BLOCK_BYTES;
}
