// A descriptor of a simulated file. It stays valid when the file is renamed or removed.

import type { Access } from './access.ts';
import { fileError, takeSyncFault } from './errors.ts';
import { BLOCK_BYTES, type FileNode, usedBytesOf } from './nodes.ts';
import type { SimVolume } from './volume.ts';

export class OpenFile {
  readonly path: string;
  readonly #access: Access;
  readonly #volume: SimVolume;
  #node: FileNode | null;

  constructor(access: Access, volume: SimVolume, node: FileNode, path: string) {
    this.#access = access;
    this.#volume = volume;
    this.#node = node;
    this.path = path;
  }

  get node(): FileNode {
    if (this.#node === null) throw fileError('EBADF', 'fstat', this.path);
    return this.#node;
  }

  get size(): number {
    return this.node.bytes.size;
  }

  read(offset: number, length: number): Uint8Array {
    return this.node.bytes.read(offset, length).slice();
  }

  /** On a full volume, writes as much as fits before it throws. */
  write(offset: number, bytes: Uint8Array): void {
    this.#changeUpTo(offset + bytes.length, end => {
      if (end > offset)
        this.node.bytes.write(offset, new Uint8Array(bytes.subarray(0, end - offset)));
    });
  }

  /** Added zeros take space on the volume, but no memory. */
  resize(size: number): void {
    this.#changeUpTo(size, end => this.node.bytes.resize(end));
  }

  /** Makes the changes up to `mark` durable. */
  syncNow(mark = this.node.bytes.mark()): void {
    if (!this.#access.beginChange()) return;
    if (!takeSyncFault(this.#access, this.#volume)) return this.node.bytes.settle(mark);
    this.node.bytes.fail(mark);
    throw fileError('EIO', 'fsync', this.path);
  }

  /** Covers only the changes before the call. */
  sync(): Promise<void> {
    const mark = this.#node?.bytes.mark();
    return this.later(() => this.syncNow(mark), true);
  }

  later<T>(operation: () => T, isSync = false): Promise<T> {
    return this.#access.later(this.#volume, isSync, operation);
  }

  close(): void {
    this.#node = null;
  }

  #changeUpTo(wantedEnd: number, change: (end: number) => void): void {
    if (!this.#access.beginChange()) return;
    const end = this.#fittingSize(wantedEnd);
    change(end);
    if (this.#access.isDirect) this.syncNow();
    if (end < wantedEnd) throw fileError('ENOSPC', 'write', this.path);
  }

  #fittingSize(size: number): number {
    const usedBytes = usedBytesOf(this.node);
    if (size <= usedBytes || this.#access.isDirect) return size;
    return Math.min(
      size,
      usedBytes + BLOCK_BYTES * Math.floor(this.#volume.freeBytes / BLOCK_BYTES),
    );
  }
}
