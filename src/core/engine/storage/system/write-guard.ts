// Checks around each write of the log that the file is still at its path, and that no old copy was written over it.

import fs from 'node:fs';
import { DisplacedFile } from '../../../base/displaced-file.ts';
import { FilePlace } from '../../../base/system-file-place.ts';

/** It covers the header of a batch, with its checksum. */
const HEAD_BYTES = 64;

/** Checks that a log file was neither moved nor overwritten with an old copy. */
export class WriteGuard {
  readonly #name: string;
  readonly #fd: number;
  readonly #place: FilePlace;
  /** The start of the last write, and the file's status after it. */
  readonly #head = Buffer.alloc(HEAD_BYTES);
  #length = 0;
  #offset = 0;
  #status: fs.Stats | null = null;

  constructor(name: string, fd: number) {
    this.#name = name;
    this.#fd = fd;
    this.#place = new FilePlace(name, fd);
  }

  /** A new time of modification alone is no fault, because `touch` and network file systems cause one too. */
  before(): void {
    if (this.#place.check().mtimeMs === this.#status?.mtimeMs) return;
    const found = Buffer.alloc(this.#length);
    fs.readSync(this.#fd, found, 0, found.length, this.#offset);
    if (!found.equals(this.#head.subarray(0, this.#length))) throw new DisplacedFile(this.#name);
  }

  after(offset: number, bytes: Uint8Array): void {
    const status = this.#place.check();
    if (status.size < (this.#status?.size ?? 0)) throw new DisplacedFile(this.#name);
    this.#length = Math.min(bytes.length, HEAD_BYTES);
    this.#head.set(bytes.subarray(0, this.#length));
    this.#offset = offset;
    this.#status = status;
  }
}
