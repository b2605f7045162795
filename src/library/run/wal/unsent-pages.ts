// The newest image of each page that was read from the WAL and is in no batch yet. Rule `held-read`: many of them go to a file.

import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { chunkPagesOf, type FileSize, type Page } from '../../run-format/page-tables.ts';
import type { Part } from '../state/page-writer.ts';

export const MEMORY_BYTES_MAX = 8 * 1024 * 1024;

const read = promisify(fs.read);

export class UnsentPages {
  readonly #spillPath: string;
  readonly #inMemory = new Map<number, Uint8Array>();
  /** Also counts replaced images, because they share their buffers with others. */
  #memoryBytes = 0;
  /** A page keeps its place in the file, so the file is never larger than the database. */
  readonly #offsets = new Map<number, number>();
  #file: number | null = null;
  #fileBytes = 0;

  constructor(spillPath: string) {
    this.#spillPath = spillPath;
  }

  get isEmpty(): boolean {
    return this.#inMemory.size === 0 && this.#offsets.size === 0;
  }

  get bytes(): number {
    return this.#memoryBytes + this.#fileBytes;
  }

  add(number: number, page: Uint8Array): void {
    this.#inMemory.set(number, page);
    this.#memoryBytes += page.length;
    if (this.#memoryBytes > MEMORY_BYTES_MAX) this.spill();
  }

  /** Yields the pages within `size`. The last part has that size. */
  async *parts(size: FileSize): AsyncGenerator<Part, void> {
    const { pageSize, pageCount } = size;
    const partPages = chunkPagesOf(pageSize);
    const spilled = [...this.#offsets.keys()];
    for (let first = 0; first < spilled.length; first += partPages) {
      const numbers = spilled.slice(first, first + partPages);
      const bytes = Buffer.allocUnsafe(numbers.length * pageSize);
      const { bytesRead } = await read(this.#file!, bytes, 0, bytes.length, first * pageSize);
      if (bytesRead < bytes.length) throw new Error('the file of unsent pages is cut short');
      const pages = numbers.map(
        (n, i): Page => [n, bytes.subarray(i * pageSize, (i + 1) * pageSize)],
      );
      yield { pages: pages.filter(([n]) => n <= pageCount && !this.#inMemory.has(n)) };
    }
    const pages = [...this.#inMemory].filter(([number]) => number <= pageCount);
    while (pages.length > partPages) yield { pages: pages.splice(0, partPages) };
    yield { pages, size };
  }

  close(): void {
    if (this.#file !== null) fs.closeSync(this.#file);
    this.#file = null;
  }

  /** Moves all pages to the file, after which the caller may reuse their buffers. */
  spill(): void {
    if (this.#file === null) {
      this.#file = fs.openSync(this.#spillPath, 'w+', 0o600);
      // The system frees it when it is closed, also after a crash.
      fs.rmSync(this.#spillPath);
    }
    for (const [number, page] of this.#inMemory) {
      const offset = this.#offsets.get(number) ?? this.#fileBytes;
      if (fs.writeSync(this.#file, page, 0, page.length, offset) < page.length)
        throw new Error('the disk has no room for the pages that wait for their replication');
      this.#offsets.set(number, offset);
      this.#fileBytes = Math.max(this.#fileBytes, offset + page.length);
    }
    this.#inMemory.clear();
    this.#memoryBytes = 0;
  }
}
