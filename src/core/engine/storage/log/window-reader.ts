// Reads a file sequentially through a sliding window, so that recovery of a large log needs few reads and little
// memory. The window's content is available synchronously: recovery inspects every sector, and a chain of ten thousand
// promises would be slow and starve other work.

import type { DiskFile } from '../disk.ts';
import { StorageError } from '../log-store.ts';
import { SECTOR_BYTES } from './batch.ts';

const WINDOW_BYTES = 1024 * 1024;

/** Reads a file sequentially through a sliding window. */
export class WindowReader {
  readonly size: number;
  readonly #file: DiskFile;
  readonly #windowBytes: number;
  #window: Uint8Array;
  #start = 0;

  private constructor(file: DiskFile, size: number, window: Uint8Array, windowBytes: number) {
    this.#file = file;
    this.#windowBytes = windowBytes;
    this.size = size;
    this.#window = window;
  }

  /** Reads the first window. Most files fit into it, which saves a call to size(). */
  static async open(file: DiskFile, windowBytes: number = WINDOW_BYTES): Promise<WindowReader> {
    const window = await file.read(0, windowBytes);
    const isWhole = window.length < windowBytes;
    return new WindowReader(file, isWhole ? window.length : await file.size(), window, windowBytes);
  }

  /** The bytes in the window, which begin at the file offset `start`. */
  get window(): Uint8Array {
    return this.#window;
  }

  get start(): number {
    return this.#start;
  }

  /** Whether the window holds `length` bytes at `at`, or all up to the end of the file. If not, call load(). */
  holds(at: number, length: number): boolean {
    const from = at - this.#start;
    return from >= 0 && from + this.#available(at, length) <= this.window.length;
  }

  /** Moves the window to `at`. */
  async load(at: number, length: number): Promise<void> {
    const wanted = this.#available(at, length);
    this.#window = await this.#file.read(at, Math.max(wanted, this.#windowBytes));
    this.#start = at;
    // This happens only if another process truncates the file during the read.
    if (this.window.length < wanted) throw new StorageError('IO', 'a file ended too early');
  }

  /** The sectors from `at` on that the window has, at least one; only the file's last may be short. */
  async sectors(at: number): Promise<Uint8Array> {
    if (!this.holds(at, SECTOR_BYTES)) await this.load(at, SECTOR_BYTES);
    const bytes = this.window.subarray(at - this.#start);
    if (at + bytes.length >= this.size) return bytes;
    return bytes.subarray(0, bytes.length - (bytes.length % SECTOR_BYTES));
  }

  #available(at: number, length: number): number {
    return Math.max(0, Math.min(length, this.size - at));
  }
}
