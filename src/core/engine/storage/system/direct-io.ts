// Direct I/O (O_DIRECT) for the log. The log is read only at startup, so caching it is useless, and a synced write
// through the page cache costs the kernel much more. O_DSYNC makes these writes durable, as it does buffered ones.

import fs from 'node:fs';
import { promisify } from 'node:util';
import { hasDurableWrites } from '../../../base/platform.ts';
import { volumeFrom } from '../../../base/system-volume.ts';

const open = promisify(fs.open);
const close = promisify(fs.close);
const write = promisify(fs.write);

const BLOCK_BYTES = 4096;
const STAGE_BYTES = 4 * 1024 * 1024;
const PLENTY_BYTES = 1024 ** 3;
/** The statfs types of the supported file systems. Others give different guarantees for direct writes. */
const EXT4_AND_XFS = [0xef53, 0x5846_5342];

/** The staging buffer of a closed file, kept for the next segment because its pages are already mapped. */
let spareStage: Uint8Array | null = null;

/** Allocates a page-aligned buffer. V8 uses mmap for resizable buffers, so pages take memory only once written. */
export function pageAligned(bytes: number): Uint8Array {
  return new Uint8Array(
    Reflect.construct(ArrayBuffer, [bytes, { maxByteLength: bytes }]),
    0,
    bytes,
  );
}

/** Writes to a log file with direct I/O, which bypasses the page cache. */
export class DirectFile {
  readonly fd: number;
  /** Whether the disk had more than PLENTY_BYTES free when the file was opened. */
  readonly hasPlentyOfRoom: boolean;
  #stage: Uint8Array | null = null;

  private constructor(fd: number, system: fs.StatsFs) {
    this.hasPlentyOfRoom = volumeFrom(system).freeBytes > PLENTY_BYTES;
    this.fd = fd;
  }

  /**
   * Opens an empty file that will grow to `size` bytes; null if direct I/O is unavailable. That is tested by writing a
   * block of zeros, because a failed write of the log is never retried.
   */
  static async open(name: string, size: number): Promise<DirectFile | null> {
    const system = size > 0 && isAligned(size) ? await suitableSystem(name) : null;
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

  accepts(from: number, to: number): boolean {
    return isAligned(from) && isAligned(to);
  }

  /** Copies the bytes into an aligned buffer, valid until the next call; null if they can't be written directly. */
  staged(offset: number, bytes: Uint8Array): Uint8Array | null {
    const { length } = bytes;
    if (length > STAGE_BYTES || !this.accepts(offset, offset + length)) return null;
    this.#stage ??= takeStage();
    this.#stage.set(bytes);
    return this.#stage.subarray(0, length);
  }

  /** No write may be in flight, because the staging buffer is handed to the next file. */
  close(): Promise<void> {
    spareStage ??= this.#stage;
    return close(this.fd);
  }
}

function isAligned(bytes: number): boolean {
  return bytes % BLOCK_BYTES === 0;
}

function takeStage(): Uint8Array {
  const stage = spareStage ?? pageAligned(STAGE_BYTES);
  spareStage = null;
  return stage;
}

async function suitableSystem(name: string): Promise<fs.StatsFs | null> {
  // Deno's writev() loses the alignment of its buffers.
  if (!hasDurableWrites() || 'deno' in process.versions) return null;
  const system = await fs.promises.statfs(name).catch(() => null);
  return system !== null && EXT4_AND_XFS.includes(system.type) ? system : null;
}
