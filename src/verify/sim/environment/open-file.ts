// A handle to a file of the simulated disk, valid until it is closed.

import type { DiskFile, Done, Path } from '../../../core/engine/storage/disk.ts';
import { StorageError } from '../../../core/engine/storage/log-store.ts';
import type { MemoryInode } from '../../../core/engine/storage/memory/inode.ts';
import type { Process } from '../time/process.ts';
import type { SimDisk } from './sim-disk.ts';

/** The duration of a disk operation other than a sync. */
export const OPERATION_US = 30;

export class OpenFile implements DiskFile {
  readonly #disk: SimDisk;
  readonly #owner: Process;
  readonly #path: Path;
  readonly #file: MemoryInode;
  #closed = false;

  constructor(disk: SimDisk, owner: Process, path: Path, file: MemoryInode) {
    this.#disk = disk;
    this.#owner = owner;
    this.#path = path;
    this.#file = file;
  }

  size(): Promise<number> {
    return this.#readOnlyOperation(() => this.#file.size);
  }

  read(offset: number, length: number): Promise<Uint8Array> {
    return this.#readOnlyOperation(() => this.#file.read(offset, length));
  }

  write(offset: number, bytes: Uint8Array): Promise<void> {
    const copy = bytes.slice();
    return this.#operate(2 * OPERATION_US, () => {
      const error = this.#disk.growthError(this.#path, this.#file, offset + copy.length);
      if (error !== null) {
        this.#disk.writeWhatFits(this.#file, offset, copy);
        throw error;
      }
      this.#file.write(offset, copy);
    });
  }

  sync(): Promise<void> {
    if (this.#closed) return Promise.reject(this.#closedError());
    return this.#disk.sync(this.#owner, this.#file);
  }

  writeAndSync(offset: number, bytes: Uint8Array, done: Done): void {
    if (this.#closed) throw this.#closedError();
    this.#disk.writeAndSync(this.#owner, this.#file, offset, bytes, done);
  }

  allocate(size: number): Promise<void> {
    return this.#operate(OPERATION_US, () => {
      const error = this.#disk.growthError(this.#path, this.#file, size);
      if (error !== null) throw error;
      if (size > this.#file.size) this.#file.resize(size);
    });
  }

  truncate(size: number): Promise<void> {
    return this.#operate(OPERATION_US, () => this.#file.resize(size));
  }

  close(): Promise<void> {
    this.#closed = true;
    return this.#disk.close(this.#owner);
  }

  #readOnlyOperation<T>(look: () => T): Promise<T> {
    return this.#disk.readOnlyOperationFor(this.#owner, () => {
      if (this.#closed) throw this.#closedError();
      return look();
    });
  }

  #operate<T>(us: number, apply: () => T): Promise<T> {
    return this.#disk.operateOn(this.#owner, us, () => {
      if (this.#closed) throw this.#closedError();
      return apply();
    });
  }

  #closedError(): StorageError {
    return new StorageError('IO', `${this.#path} is closed`);
  }
}
