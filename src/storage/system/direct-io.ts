// Writes past the page cache. The log is read only at a start, so cached pages of it are of no use, and a synced
// write through them costs the kernel far more than its bytes. O_DSYNC makes these writes durable, as it does the others.

import fs from 'node:fs';
import { promisify } from 'node:util';
import { hasDurableWrites } from '../../base/platform.ts';

const open = promisify(fs.open);
const close = promisify(fs.close);
const write = promisify(fs.write);

const BLOCK_BYTES = 4096;
const STAGE_BYTES = 4 * 1024 * 1024;
const PLENTY_BYTES = 1024 ** 3;
/** By statfs. Other file systems differ in what a direct write promises. */
const EXT4_AND_XFS = [0xef53, 0x5846_5342];

/** Of a closed file, for the next segment: its pages are mapped already. */
let spareStage: Uint8Array | null = null;

/** V8 maps a buffer that can be resized, so it begins at a page and takes memory only where it is written. */
export function pageAligned(bytes: number): Uint8Array {
  return new Uint8Array(
    Reflect.construct(ArrayBuffer, [bytes, { maxByteLength: bytes }]),
    0,
    bytes,
  );
}

export class DirectFile {
  readonly fd: number;
  /** When the file was opened. */
  readonly hasPlentyOfRoom: boolean;
  #stage: Uint8Array | null = null;

  private constructor(fd: number, { bsize, bavail }: fs.StatsFs) {
    this.hasPlentyOfRoom = bsize * bavail > PLENTY_BYTES;
    this.fd = fd;
  }

  /**
   * For an empty file that is to have `size` bytes; null where direct writes are not to be had. A block of zeros is
   * written to find that out, because a write of the log is never tried twice.
   */
  static async open(name: string, size: number): Promise<DirectFile | null> {
    const system = size > 0 && isWhole(size) ? await suitableSystem(name) : null;
    if (system === null) return null;
    const { O_RDWR, O_DSYNC, O_DIRECT } = fs.constants;
    let fd: number | undefined;
    try {
      fd = await open(name, O_RDWR | O_DSYNC | O_DIRECT);
      await write(fd, pageAligned(BLOCK_BYTES), 0, BLOCK_BYTES, 0);
      return new DirectFile(fd, system);
    } catch (error) {
      if (fd !== undefined) await close(fd);
      if ((error as NodeJS.ErrnoException).code === 'EINVAL') return null;
      throw error;
    }
  }

  takes(from: number, to: number): boolean {
    return isWhole(from) && isWhole(to);
  }

  /** A copy that `fd` takes, good until the next call; null for bytes that have to go through the cache. */
  staged(offset: number, bytes: Uint8Array): Uint8Array | null {
    const { length } = bytes;
    if (length > STAGE_BYTES || !this.takes(offset, offset + length)) return null;
    this.#stage ??= takeStage();
    this.#stage.set(bytes);
    return this.#stage.subarray(0, length);
  }

  /** No write may be in progress: another file gets the memory that it reads. */
  close(): Promise<void> {
    spareStage ??= this.#stage;
    return close(this.fd);
  }
}

function isWhole(bytes: number): boolean {
  return bytes % BLOCK_BYTES === 0;
}

function takeStage(): Uint8Array {
  const stage = spareStage ?? pageAligned(STAGE_BYTES);
  spareStage = null;
  return stage;
}

async function suitableSystem(name: string): Promise<fs.StatsFs | null> {
  if (!hasDurableWrites()) return null;
  const system = await fs.promises.statfs(name).catch(() => null);
  return system !== null && EXT4_AND_XFS.includes(system.type) ? system : null;
}
